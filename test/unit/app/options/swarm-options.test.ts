// Tests the values that --min-nodes and --coordinator-timeout accept and reject.

import { expect, test } from 'vitest';
import { coordinatorTimeoutArgument, minNodesArgument, resolveMinNodes } from '../../../../node/app/options/swarm-options.ts';

test('--min-nodes is a count, or a percentage of the expected nodes that is rounded up', () => {
  const rows = [
    ['650', 700, 650],
    ['700', 700, 700],
    ['95%', 700, 665],
    ['95%', 10, 10],
    ['100%', 3, 3],
    ['0.01%', 3, 1],
    ['16.1%', 1000, 161],
  ] as const;
  for (const [text, expected, value] of rows) expect(resolveMinNodes(minNodesArgument(text), expected), text).toEqual({ ok: true, value });
  expect(resolveMinNodes(undefined, 7)).toEqual({ ok: true, value: 7 });
});

test('--min-nodes rejects values that are neither a count nor a percentage', () => {
  for (const text of ['', '0', '-1', '0.95', '1e3', '0%', '101%', '%', 'most'])
    expect(() => minNodesArgument(text), text).toThrow(/such as 650, or a percentage/);
});

test('--min-nodes above the expected number is rejected', () => {
  const problem = { code: 'QUILT_MIN_NODES', message: '--min-nodes is 701, but the swarm expects only 700 nodes' };
  expect(resolveMinNodes({ count: 701 }, 700)).toMatchObject({ ok: false, problems: [problem] });
});

test('--coordinator-timeout is a duration from 2s to 5m', () => {
  expect(['2s', '1m30s', '5m'].map(coordinatorTimeoutArgument)).toEqual([2000, 90_000, 300_000]);
  for (const text of ['', '1999ms', '5m1s', '-3s', 'soon']) expect(() => coordinatorTimeoutArgument(text), text).toThrow(/from 2s to 5m/);
});
