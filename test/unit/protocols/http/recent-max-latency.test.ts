import { expect, it } from 'vitest';
import { RecentMaxLatency } from '../../../../node/protocols/http/recent-max-latency.ts';

it('forgets a slow start after many fast responses, but keeps the maximum of a slow target', () => {
  const tracker = new RecentMaxLatency();
  tracker.record(8_000, 8_000);
  for (let atMs = 8_010; atMs <= 9_000; atMs += 10) tracker.record(5, atMs);
  expect(tracker.ms).toBe(8_000);
  for (let atMs = 9_000; atMs <= 13_000; atMs += 10) tracker.record(5, atMs);
  expect(tracker.ms).toBe(5);
  const slow = new RecentMaxLatency();
  for (let number = 1; number <= 20; number++) slow.record(number === 1 ? 4_000 : 3_000, number * 5_000);
  expect(slow.ms).toBe(4_000);
});

it('fails interrupted requests that repeatedly outlast every response of a slow target, unless the wait is declared', () => {
  const latency = new RecentMaxLatency();
  latency.record(7000, 7000);
  const outcomes = [13_000, 13_000, 13_000, 8000].map((waitedMs) => latency.recordInterruption(waitedMs));
  expect(outcomes).toEqual(['pending', 'pending', 'unanswered', 'pending']);
  expect(latency.recordInterruption(13_000, 'leave', 20_000)).toBe('pending');
});

it.each([
  ['leave', 1000, 'unanswered'],
  ['now', 1000, 'pending'],
  ['now', 6000, 'unanswered'],
] as const)('counts a first request that the stop "%s" cuts after %d ms as %s', (leaving, waitedMs, outcome) => {
  expect(new RecentMaxLatency().recordInterruption(waitedMs, leaving)).toBe(outcome);
});
