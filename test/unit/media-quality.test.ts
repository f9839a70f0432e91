// What a stream's meter makes of intervals in which nothing came. An outage has the lowest MOS, and a pause has none.

import { expect, it } from 'vitest';
import { createMediaSeries } from '../../node/media/metrics.ts';
import { type IntervalFacts, QualityMeter } from '../../node/media/quality.ts';
import type { ReceiveTable } from '../../node/media/receive-stats.ts';
import { createStatistics } from '../../node/report/stats.ts';

type Step = 'given up' | 'held' | (Partial<IntervalFacts> & { readonly came?: number; readonly lost?: number });

const [GOOD, SILENT] = [{ came: 250 }, {}];

it.each<[string, Step[], number[], string?]>([
  ['a pause', [GOOD, SILENT, SILENT, { came: 249, lost: 1 }], [4.4, 4.4]],
  ['an outage that the next packet proves', [GOOD, SILENT, SILENT, { came: 250, lost: 500 }], [4.4, 1, 1, 1.4]],
  ['a peer whose RTCP stops too, once', [SILENT, { isPeerGone: true }, 'given up'], [1, 1]],
  ['an outage by the word of the owner, until packets come', [SILENT, 'given up', SILENT, GOOD, SILENT], [1, 1, 4.4]],
  ['no silence from before a hold', [SILENT, 'held', 'given up'], []],
  ['nothing that our own socket dropped', [{ socketDrops: 9 }, 'given up'], []],
  ['no codec that has no MOS', [GOOD, SILENT, 'given up'], [], 'G722'],
])('scores %s', (_what, steps, wanted, codec = 'PCMU') => {
  const scores: number[] = [];
  let [expected, received] = [0, 0];
  const meter = new QualityMeter({
    table: { expected: () => expected, received: () => received, jitterMs: () => 0 } as unknown as ReceiveTable,
    row: 0,
    series: createMediaSeries(createStatistics(), 'sip', 'audio'),
    codec,
    expectedBitsPerSecond: null,
    onMos: (mos) => scores.push(Number(mos.toFixed(1))),
  });
  const facts = { atMs: 0, bytes: 0, socketDrops: 0, roundTripMs: null, isPeerGone: false };
  for (const step of steps) {
    if (step === 'given up') meter.markLost();
    else if (step === 'held') meter.begin(facts);
    else {
      const { came = 0, lost = 0, ...others } = step;
      received += came;
      expected += came + lost;
      facts.atMs += 5000;
      meter.end({ ...facts, ...others });
    }
  }
  expect(scores).toEqual(wanted);
});
