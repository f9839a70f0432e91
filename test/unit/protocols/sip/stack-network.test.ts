// Tests two SIP stacks over an unreliable network in virtual time. Whatever is lost, duplicated or reordered, both
// sides of every call must end as their roles prescribe, within the RFC's timers and without leftover state.

import { describe, expect, it } from 'vitest';
import { finalEventsOf, simulateCalls } from '../../../support/sip/sipstack-call-simulation.ts';

const CALLS = 300;
const TRANSACTION_TIMEOUT_MS = 32_000;
/** The longest scripted duration of a role: it answers within 3 s and hangs up within 25 s. */
const ROLE_MS_MAX = 28_000;
const NO_STATE = { calls: 0, transactions: 0 };

const EXPECTED_ENDINGS = {
  talk: ['ended by local'],
  'busy-talk': ['ended by remote'],
  refuse: ['failed busy'],
  'give-up': ['failed cancelled'],
};

describe('calls over an unreliable network', () => {
  it.each([1, 2, 3, 4, 5, 6])('end as their roles prescribe with 20% datagram loss: seed %i', async (seed) => {
    const reliableProvisionals = seed % 2 === 0 ? 'off' : 'supported';
    const run = await simulateCalls({
      seed,
      calls: CALLS,
      loss: 0.2,
      startWithinMs: 20_000,
      runMs: 200_000,
      agent: { reliableProvisionals },
    });
    expect(run.problems).toEqual([]);
    expect(finalEventsOf(run.callers)).toMatchObject(EXPECTED_ENDINGS);
    expect(finalEventsOf(run.callers).race).toEqual(['ended by local', 'failed cancelled']);
    expect(run.called).toHaveLength(CALLS);
    const talkers = run.callers.filter(({ role }) => role === 'busy-talk');
    const count = (event: string): number => talkers.filter(({ events }) => events.includes(event)).length;
    expect(count('offer INVITE')).toBeGreaterThan(talkers.length * 0.9);
    // The others were overtaken by a later request of the same dialog and got a 500 (RFC 3261, 12.2.2).
    expect(count('response INVITE 200')).toBeGreaterThan(talkers.length * 0.8);
    expect(count('response INVITE 200') + count('response INVITE 500')).toBeGreaterThanOrEqual(talkers.length);
    expect(run.count('retransmission-sent')).toBeGreaterThan(CALLS / 2);
    expect(run.count('retransmission-received')).toBeGreaterThan(CALLS / 2);
    const longest = Math.max(...[...run.callers, ...run.called].map(({ startedAtMs, endedAtMs }) => (endedAtMs ?? Infinity) - startedAtMs));
    expect(longest).toBeLessThan(ROLE_MS_MAX + TRANSACTION_TIMEOUT_MS);
    expect(run.gauges).toEqual([NO_STATE, NO_STATE]);
    expect(run.timersWaiting).toBe(0);
    expect(run.openSockets).toBe(0);
  });

  it.each([11, 12, 13])('end through transaction and session timers during a one-minute outage: seed %i', async (seed) => {
    const run = await simulateCalls({
      seed,
      calls: CALLS,
      loss: 0.1,
      cut: [10_000, 70_000],
      startWithinMs: 20_000,
      runMs: 300_000,
      agent: { sessionExpiresMs: 90_000, reliableProvisionals: 'supported' },
    });
    expect(run.problems).toEqual([]);
    const ends = new Set(run.callers.map(({ events }) => events.at(-1)));
    expect(ends).toContain('failed timeout');
    expect(new Set(run.called.map(({ events }) => events.at(-1)))).toContain('ended by session-timer not refreshed');
    // In the worst case, a session expires without a refresh and then its BYE times out.
    const longest = Math.max(...[...run.callers, ...run.called].map(({ startedAtMs, endedAtMs }) => (endedAtMs ?? Infinity) - startedAtMs));
    expect(longest).toBeLessThan(ROLE_MS_MAX + 90_000 + TRANSACTION_TIMEOUT_MS);
    expect(run.gauges).toEqual([NO_STATE, NO_STATE]);
    expect(run.timersWaiting).toBe(0);
  });

  it('end even with total packet loss', async () => {
    const run = await simulateCalls({ seed: 21, calls: CALLS, loss: 1, startWithinMs: 1000, runMs: 100_000 });
    expect(run.problems).toEqual([]);
    expect(run.called).toEqual([]);
    expect(finalEventsOf(run.callers)).toEqual({
      talk: ['failed timeout'],
      'busy-talk': ['failed timeout'],
      refuse: ['failed timeout'],
      'give-up': ['failed cancelled'],
      race: ['failed cancelled'],
    });
    expect(run.gauges).toEqual([NO_STATE, NO_STATE]);
    expect(run.timersWaiting).toBe(0);
  });

  it('are deterministic for a given seed', async () => {
    const once = () => simulateCalls({ seed: 5, calls: 50, loss: 0.3, startWithinMs: 5000, runMs: 200_000 });
    expect((await once()).callers).toEqual((await once()).callers);
  });
});
