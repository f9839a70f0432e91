// Tests how the terminal shows the example of a listener in a meeting.

import { expect, it } from 'vitest';
import { exampleLines, exampleListLines } from '../../../../node/app/report/example-text.ts';
import { causeExamplesOf } from '../../../../node/stats/examples/cause-examples.ts';
import { failedExample } from '../../../../tools/sim/runtime/example-swarm.ts';

const SPEAKER = { name: 'phones-1', identifier: { kind: 'callId', value: 'call-1' } } as const;
const example = failedExample('a', 'speaker-missing', {
  atMs: 100_000,
  identifiers: [{ kind: 'callId', value: 'call-0' }],
  culprits: [{ name: 'phones-2' }, SPEAKER],
  hearing: {
    participants: ['phones-0', 'phones-1'],
    heard: [
      [null, 0],
      [1, null],
    ],
  },
  quality: Array.from({ length: 60 }, (_, index) => ({ atMs: 5000 * index, media: 'audio', score: 2, delayMs: 100 * index })),
});

it('shows the senders, who heard whom, and the delay around the error', () => {
  const lines = exampleLines(example, false).map((line) => line.trim().replace(/ +/g, ' '));
  const expected = [
    'Sender phones-2',
    'Sender phones-1, Call-ID call-1',
    '1. phones-0 - 0%',
    '2. phones-1 100% -',
    '01:40 audio 2.00 2.00 s',
  ];
  expect(lines).toEqual(expect.arrayContaining(expected));
  expect(lines.filter((line) => line.includes(' audio '))).toHaveLength(12);
});

it("offers the speaker's call in the list and the summary", () => {
  expect(exampleListLines([example], false).join()).toContain('Call-ID call-1 of phones-1');
  expect(causeExamplesOf([{ ...example, culprits: [] }, example])).toMatchObject([
    { identifier: { value: 'call-0' }, culprit: SPEAKER },
    { identifier: { value: 'call-0' } },
  ]);
});
