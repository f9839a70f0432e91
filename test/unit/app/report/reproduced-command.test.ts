// Tests which parts of a command the report shows.

import { expect, it } from 'vitest';
import { commandWithoutSecrets } from '../../../../node/app/report/reproduction.ts';

it('names files and media types, but shows no other header value or body', () => {
  const headers = ['-H', '@headers.txt', '-H', 'Content-Type: text/csv', '-H', 'X-Pin: 4711'];
  const words = ['http://localhost/', ...headers, '--data-binary', '@order.csv', '--data-raw', '@4711'];
  const command = commandWithoutSecrets({ verb: 'run', scenario: words[0], words, nodes: 1 } as never);
  expect(command).toMatch(/@headers\.txt.*Content-Type: text\/csv.*X-Pin.*@order\.csv/);
  expect(command).not.toContain('4711');
});

it('repeats a demo with the demo command, because its target is gone', () => {
  const record = { verb: 'run', isDemo: true, scenario: 'demo.yaml', words: ['demo.yaml', '-e', 'meetings=4'], nodes: 3 };
  expect(commandWithoutSecrets(record as never)).toBe('quilt-swarm demo -e meetings=4 -n 3');
});
