// Tests which requests the verdict names as lost.

import { expect, it } from 'vitest';
import { lostStreamsText } from '../../../../node/results/judge/delivery.ts';
import { lostRequestsText, wrongResponseTexts } from '../../../../node/results/judge/released-rules/reasons.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { CONTENT_FAILED } from '../../../../node/stats/metrics/journey-metrics.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';

const HEALTH = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };

it('names a request whose content was wrong every time, on all nodes together', () => {
  const aggregate = createAggregate({ isWinner: () => true });
  for (const node of ['a', 'b']) {
    const statistics = createStatistics();
    const rate = (name: string) => statistics.rate(CONTENT_FAILED, { group: 'users', name });
    rate('cart').add(true, 2);
    rate('rare').add(true);
    rate('search').add(node === 'a', 50);
    addWindowToAggregate(aggregate, node, { number: 1, startMs: 0, durationMs: 1000, health: HEALTH, load: [], ...statistics.snapshot() });
  }
  expect(lostRequestsText(null, wrongResponseTexts(aggregate))).toBe('group users: all 4 responses to "cart" failed a check or a capture');
});

it.each([
  [20, 'all 4 calls failed'],
  [null, 'all 4 requests of "INVITE" failed'],
])('blames the INVITE only if no call was answered: setup time %s', (ms, text) => {
  const row = { name: 'INVITE', type: 'sip', group: null, count: 4, failed: 4, ratePerS: 1, p50: ms, p95: ms, p99: ms, max: ms };
  expect(lostRequestsText({ rows: [row], leftOut: 0 })).toBe(text);
});

it('describes a lost stream whose name is a plural', () => {
  const row = { group: 'chat', stream: 'messages', expectedMs: 9000, deliveredMs: 0, delivered: 0, waiting: 0, stopped: 0, never: 3 };
  expect(lostStreamsText([row])).toBe('group chat: 3 of 3 "messages" streams never became usable');
});
