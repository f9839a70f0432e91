// The intervals of anti-entropy. Slow responses mean overloaded machines, and retries, comparisons and new connections
// would slow them further, until the swarm does nothing else. Every interval therefore follows the measured response time.

import type { NodeState } from '../state.ts';

/** A request is not repeated, or sent to another peer, for at least this long. */
const REQUEST_RETRY_MS = 1500;
/** Limits a sample of the time from a request to its entries, which is too long if a message was lost. */
export const RESPONSE_MS_MAX = 2000;
/**
 * Each group of this many authors adds one sync period between rounds, up to ROUND_PERIODS_MAX. In a large swarm every
 * round has updates, and a message costs far more than an entry in it.
 */
const AUTHORS_PER_PERIOD = 25;
const ROUND_PERIODS_MAX = 4;
/** A new connection and its first message take about this many round trips. */
const HANDSHAKE_ROUND_TRIPS = 8;

/**
 * Returns the round-trip time of the last status reports, which is exact because the response names its request. The
 * shorter of two that do not overlap is used, and only while it is recent, so that a pause does not slow down the
 * recovery from it.
 */
function statusRoundTripMs({ clock, nowMs }: NodeState): number {
  const last = clock.samples.at(-1);
  if (last === undefined || nowMs - last.receivedMs > REQUEST_RETRY_MS + 2 * last.rttMs) return 0;
  const lastSentMs = last.receivedMs - last.rttMs;
  const previous = clock.samples.findLast(({ receivedMs }) => receivedMs <= lastSentMs);
  return Math.min(last.rttMs, previous?.rttMs ?? 0);
}

const responseMsOf = (state: NodeState): number => Math.max(state.sync.responseMs, statusRoundTripMs(state));

/** Returns whether the response to a request is still expected. */
export const isAwaited = (state: NodeState, requestedAtMs: number): boolean =>
  state.nowMs - requestedAtMs < Math.max(REQUEST_RETRY_MS, 4 * responseMsOf(state));

function roundIntervalMs(state: NodeState): number {
  const periods = Math.min(ROUND_PERIODS_MAX, Math.ceil(state.log.authors.size / AUTHORS_PER_PERIOD));
  const roundMs = state.config.timing.syncMs * Math.max(1, periods);
  const responseMs = responseMsOf(state);
  return periods > 1 && responseMs > roundMs ? 2 * responseMs : roundMs;
}

/** Returns when updates are announced next, or Infinity if there are none. The time moves up as soon as responses are fast again. */
export function nextRoundAtMs(state: NodeState): number {
  const { announceAtMs, lastRoundMs } = state.sync;
  return Number.isFinite(announceAtMs) ? Math.max(announceAtMs, lastRoundMs + roundIntervalMs(state)) : announceAtMs;
}

/** Returns the unit in which a peer's silence is measured, which leaves time for a handshake. */
export const idlePeriodMs = (state: NodeState): number =>
  Math.max(state.config.timing.syncIdleMs, HANDSHAKE_ROUND_TRIPS * statusRoundTripMs(state));
