import { expect, it } from 'vitest';
import { EXAMPLE_LINES_MAX, ExampleLineFinder } from '../../../../../node/results/storage/logs/example-lines.ts';
import { stampOf } from '../../../../../node/results/storage/logs/log-format.ts';
import { failedExample } from '../../../../../tools/sim/runtime/example-swarm.ts';

function find(values: readonly string[], lines: readonly string[]) {
  const identifiers = values.map((value) => ({ kind: 'requestId' as const, value }));
  const finder = new ExampleLineFinder([failedExample('a', 'status-500', { identifiers })]);
  finder.search('web/app', Buffer.from(lines.map((line, index) => `${stampOf(index)} ${line}`).join('\n')));
  const log = finder.results(false).a;
  return log && { texts: log.lines.map(({ text }) => text), omittedLines: log.omittedLines };
}

it.each(['', ' ', '  '])('finds an identifier at every alignment, and not within a longer one (%j)', (padding) => {
  const matching = [`${padding}req-12 and req-12`, `${padding}id=req-12`];
  expect(find(['req-12'], [matching[0]!, 'req-123', 'xreq-12', matching[1]!])).toEqual({ texts: matching, omittedLines: 0 });
});

it('does not search for an identifier that would occur by chance', () => {
  expect(find(['200'], ['status 200'])).toBeUndefined();
});

it('keeps the lines of the first identifier when there are too many', () => {
  const found = find(['failed-1', 'session-1'], [...Array.from({ length: 50 }, () => 'session-1'), 'session-1 failed-1']);
  expect([found?.texts.length, found?.texts.at(-1), found?.omittedLines]).toEqual([
    EXAMPLE_LINES_MAX,
    'session-1 failed-1',
    51 - EXAMPLE_LINES_MAX,
  ]);
});

it('finds the lines of the speaker that an error is about', () => {
  const culprits = [{ name: 'phones-0', identifier: { kind: 'callId', value: 'call-0' } } as const];
  const finder = new ExampleLineFinder([failedExample('a', 'speaker-missing', { culprits })]);
  finder.search('bridge/log', Buffer.from(`${stampOf(0)} muted call-0`));
  expect(finder.results(false).a?.lines).toMatchObject([{ text: 'muted call-0' }]);
});
