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

/** Counters that SIP and H.323 each keep. */
export interface CallStats {
  /**
   * Calls from ringing to their end. `rejected` counts final responses to new INVITEs by status, including challenges
   * and redirects, and Setups by reason. `ended` counts answered calls by reason: `caller` (it hung up), `meeting`,
   * `participant` (deleted), `dropped` (sipDropAfterMs), `wrong-pin`, `no-pin`, `full`, `no-ack`, `expired` (session
   * timer), `stopped` and others.
   */
  calls: ActivityCounter & { answered: number; cancelled: number; rejected: Table; ended: Table };
  digits: { event: number };
  rtp: { in: number; out: number; rtcpIn: number; rtcpOut: number; rejected: Table };
  injected: { reject: number; silent: number; drop: number; rtpLoss: number; rtpDuplicate: number; rtpReorder: number };
}

export interface SipStats extends CallStats {
  /** Registered contacts. */
  bindings: ActivityCounter;
  /** New requests by method. */
  requests: Table;
  /** Retransmitted requests, which got the previous response again. */
  retransmissions: number;
  /** Responses that match no transaction. */
  strayResponses: number;
  /** Requests for an unknown dialog, such as a forged BYE. */
  unknownDialogs: number;
  /** Invalid or oversized SIP messages and session descriptions, by kind. */
  malformed: Table;
  challenges: number;
  wrongCredentials: number;
  /** Digits by RFC 4733 events and by INFO. */
  digits: { event: number; info: number };
  injected: CallStats['injected'] & { authLoop: number };
}

export interface H323Stats extends CallStats {
  /** Digits by RFC 4733 events and by userInputIndication. */
  digits: { event: number; input: number };
  /** Number of times that a caller started presenting (H.239). */
  presentations: number;
  /** Malformed, unmatched or excess messages, by kind. */
  ignored: Table;
  /** RAS requests by name, and rejections by reason. */
  gatekeeper: Table;
}

export interface HlsStats {
  /** Complete responses by rendition (`all` for master playlists and keys) and by kind, such as playlist, segment or part. */
  served: Record<string, Table>;
  /** Body bytes of those responses, by rendition. */
  bytesOut: Table;
  /** Error responses by status. */
  refused: Table;
  /** Responses that the viewer abandoned or the target truncated. */
  aborted: number;
  /** Blocking requests that wait for a playlist update or a part. */
  held: ActivityCounter;
  injected: { stalled: number; missing: number; late: number; short: number };
}

export interface WebcastStats {
  viewers: ActivityCounter & { slowDropped: number; silentDropped: number; closedForErrors: number };
  /** Messages from viewers. `refused` counts invalid messages and chat over the rate limit. */
  in: { chat: number; answers: number; pings: number; refused: number };
  /** Broadcast messages. `out` counts their deliveries. */
  broadcasts: number;
  out: number;
}

export interface WebrtcStats {
  /**
   * Peer connections. `ended` counts them by reason: `left`, `stopped`, `refused`, `no-answer`, `no-socket`, or the
   * cause of a link failure.
   */
  connections: ActivityCounter & { secured: number; ended: Table };
  /** Paths selected by ICE: one per connection and one per restart. */
  paths: number;
  rtp: { in: number; out: number; rejected: Table };
  /** Retransmission and key frame requests: `in` from clients, `out` from the target. */
  nacks: { in: number; out: number };
  keyRequests: { in: number; out: number };
  injected: { rtpLoss: number };
}

export interface TargetStats {
  uptimeMs: number;
  meetings: ActivityCounter;
  participants: ActivityCounter;
  sockets: ActivityCounter & { slowDropped: number; silentDropped: number; replaced: number; closedForErrors: number };
  requests: ActivityCounter & {
    perSecondPeak: number;
    /** Requests by route and by HTTP status, or `hung`, `reset` or `aborted` if no status was sent. The sum is total - active. */
    byRoute: Record<string, Record<string, number>>;
  };
  /** Requests for /health, /api/stats and /api/settings. They are never delayed or failed, and are not counted in `requests`. */
  controlRequests: number;
  /** `in` counts client messages and `out` their deliveries to sockets. Presence messages and replies are counted separately. */
  messages: {
    in: number;
    out: number;
    pings: number;
    presenceOut: number;
    presenceSuppressed: number;
    refused: number;
    bytesIn: number;
    bytesOut: number;
  };
  injected: { error: number; hang: number; reset: number; garbage: number; overCapacity: number; messageDrop: number };
  sip: SipStats;
  h323: H323Stats;
  hls: HlsStats;
  webcasts: WebcastStats;
  webrtc: WebrtcStats;
  /** Rejections due to a fixed limit rather than a setting. */
  refused: { connections: number; requests: number };
}

export interface TargetCounters extends Omit<TargetStats, 'uptimeMs'> {
  /** The current second and its request count, for perSecondPeak. */
  second: { index: number; requests: number };
}

function createActivityCounter(): ActivityCounter {
  return { active: 0, peak: 0, total: 0 };
}

function createCallStats(): Omit<CallStats, 'digits'> {
  return {
    calls: { ...createActivityCounter(), answered: 0, cancelled: 0, rejected: {}, ended: {} },
    rtp: { in: 0, out: 0, rtcpIn: 0, rtcpOut: 0, rejected: {} },
    injected: { reject: 0, silent: 0, drop: 0, rtpLoss: 0, rtpDuplicate: 0, rtpReorder: 0 },
  };
}

function createSipStats(): SipStats {
  const shared = createCallStats();
  return {
    ...shared,
    bindings: createActivityCounter(),
    requests: {},
    retransmissions: 0,
    strayResponses: 0,
    unknownDialogs: 0,
    malformed: {},
    challenges: 0,
    wrongCredentials: 0,
    digits: { event: 0, info: 0 },
    injected: { ...shared.injected, authLoop: 0 },
  };
}

export function createCounters(): TargetCounters {
  return {
    meetings: createActivityCounter(),
    participants: createActivityCounter(),
    sockets: { ...createActivityCounter(), slowDropped: 0, silentDropped: 0, replaced: 0, closedForErrors: 0 },
    requests: { ...createActivityCounter(), perSecondPeak: 0, byRoute: {} },
    controlRequests: 0,
    messages: { in: 0, out: 0, pings: 0, presenceOut: 0, presenceSuppressed: 0, refused: 0, bytesIn: 0, bytesOut: 0 },
    injected: { error: 0, hang: 0, reset: 0, garbage: 0, overCapacity: 0, messageDrop: 0 },
    sip: createSipStats(),
    h323: { ...createCallStats(), digits: { event: 0, input: 0 }, presentations: 0, ignored: {}, gatekeeper: {} },
    hls: {
      served: {},
      bytesOut: {},
      refused: {},
      aborted: 0,
      held: createActivityCounter(),
      injected: { stalled: 0, missing: 0, late: 0, short: 0 },
    },
    webcasts: {
      viewers: { ...createActivityCounter(), slowDropped: 0, silentDropped: 0, closedForErrors: 0 },
      in: { chat: 0, answers: 0, pings: 0, refused: 0 },
      broadcasts: 0,
      out: 0,
    },
    webrtc: {
      connections: { ...createActivityCounter(), secured: 0, ended: {} },
      paths: 0,
      rtp: { in: 0, out: 0, rejected: {} },
      nacks: { in: 0, out: 0 },
      keyRequests: { in: 0, out: 0 },
      injected: { rtpLoss: 0 },
    },
    refused: { connections: 0, requests: 0 },
    second: { index: 0, requests: 0 },
  };
}

export function countStart(counter: ActivityCounter): void {
  counter.active += 1;
  counter.total += 1;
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
