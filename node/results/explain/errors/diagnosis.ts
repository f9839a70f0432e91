// Turns an error into a diagnosis: what happened, at which address, and a hint on what to do. The choice depends only on
// the error's cause and fields (base/error-fields.ts). A cause that is not listed here is shown with its example.

import { type ErrorFields, SOCKET_IO_PATH } from '../../../base/error-fields.ts';
import { TLS_CODES } from '../../../base/network-cause.ts';
import { sum } from '../../../stats/numbers.ts';
import type { ErrorCount } from '../../../stats/stats-types.ts';
import { formatCount, plural } from '../../../stats/units.ts';

/** The clauses of a hint are separated by semicolons. Someone without a scenario gets only those that name no scenario key. */
interface DiagnosisText {
  readonly text: string;
  readonly hint: string | null;
  /** Replaces `hint` if the target never responds, because less load does not help then. */
  readonly unresponsiveHint?: string;
  /** Replaces both hints in a run of a single URL, which has flags instead of a scenario. */
  readonly urlHint?: string | undefined;
}

const HANG_HINT = 'the target never responds; check its address and port, and whether it is hung';
const CHECK_HUNG = 'check whether the target is hung or overloaded';
const CHECK_LOG = "check the target's log";
const CHECK_RUNNING = 'check that the server is still running, and read its log';
const RECONNECT = 'set `reconnect`, or allow it more `attempts`, to make users reconnect';
const PASS_CREDENTIALS = "pass valid credentials: -H 'Authorization: Bearer TOKEN', or USER:PASSWORD@ in the address";
const SEE_EXCHANGE = '`quilt-swarm run --once` prints the full request and response';
const NO_CONNECTION: DiagnosisText = {
  text: 'connection timed out',
  hint: 'check the address, and that no firewall blocks this machine',
};

/** Causes for which no response arrived. */
const NO_RESPONSE_DIAGNOSES: Readonly<Record<string, DiagnosisText>> = {
  'connect-refused': {
    text: 'connection refused',
    hint: 'check whether the service is running, or has crashed or restarted',
    unresponsiveHint: 'start the service, or correct its address or port',
  },
  'connect-timeout': NO_CONNECTION,
  timeout: {
    text: 'request timed out',
    hint: 'repeat the run with less load; if such waits are normal, raise `timeout`',
    unresponsiveHint: `${CHECK_HUNG}; if it is only slow, raise \`timeout\``,
    urlHint: `${CHECK_HUNG}; if it is only slow, raise --timeout`,
  },
  unanswered: {
    text: 'no response in time',
    hint: 'repeat the run with less load, or make it longer',
    unresponsiveHint: HANG_HINT,
  },
  'never-sent': {
    text: 'scheduled requests were not sent because responses took longer than `every`',
    hint: 'spread the rate over more users to keep it up while the target is slow',
    unresponsiveHint: HANG_HINT,
  },
  unreachable: {
    text: 'host or network unreachable',
    hint: 'check that this machine is in the right network; it may need a VPN or `proxy`',
  },
  dns: { text: 'the host name does not resolve', hint: 'check its spelling, and the DNS settings of this machine' },
  reset: {
    text: 'connection reset',
    hint: `${CHECK_LOG}, and the connection limits of any proxy or load balancer in front of it`,
    unresponsiveHint: `if the target uses TLS, write https:// or wss://; otherwise ${CHECK_LOG}`,
  },
  'proxy-refused': { text: 'the proxy refused the connection', hint: 'check `proxy` and its credentials' },
};

/** Causes that mean that the client stopped waiting. The stage indicates what it was waiting for. */
const TIMEOUTS: ReadonlySet<string> = new Set(['timeout', 'connect-timeout', 'unanswered']);
const TIMEOUT_DIAGNOSES: Readonly<Partial<Record<NonNullable<ErrorFields['stage']>, DiagnosisText>>> = {
  connect: NO_CONNECTION,
  upgrade: { text: 'no response to the WebSocket handshake', hint: HANG_HINT },
  // Over UDP a wrong port looks the same as a hung gatekeeper.
  ras: {
    text: 'no response from the gatekeeper',
    hint: 'check that it is running, that this is its RAS port (usually 1719), and that no firewall blocks UDP',
  },
  'sip-wss': {
    text: 'the WebSocket opened, but no SIP request got a response',
    hint: `if a proxy ends TLS in front of the server, set \`sip.viaTransport: ws\`; otherwise ${CHECK_LOG}`,
  },
};

/** Causes for which a response arrived, but not the expected one. */
const RESPONSE_DIAGNOSES: Readonly<Record<string, DiagnosisText>> = {
  'status-404': { text: 'status 404', hint: 'check the path or address of the request' },
  'status-405': {
    text: 'status 405',
    hint: SEE_EXCHANGE,
    urlHint: 'set the method with -X; for a WHIP or WHEP endpoint, write whip:// or whep://',
  },
  'status-429': { text: 'status 429', hint: "the target is rate limiting; lower the rate, or raise the target's limit" },
  'offers-failed': {
    text: 'every WHIP or WHEP offer of the page failed',
    hint: "check the stream's name and credentials, and that it is published while the viewers stay",
  },
  'redirect-refused': {
    text: "a redirect led to a host that is not among the run's targets",
    hint: 'add the host to `targets` if it may receive load',
    urlHint: 'test the address to which it redirects',
  },
  'auth-rejected': {
    text: 'authentication rejected',
    hint: 'check the user and password under `auth`',
    urlHint: 'write USER:PASSWORD@ in the address',
  },
  'redirect-limit': { text: 'too many redirects', hint: null },
  'wrong-destination': { text: 'the request ended at another page than expected', hint: SEE_EXCHANGE },
  'not-redirected': { text: 'no redirect, so the form was probably rejected', hint: SEE_EXCHANGE },
  'unexpected-redirect': { text: 'unexpected redirect', hint: 'check the login; if the redirect is intended, add `endsAt` to the request' },
  'missing-cookie': { text: 'a cookie that the scenario uses was not set', hint: SEE_EXCHANGE },
  garbage: { text: 'malformed response', hint: 'check the port, and that the target uses this protocol on it' },
  message: { text: 'a message matched `failWhen`', hint: null },
  'not-sockjs': { text: 'no SockJS service', hint: 'set `url` to the address that the page passes to `new SockJS(...)`' },
  'no-transport': { text: 'the server has disabled WebSocket', hint: 'add an HTTP transport to `transports`' },
  'transport-timeout': { text: 'no transport opened in time', hint: 'if your client waits longer, set `transportTimeout`' },
  'heartbeat-timeout': { text: "the server's heartbeats stopped", hint: `${CHECK_LOG}; ${RECONNECT}` },
  'session-lost': { text: 'the server did not know the session', hint: 'HTTP transports need a load balancer with sticky sessions' },
  'closed-1006': { text: 'connection lost', hint: `${CHECK_LOG}; ${RECONNECT}` },
  'closed-1009': { text: 'a message was too large for one side', hint: '`messageBytesMax` sets the largest message that users accept' },
  'dtls-closed': {
    text: 'the target closed the media connection',
    hint: `some servers do this when the publisher leaves, so let it run longer than its viewers, or ${RECONNECT}`,
  },
  'consent-expired': { text: 'the media server stopped responding', hint: CHECK_RUNNING },
  'media-stopped': { text: 'media stopped', hint: 'check that the server and the publisher are still running' },
  'media-silent': {
    text: 'no media arrived',
    hint: 'check that the server sends RTP to this machine, and that no NAT or firewall drops it',
  },
  'media-lost': { text: 'media stopped', hint: CHECK_RUNNING },
  'goodbye-lost': { text: 'the hang-up got no response', hint: CHECK_RUNNING },
  dropped: { text: 'the server ended the call', hint: CHECK_LOG },
  'media-declined': { text: 'the peer declined audio or video', hint: 'enable the offered codec on the server, or change `media`' },
  'audio-silent': {
    text: 'listeners heard only silence',
    hint: "check that the callers reach the same room unmuted, and that the bridge's mixer keeps up",
  },
  'meeting-unheard': {
    text: 'listeners heard sound, but not their meeting',
    hint: "if they hear it under less load, check the bridge's CPU use; otherwise check the PIN, `media.dtmf`, and whether the room waits for a host; for long prompts, raise `meetings.verify.joinWithin`",
  },
  'speaker-missing': {
    text: 'a speaker was not heard',
    hint: 'check whether the bridge has muted the speaker in the example, or has put it into another room; if it passes one speaker at a time, set `turns`',
  },
  'meeting-split': {
    text: 'a meeting was split into separate rooms',
    hint: 'check that all members name the same room, and that a load balancer sends them to the same server',
  },
  crosstalk: {
    text: 'listeners heard another meeting',
    hint: 'check that each meeting dials a room of its own; if it does, the bridge leaks audio between rooms',
  },
  'own-echo': {
    text: 'speakers heard themselves',
    hint: 'a bridge must leave each member out of its own mix; for an echo service, remove `meetings.verify`',
  },
  'audio-late': {
    text: 'audio arrived late',
    hint: "check the bridge's CPU use and jitter buffers; `meetings.verify.maxDelay` sets the limit",
  },
  'audio-choppy': { text: 'audio had dropouts', hint: "check the bridge's CPU use, and the packet loss on the way to it" },
  'audio-quiet': { text: 'a speaker was far too quiet', hint: "check the bridge's gain for the speaker and the listener in the example" },
  'audio-noisy': { text: 'audio had loud noise', hint: "check the bridge's transcoding; `examples: { audio: true }` records the sound" },
  'audio-clipped': { text: 'audio was heavily clipped', hint: "lower the bridge's gain" },
  'participant-missing': {
    text: 'a participant was not seen',
    hint: 'if the bridge shows only some members, set `meetings.verify.video` to their number, or to `speaker`',
  },
  'participant-frozen': {
    text: "a participant's video was frozen",
    hint: 'check the packet loss, and whether the bridge still receives the sender in the example and passes on keyframe requests',
  },
  'speaker-unseen': {
    text: 'the picture did not follow the speaker',
    hint: "check the bridge's video mode; if it needs more than 3 s or real speech to switch, lengthen `turns` or send `file: builtin` as audio",
  },
  'video-incomplete': {
    text: 'video frames were incomplete',
    hint: 'check the packet loss and the MTU, and whether the bridge passes on keyframe requests',
  },
  'video-foreign': {
    text: 'viewers saw another meeting',
    hint: 'check that each meeting dials a room of its own; if it does, the bridge leaks video between rooms',
  },
  'video-late': {
    text: 'video arrived late',
    hint: "check the bridge's CPU use and video queues; `meetings.verify.maxDelay` sets the limit",
  },
  'video-black': { text: 'the video was black', hint: "check the source of the video, and the server's encoders" },
  'video-frozen': {
    text: 'the picture did not move',
    hint: "for slides or synthetic video, set `pictures: visible`; otherwise check the server's encoders",
  },
  'video-undecodable': {
    text: 'the video did not decode',
    hint: "check the server's encoders; for end-to-end encrypted video, set `pictures: false`",
  },
  'restart-refused': { text: 'the ICE restart was refused', hint: 'not every server supports it; remove `ice.restartEvery`' },
};

/** The same for families of causes. The first match applies, and `$1` is filled in from the cause. */
const RESPONSE_PATTERNS: readonly (readonly [RegExp, DiagnosisText])[] = [
  [
    /^status-(401|403|407)$/,
    {
      text: 'status $1',
      hint: "check the users' credentials and login steps, or whether the server has lost its sessions",
      urlHint: PASS_CREDENTIALS,
    },
  ],
  [
    /^status-(3\d\d)$/,
    {
      text: 'redirected ($1)',
      hint: 'this is often a redirect to a login page; if the redirect is correct, add its status to `expect`',
    },
  ],
  [/^status-(480|486|600|603)$/, { text: 'status $1', hint: 'check that the called number is reachable and takes this many calls' }],
  [/^status-(5\d\d)$/, { text: 'status $1', hint: CHECK_LOG }],
  [/^status-(4\d\d)$/, { text: 'status $1', hint: SEE_EXCHANGE }],
  [/^status-(\d+)$/, { text: 'status $1', hint: null }],
  [/^check-failed:(.*)$/s, { text: "the check '$1' failed", hint: null }],
  [/^step-failed:(.*)$/s, { text: "the step '$1' failed", hint: '`quilt-swarm run --once` runs one browser and prints every step' }],
  [/^capture-failed:(.*)$/s, { text: "the capture '$1' found no value in the response", hint: SEE_EXCHANGE }],
  [/^closed-(\d+)$/, { text: 'closed by the target with code $1', hint: `${CHECK_LOG}; ${RECONNECT}` }],
];

const TRUST_CA =
  'for a private CA, set NODE_EXTRA_CA_CERTS=FILE on every load machine; `tls: { ca: FILE }` in the behavior does the same; `insecureTls: true` accepts any certificate';
const UNTRUSTED = { text: 'the certificate is not trusted', hint: TRUST_CA };

/** The first match applies. Trusting a CA helps only if the issuer is unknown. */
const TLS_DIAGNOSES = [
  { codes: new RegExp(TLS_CODES.notTls), text: 'the port does not use TLS', hint: 'write http:// or ws://, or use the TLS port' },
  {
    codes: new RegExp(TLS_CODES.wrongName),
    text: 'certificate hostname mismatch',
    hint: "use the certificate's name as the host; `tls: { serverName: NAME }` sets it for TLS only",
  },
  {
    codes: /UNRECOGNIZED_NAME$/,
    text: 'the server does not know this host name',
    hint: 'use a name that it serves; `tls: { serverName: NAME }` sets it for TLS only',
  },
  {
    codes: /ALERT_(\w*CERTIFICATE|UNKNOWN_CA)/,
    text: 'the server requires a valid client certificate',
    hint: 'set `tls: { cert: FILE, key: FILE }` to a certificate that the server trusts, with its chain',
  },
  {
    codes: /(ALERT_PROTOCOL_VERSION|UNSUPPORTED_PROTOCOL)$/,
    text: 'the server supports none of the offered TLS versions',
    hint: 'check `tls.minVersion`, `tls.maxVersion` and `tls.ciphers`; a server without TLS 1.2 needs `tls: { minVersion: TLSv1 }`',
  },
  {
    codes: /ALERT_(HANDSHAKE_FAILURE|INSUFFICIENT_SECURITY)$/,
    text: 'the server refused the TLS handshake',
    hint: 'check that it supports one of `tls.ciphers` and of `tls.groups`, and whether it requires a client certificate (`tls.cert`)',
  },
  { codes: /^(ERR_SSL|ERR_TLS|EPROTO)/, text: 'the TLS connection failed', hint: "check the target's log and its TLS settings" },
  {
    codes: /^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/,
    text: UNTRUSTED.text,
    hint: "check the dates of the server's certificates, and the load machines' clocks; `insecureTls: true` accepts any certificate",
  },
  {
    codes: /^UNABLE_TO_VERIFY_LEAF_SIGNATURE$/,
    text: UNTRUSTED.text,
    hint: `check that the server sends its intermediate certificates; ${TRUST_CA}`,
  },
  {
    codes: /^(INVALID_(CA|PURPOSE)|PATH_LENGTH_EXCEEDED|UNSPECIFIED)$/,
    text: UNTRUSTED.text,
    hint: "replace the server's certificate or its chain; `insecureTls: true` accepts any certificate",
  },
];

const NO_NAME_SERVER: DiagnosisText = {
  text: 'the name server is not responding',
  hint: 'check /etc/resolv.conf on the load machines; these requests never reached the target',
};

const UPGRADE_REFUSED: DiagnosisText = {
  text: 'the WebSocket handshake returned 400',
  hint: 'a Socket.IO server needs `protocol: socket.io` in the behavior, which requests /socket.io/?EIO=4&transport=websocket; other servers may need `subprotocols` or `headers`',
};
const NO_SOCKET_IO: DiagnosisText = {
  text: 'no Socket.IO server at this path',
  hint: "the path of `url` is the server's `path` option; for a namespace, remove it and add `onOpen: [{ text: '40/NAME,' }]`",
};
const STILL_ARRIVING: DiagnosisText = {
  text: 'the response was still arriving when the user stopped waiting',
  urlHint: 'for a large download, raise --timeout',
  hint: 'for a large download, raise `timeout` and `gracefulStop`; for an endless stream, set `timeout` above the length of the session',
};
const NO_STREAM: DiagnosisText = {
  text: 'status 404',
  hint: 'check that the URL is the WHIP or WHEP endpoint (MediaMTX: /NAME/whip and /NAME/whep), and that the stream is published before viewers join',
};

export interface ErrorDiagnosis {
  /** What happened, with the detail that decides what to do. */
  readonly text: string;
  /** host:port; null when it is unknown or does not help. */
  readonly address: string | null;
  readonly hint: string | null;
  readonly unresponsiveHint: string | null;
  readonly urlHint: string | null;
  /** No response arrived. */
  readonly isNoResponse: boolean;
}

function tlsDiagnosis({ code, tlsError = code }: ErrorFields): DiagnosisText {
  const { text, hint } = TLS_DIAGNOSES.find(({ codes }) => codes.test(code ?? '')) ?? UNTRUSTED;
  const isAboutCertificate = text === UNTRUSTED.text || new RegExp(TLS_CODES.wrongName).test(code ?? '');
  const urlHint = isAboutCertificate
    ? `${hint}; --cacert FILE trusts a CA for an HTTPS URL, and -k accepts any certificate of an HTTPS or WSS URL`
    : undefined;
  return { text: tlsError === undefined ? text : `${text} (${tlsError})`, hint, urlHint };
}

function noResponseDiagnosis(cause: string, fields: ErrorFields): DiagnosisText | undefined {
  const { stage, code } = fields;
  if (stage === 'body' || code === SOCKET_IO_PATH) return undefined;
  if (cause === 'dns' && code === 'EAI_AGAIN') return NO_NAME_SERVER;
  if (cause === 'tls' || fields.tlsError !== undefined) return tlsDiagnosis(fields);
  const byStage = stage !== undefined && TIMEOUTS.has(cause) ? TIMEOUT_DIAGNOSES[stage] : undefined;
  return byStage ?? (Object.hasOwn(NO_RESPONSE_DIAGNOSES, cause) ? NO_RESPONSE_DIAGNOSES[cause] : undefined);
}

function responseDiagnosis(cause: string, { stage, request, code }: ErrorFields): DiagnosisText {
  if (code === SOCKET_IO_PATH) return NO_SOCKET_IO;
  if (stage === 'body') return STILL_ARRIVING;
  if (cause === 'status-404' && stage === 'signaling' && request === 'offer') return NO_STREAM;
  if (cause === 'status-400' && stage === 'upgrade') return UPGRADE_REFUSED;
  if (Object.hasOwn(RESPONSE_DIAGNOSES, cause)) return RESPONSE_DIAGNOSES[cause]!;
  for (const [pattern, found] of RESPONSE_PATTERNS) if (pattern.test(cause)) return { ...found, text: cause.replace(pattern, found.text) };
  return { text: cause.replaceAll('-', ' '), hint: null };
}

export function diagnoseError(error: Pick<ErrorCount, 'cause' | 'fields'>): ErrorDiagnosis {
  const cause = error.cause.replace(/^register-/, '');
  const { fields = {} } = error;
  const noResponse = noResponseDiagnosis(cause, fields);
  const { text, hint, unresponsiveHint = hint, urlHint = null } = noResponse ?? responseDiagnosis(cause, fields);
  // A status code proves that the address is right, and the example with the response body is more useful.
  const address = cause.startsWith('status-') ? null : (fields.address ?? null);
  return { text, hint, unresponsiveHint, urlHint, address, isNoResponse: noResponse !== undefined };
}

/** Users who came back need no advice on reconnecting. */
export const hintAfterReconnection = (hint: string | null): string | null => (hint?.endsWith(RECONNECT) ? CHECK_LOG : hint);

/** A rejected login explains a failure to join better than a more frequent error that other endpoints had later. */
const LOGIN_REFUSED = /^(register-)?status-(401|403|407)$/;

/** These fail a browser's session, whereas a page survives any number of other errors, such as a missing style sheet. */
const FATAL_TO_PAGE = /^(step-failed:|offers-failed$)/;

/** Returns the errors that failed browser sessions, provided that they explain at least half of the failed sessions. */
export function fatalPageErrors<T extends Pick<ErrorCount, 'cause' | 'count'>>(errors: readonly T[], failedSessions: number): T[] {
  const fatal = errors.filter(({ cause }) => FATAL_TO_PAGE.test(cause));
  return 2 * sum(fatal.map(({ count }) => count)) >= failedSessions ? fatal : [];
}

/** Returns the error that most likely failed the sessions: one that is known to, a rejected login, or else the most frequent. */
export function likelyJoinError<T extends Pick<ErrorCount, 'cause' | 'count'>>(errors: readonly T[], failedSessions = 0): T | null {
  const fatal = fatalPageErrors(errors, failedSessions);
  const rejections = errors.filter(({ cause }) => LOGIN_REFUSED.test(cause));
  // A call whose hang-up fails was set up.
  const beforeHangUp = errors.filter(({ cause }) => cause !== 'goodbye-lost');
  return ([fatal, rejections, beforeHangUp].find(({ length }) => length > 0) ?? errors).reduce<T | null>(
    (mostFrequent, error) => (mostFrequent !== null && mostFrequent.count >= error.count ? mostFrequent : error),
    null,
  );
}

/** Formats the diagnosis as part of a sentence. `total` is the number of all errors. */
export function diagnosisText(error: ErrorCount, total: number): string {
  const { text, address } = diagnoseError(error);
  const counts = `${formatCount(error.count)} of ${formatCount(total)} errors`;
  return address === null ? `${text}, ${counts} (${error.example})` : `${text} at ${address}, ${counts}`;
}

const GENERATOR_ERROR_TEXTS: Readonly<Record<string, string>> = {
  'cannot-render': 'a variable in `${...}` had no value',
  'empty-setup-list': 'a `forEach` sent nothing because its list from the setup is empty',
  'target-refused': "a host was not among the run's targets",
  'invalid-request': 'a request was invalid and could not be sent',
  'memory-exhausted': 'too many large responses were being read concurrently',
  'too-large': 'a response was too large to be read',
  'sockets-exhausted': 'this machine ran out of sockets or ports',
  'register-sockets-exhausted': 'this machine ran out of sockets or ports for registration',
  'listen-port': 'this machine could not listen on a port',
};

/** Describes an error of the load generator itself. */
export function generatorErrorText({ cause, count }: Pick<ErrorCount, 'cause' | 'count'>): string {
  // This error is counted once for each endpoint that the worker ran.
  if (cause === 'worker-died') return `a worker process died with ${plural(count, 'user')}`;
  const text = Object.hasOwn(GENERATOR_ERROR_TEXTS, cause) ? GENERATOR_ERROR_TEXTS[cause] : cause.replaceAll('-', ' ');
  return `${text}, ${count === 1 ? 'once' : `${formatCount(count)} times`}`;
}
