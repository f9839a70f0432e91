// The target's counters of received requests, responses, injected faults and peaks, against which a load test can be
// verified. All tables have a bounded set of keys: routes are patterns rather than paths, and unknown SIP methods count
// as `other`.

/** The current, peak and total number of something that begins and ends. */
export interface ActivityCounter {
  active: number;
  peak: number;
  total: number;
}

type Table = Record<string, number>;

const createActivityCounter = (): ActivityCounter => ({ active: 0, peak: 0, total: 0 });
const createTable = (): Table => ({});
const createNestedTable = (): Record<string, Table> => ({});

/** Counters that SIP and H.323 each keep. */
const createCallStats = () => ({
  /**
   * Calls from ringing to their end. `rejected` counts final responses to new INVITEs by status, including challenges
   * and redirects, and Setups by reason. `ended` counts answered calls by reason: `caller` (it hung up), `meeting`,
   * `participant` (deleted), `dropped` (sipDropAfterMs), `wrong-pin`, `no-pin`, `full`, `no-ack`, `expired` (session
   * timer), `stopped` and others.
   */
  calls: { ...createActivityCounter(), answered: 0, cancelled: 0, rejected: createTable(), ended: createTable() },
  rtp: { in: 0, out: 0, rtcpIn: 0, rtcpOut: 0, rejected: createTable() },
  injected: { reject: 0, silent: 0, drop: 0, rtpLoss: 0, rtpDuplicate: 0, rtpReorder: 0 },
});

function createSipStats() {
  const shared = createCallStats();
  return {
    ...shared,
    /** Registered contacts. */
    bindings: createActivityCounter(),
    /** New requests by method. */
    requests: createTable(),
    /** Retransmitted requests, which got the previous response again. */
    retransmissions: 0,
    /** Responses that match no transaction. */
    strayResponses: 0,
    /** Requests for an unknown dialog, such as a forged BYE. */
    unknownDialogs: 0,
    /** Invalid or oversized SIP messages and session descriptions, by kind. */
    malformed: createTable(),
    challenges: 0,
    wrongCredentials: 0,
    /** Digits by RFC 4733 events and by INFO. */
    digits: { event: 0, info: 0 },
    injected: { ...shared.injected, authLoop: 0 },
  };
}

const createH323Stats = () => ({
  ...createCallStats(),
  /** Digits by RFC 4733 events and by userInputIndication. */
  digits: { event: 0, input: 0 },
  /** Number of times that a caller started presenting (H.239). */
  presentations: 0,
  /** Malformed, unmatched or excess messages, by kind. */
  ignored: createTable(),
  /** RAS requests by name, and rejections by reason. */
  gatekeeper: createTable(),
});

const createHlsStats = () => ({
  /** Complete responses by rendition (`all` for master playlists and keys) and by kind, such as playlist, segment or part. */
  served: createNestedTable(),
  /** Body bytes of those responses, by rendition. */
  bytesOut: createTable(),
  /** Error responses by status. */
  refused: createTable(),
  /** Responses that the viewer abandoned or the target truncated. */
  aborted: 0,
  /** Blocking requests that wait for a playlist update or a part. */
  held: createActivityCounter(),
  injected: { stalled: 0, missing: 0, late: 0, short: 0 },
});

const createWebcastStats = () => ({
  viewers: { ...createActivityCounter(), slowDropped: 0, silentDropped: 0, closedForErrors: 0 },
  /** Messages from viewers. `refused` counts invalid messages and chat over the rate limit. */
  in: { chat: 0, answers: 0, pings: 0, refused: 0 },
  /** Broadcast messages. `out` counts their deliveries. */
  broadcasts: 0,
  out: 0,
});

const createWebrtcStats = () => ({
  /**
   * Peer connections. `ended` counts them by reason: `left`, `stopped`, `refused`, `no-answer`, `no-socket`, or the
   * cause of a link failure.
   */
  connections: { ...createActivityCounter(), secured: 0, ended: createTable() },
  /** Paths selected by ICE: one per connection and one per restart. */
  paths: 0,
  rtp: { in: 0, out: 0, rejected: createTable() },
  /** Retransmission and key frame requests: `in` from clients, `out` from the target. */
  nacks: { in: 0, out: 0 },
  keyRequests: { in: 0, out: 0 },
  injected: { rtpLoss: 0 },
});

export const createCounters = () => ({
  meetings: createActivityCounter(),
  participants: createActivityCounter(),
  sockets: { ...createActivityCounter(), slowDropped: 0, silentDropped: 0, replaced: 0, closedForErrors: 0 },
  /** `byRoute` counts by route and by HTTP status, or `hung`, `reset` or `aborted` if no status was sent. The sum is total - active. */
  requests: { ...createActivityCounter(), perSecondPeak: 0, byRoute: createNestedTable() },
  /** Requests for /health, /api/stats and /api/settings. They are never delayed or failed, and are not counted in `requests`. */
  controlRequests: 0,
  /** `in` counts client messages and `out` their deliveries to sockets. Presence messages and replies are counted separately. */
  messages: { in: 0, out: 0, pings: 0, presenceOut: 0, presenceSuppressed: 0, refused: 0, bytesIn: 0, bytesOut: 0 },
  injected: { error: 0, hang: 0, reset: 0, garbage: 0, overCapacity: 0, messageDrop: 0 },
  sip: createSipStats(),
  h323: createH323Stats(),
  hls: createHlsStats(),
  webcasts: createWebcastStats(),
  webrtc: createWebrtcStats(),
  /** Rejections due to a fixed limit rather than a setting. */
  refused: { connections: 0, requests: 0 },
  /** The current second and its request count, for perSecondPeak. */
  second: { index: 0, requests: 0 },
});

export type TargetCounters = ReturnType<typeof createCounters>;
export type TargetStats = Omit<TargetCounters, 'second'> & { uptimeMs: number };
export type CallStats = ReturnType<typeof createCallStats> & { digits: { event: number } };
export type H323Stats = TargetCounters['h323'];
export type HlsStats = TargetCounters['hls'];
export type WebcastStats = TargetCounters['webcasts'];
export type WebrtcStats = TargetCounters['webrtc'];

export function countStart(counter: ActivityCounter, count = 1): void {
  counter.active += count;
  counter.total += count;
  if (counter.active > counter.peak) counter.peak = counter.active;
}

export function countEnd(counter: ActivityCounter, count = 1): void {
  counter.active -= count;
}

/** Increments the count of `key`, which must come from a bounded set. */
export function incrementCount(table: Table, key: string | number, count = 1): void {
  table[key] = (table[key] ?? 0) + count;
}

export function beginRequest(counters: TargetCounters, nowMs: number): void {
  countStart(counters.requests);
  const index = Math.floor(nowMs / 1000);
  if (counters.second.index !== index) counters.second = { index, requests: 0 };
  counters.second.requests += 1;
  if (counters.second.requests > counters.requests.perSecondPeak) counters.requests.perSecondPeak = counters.second.requests;
}

export function endRequest(counters: TargetCounters, route: string, outcome: string): void {
  countEnd(counters.requests);
  counters.requests.byRoute[route] ??= {};
  incrementCount(counters.requests.byRoute[route], outcome);
}

export function statsOf(counters: TargetCounters, uptimeMs: number): TargetStats {
  const { second: _second, ...stats } = counters;
  return structuredClone({ uptimeMs: Math.round(uptimeMs), ...stats });
}
