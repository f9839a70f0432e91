// The server's own truth: what arrived, what was answered, what was injected, and the peaks. A load test is checked
// against it. Everything is a plain number or a table with a bounded set of keys (routes are patterns, never paths; a
// SIP method that the server does not know is `other`).

/** Things that begin and end: how many now, at most at one time, and ever. */
export interface Tally {
  active: number;
  peak: number;
  total: number;
}

type Table = Record<string, number>;

/** What SIP and H.323 both count, each for itself. */
export interface CallStats {
  /**
   * Calls from ringing to their end. `rejected`: final answers to new INVITEs by status, challenges and redirects too;
   * Setups by a word. `ended`: why answered calls ended: `caller` (it hung up), `meeting`, `participant` (deleted),
   * `dropped` (sipDropAfterMs), `wrong-pin`, `no-pin`, `full`, `no-ack`, `expired` (session timer), `stopped`, ...
   */
  calls: Tally & { answered: number; cancelled: number; rejected: Table; ended: Table };
  digits: { event: number };
  rtp: { in: number; out: number; rtcpIn: number; rtcpOut: number; rejected: Table };
  injected: { reject: number; silent: number; drop: number; rtpLoss: number; rtpDuplicate: number; rtpReorder: number };
}

export interface SipStats extends CallStats {
  /** Registered contacts. */
  bindings: Tally;
  /** New requests by method. */
  requests: Table;
  /** Requests seen again and answered as before. */
  retransmissions: number;
  /** Responses to nobody. */
  strayResponses: number;
  /** Requests in a dialog that is not there, a forged BYE for one. */
  unknownDialogs: number;
  /** What was no SIP message, no session description, or too much, by kind. */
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
  /** Times that a caller began to present (H.239). */
  presentations: number;
  /** What was malformed, for nobody or too much, by kind. */
  ignored: Table;
  /** RAS requests by name, refusals by reason. */
  gatekeeper: Table;
}

export interface HlsStats {
  /** Whole answers: rendition (`all` for master playlists and keys) -> playlist, segment, part, ... -> count. */
  served: Record<string, Table>;
  /** Their bodies, by rendition. */
  bytesOut: Table;
  /** Refusals by status. */
  refused: Table;
  /** Answers that a viewer did not wait for, and those cut short. */
  aborted: number;
  /** Requests held until what they ask for is there. */
  held: Tally;
  injected: { stalled: number; missing: number; late: number; short: number };
}

export interface WebcastStats {
  viewers: Tally & { slowDropped: number; silentDropped: number; closedForErrors: number };
  /** Chat, answers and pings of viewers; refused: not understood, or more chat than is passed on. */
  in: { chat: number; answers: number; pings: number; refused: number };
  /** Messages to all, and their deliveries. */
  broadcasts: number;
  out: number;
}

export interface WebrtcStats {
  /** Peer connections. `ended`: why: `left`, `stopped`, `refused`, `no-answer`, `no-socket`, or the cause of a link's failure. */
  connections: Tally & { secured: number; ended: Table };
  /** Found by ICE: one for each connection, and one for each restart. */
  paths: number;
  rtp: { in: number; out: number; rejected: Table };
  /** Packets and key frames that were asked for: `in` by clients, `out` by the target. */
  nacks: { in: number; out: number };
  keyRequests: { in: number; out: number };
  injected: { rtpLoss: number };
}

export interface TargetStats {
  uptimeMs: number;
  meetings: Tally;
  participants: Tally;
  sockets: Tally & { slowDropped: number; silentDropped: number; replaced: number; closedForErrors: number };
  requests: Tally & {
    perSecondPeak: number;
    /** route -> HTTP status, or hung / reset / aborted where none was sent -> count; sums to total - active. */
    byRoute: Record<string, Record<string, number>>;
  };
  /** Requests for /health, /api/stats and /api/settings: never delayed, never failed, not in `requests`. */
  controlRequests: number;
  /** `in`: messages of clients; `out`: their deliveries to sockets; presence and replies are counted apart. */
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
  /** Turned away by a limit that is not a setting. */
  refused: { connections: number; requests: number };
}

export interface Counters extends Omit<TargetStats, 'uptimeMs'> {
  /** The second that perSecondPeak is counting, and how many it has seen. */
  second: { index: number; requests: number };
}

function createTally(): Tally {
  return { active: 0, peak: 0, total: 0 };
}

function createCallStats(): Omit<CallStats, 'digits'> {
  return {
    calls: { ...createTally(), answered: 0, cancelled: 0, rejected: {}, ended: {} },
    rtp: { in: 0, out: 0, rtcpIn: 0, rtcpOut: 0, rejected: {} },
    injected: { reject: 0, silent: 0, drop: 0, rtpLoss: 0, rtpDuplicate: 0, rtpReorder: 0 },
  };
}

function createSipStats(): SipStats {
  const shared = createCallStats();
  return {
    ...shared,
    bindings: createTally(),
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

export function createCounters(): Counters {
  return {
    meetings: createTally(),
    participants: createTally(),
    sockets: { ...createTally(), slowDropped: 0, silentDropped: 0, replaced: 0, closedForErrors: 0 },
    requests: { ...createTally(), perSecondPeak: 0, byRoute: {} },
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
      held: createTally(),
      injected: { stalled: 0, missing: 0, late: 0, short: 0 },
    },
    webcasts: {
      viewers: { ...createTally(), slowDropped: 0, silentDropped: 0, closedForErrors: 0 },
      in: { chat: 0, answers: 0, pings: 0, refused: 0 },
      broadcasts: 0,
      out: 0,
    },
    webrtc: {
      connections: { ...createTally(), secured: 0, ended: {} },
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

export function begin(tally: Tally): void {
  tally.active += 1;
  tally.total += 1;
  if (tally.active > tally.peak) tally.peak = tally.active;
}

export function end(tally: Tally, count = 1): void {
  tally.active -= count;
}

/** More of `key`; keys come from a bounded set. */
export function tick(table: Table, key: string | number, count = 1): void {
  table[key] = (table[key] ?? 0) + count;
}

export function beginRequest(counters: Counters, nowMs: number): void {
  begin(counters.requests);
  const index = Math.floor(nowMs / 1000);
  if (counters.second.index !== index) counters.second = { index, requests: 0 };
  counters.second.requests += 1;
  if (counters.second.requests > counters.requests.perSecondPeak) counters.requests.perSecondPeak = counters.second.requests;
}

export function endRequest(counters: Counters, route: string, outcome: string): void {
  end(counters.requests);
  counters.requests.byRoute[route] ??= {};
  tick(counters.requests.byRoute[route], outcome);
}

export function statsOf(counters: Counters, uptimeMs: number): TargetStats {
  const { second: _second, ...figures } = counters;
  return structuredClone({ uptimeMs: Math.round(uptimeMs), ...figures });
}
