import { describe, expect, it } from 'vitest';
import { newLines } from '../../../../node/cli/commands/logs.ts';

describe('following a log', () => {
  it.each([
    ['nothing was shown yet', [], ['a', 'b'], ['a', 'b']],
    ['nothing is new', ['a', 'b'], ['a', 'b'], []],
    ['two are new', ['a', 'b'], ['a', 'b', 'c', 'd'], ['c', 'd']],
    ['the tail has advanced', ['a', 'b'], ['b', 'c'], ['c']],
    ['everything that was shown is gone', ['a', 'b'], ['x', 'y'], ['x', 'y']],
    ['the node has restarted', ['a'], [], []],
  ])('%s', (_name, shown, lines, expected) => {
    expect(newLines(shown, lines)).toEqual(expected);
  });
});
