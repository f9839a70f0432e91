// The delivery account of one endpoint session, for tests that build an EndpointContext by hand. Pass `expect` to the
// context, and read the result with `end`.

import { DeliveryAccount, type ExpectationOptions, type OpenExpectation, type StreamPolicies } from '../../node/stats/delivery-account.ts';
import { createStatistics } from '../../node/stats/stats.ts';

export function createSessionAccount(nowMs: () => number, policies?: StreamPolicies) {
  const statistics = createStatistics();
  const account = new DeliveryAccount(statistics, nowMs, policies);
  const owner = { leftAtMs: Number.POSITIVE_INFINITY, impairment: 'none' as 'none' | 'degraded' | 'offline' };
  const streams: Record<string, { expectedMs: number; deliveredMs: number; outcomes: string[] }> = {};
  let list: OpenExpectation | null = null;

  /** Returns the totals so far, by stream. */
  const read = () => {
    account.flush();
    for (const { tags, data } of statistics.snapshot().series) {
      const stream = streams[tags.stream!] ?? { expectedMs: 0, deliveredMs: 0, outcomes: [] };
      streams[tags.stream!] = stream;
      if (data.kind === 'counter') stream.outcomes.push(...Array(data.sum).fill(tags.outcome));
      if (data.kind !== 'rate') continue;
      stream.expectedMs += data.total;
      stream.deliveredMs += data.pass;
    }
    return streams;
  };
  return {
    owner,
    read,
    expect: (stream: string, options?: ExpectationOptions) => (list = account.expect(owner, list, stream, options)),
    leave() {
      owner.leftAtMs = nowMs();
    },
    /** Ends the session. If `stopAtMs` is in the future, the endpoint has ended early. */
    end(stopAtMs = 0) {
      account.end(list, stopAtMs);
      return read();
    },
  };
}
