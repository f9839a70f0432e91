// The table of all target options, with flag, limits or choices, default and description. The command line, the library
// entry point and PATCH /api/settings validate against it and report all errors together. "Settings" are the options
// that may change while the target runs.

type NumberLimits = { initial: number | null; min: number; max: number; integer?: boolean };
type TextLimits = { initial: string } & ({ choices: readonly string[] } | { charactersMax: number });
type AnyField = { key: string; flag: string; setting?: boolean; about: string } & (NumberLimits | TextLimits);

// biome-ignore format: a table reads by rows
export const TARGET_FIELDS = [
  { key: 'host', flag: 'host', initial: '127.0.0.1', charactersMax: 255, about: 'address to listen on' },
  { key: 'port', flag: 'port', initial: 0, min: 0, max: 65535, integer: true, about: 'TCP port; 0 selects a free port' },
  { key: 'seed', flag: 'seed', initial: 1, min: 0, max: 2 ** 32 - 1, integer: true, about: 'random seed' },
  { key: 'serviceTimeMs', flag: 'service-time-ms', initial: 2, min: 0, max: 60_000, setting: true, about: 'mean time to process a request' },
  { key: 'serviceTimeJitterMs', flag: 'service-time-jitter-ms', initial: 1, min: 0, max: 60_000, setting: true, about: 'maximum random deviation from the service time' },
  { key: 'errorRate', flag: 'error-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of requests (0 to 1) that get a 503 response' },
  { key: 'hangRate', flag: 'hang-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of requests that never get a response' },
  { key: 'resetRate', flag: 'reset-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of requests whose connection is reset' },
  { key: 'garbageRate', flag: 'garbage-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of requests that get a 200 response with invalid JSON' },
  { key: 'capacityRps', flag: 'capacity-rps', initial: null, min: 0.1, max: 1e6, setting: true, about: 'capacity in requests per second (default: unlimited)' },
  { key: 'queueMsMax', flag: 'queue-ms-max', initial: 250, min: 0, max: 60_000, setting: true, about: 'maximum time that a request queues above capacity before it gets 429' },
  { key: 'roomDelayMs', flag: 'room-delay-ms', initial: 0, min: 0, max: 10_000, setting: true, about: 'delay of every WebSocket message and pong in a room' },
  { key: 'messageDropRate', flag: 'message-drop-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of room messages that are dropped' },
  { key: 'meetingsMax', flag: 'max-meetings', initial: 10_000, min: 1, max: 1e6, integer: true, about: 'maximum number of concurrent meetings' },
  { key: 'participantsMax', flag: 'max-participants', initial: 2_000, min: 1, max: 1e6, integer: true, about: 'maximum number of participants per meeting' },
  { key: 'participantsTotalMax', flag: 'max-participants-total', initial: 100_000, min: 1, max: 1e6, integer: true, about: 'maximum number of participants across all meetings' },
  { key: 'connectionsMax', flag: 'max-connections', initial: 200_000, min: 1, max: 1e6, integer: true, about: 'maximum number of concurrent TCP connections' },
  { key: 'requestsMax', flag: 'max-requests', initial: 20_000, min: 1, max: 1e6, integer: true, about: 'maximum number of requests in flight, including hung ones; further requests get 429' },
  { key: 'messageBytesMax', flag: 'max-message-bytes', initial: 65_536, min: 16, max: 1_048_576, integer: true, about: 'maximum size of a room message' },
  { key: 'bufferedBytesMax', flag: 'max-buffered-bytes', initial: 1_048_576, min: 1_024, max: 2 ** 30, integer: true, about: 'maximum send buffer per room socket; slower clients are disconnected' },
  { key: 'presenceMembersMax', flag: 'max-presence-members', initial: 500, min: 0, max: 1e6, integer: true, about: 'largest room in which presence updates are broadcast' },
  { key: 'heartbeatMs', flag: 'heartbeat-ms', initial: 30_000, min: 10, max: 3_600_000, about: 'idle time after which a room socket is disconnected' },
  { key: 'drainMsMax', flag: 'max-drain-ms', initial: 500, min: 0, max: 60_000, about: 'time that requests in flight get to finish at shutdown' },
  { key: 'storePort', flag: 'store-port', initial: null, min: 1, max: 65535, integer: true, about: 'port of a Redis dependency; requests and new calls get 503 while it is down (default: no dependency)' },
  { key: 'storeHost', flag: 'store-host', initial: '127.0.0.1', charactersMax: 255, about: 'host of the Redis dependency' },
  { key: 'sip', flag: 'sip', initial: 'on', choices: ['on', 'off'], about: 'enable the SIP meeting server' },
  { key: 'sipPort', flag: 'sip-port', initial: 0, min: 0, max: 65535, integer: true, about: 'SIP port for UDP and TCP; 0 selects a free port' },
  { key: 'sipPassword', flag: 'sip-password', initial: 'secret', charactersMax: 200, about: 'digest password of every SIP user' },
  { key: 'sipCallsMax', flag: 'max-sip-calls', initial: 10_000, min: 1, max: 1e6, integer: true, about: 'maximum number of concurrent calls; further calls get 503' },
  { key: 'sipBindingsMax', flag: 'max-sip-bindings', initial: 100_000, min: 1, max: 1e6, integer: true, about: 'maximum number of registered contacts; further registrations get 503' },
  { key: 'sipPortsMax', flag: 'max-sip-ports', initial: 4_000, min: 1, max: 20_000, integer: true, about: 'maximum number of RTP/RTCP port pairs; further streams reuse them' },
  { key: 'sipAuth', flag: 'sip-auth', initial: 'off', choices: ['off', 'md5', 'sha-256'], setting: true, about: 'digest authentication for REGISTER and initial INVITE requests' },
  { key: 'sipAuthLoop', flag: 'sip-auth-loop', initial: 'off', choices: ['off', 'on'], setting: true, about: 'respond with 401 even to valid credentials' },
  { key: 'sipNonceMs', flag: 'sip-nonce-ms', initial: 300_000, min: 0, max: 86_400_000, setting: true, about: 'lifetime of a digest nonce' },
  { key: 'sipPin', flag: 'sip-pin', initial: 'off', choices: ['off', 'required'], setting: true, about: 'require callers to enter the passcode and # before joining' },
  { key: 'sipPinMs', flag: 'sip-pin-ms', initial: 10_000, min: 10, max: 600_000, setting: true, about: 'time allowed for the passcode after the call is answered' },
  { key: 'sipMedia', flag: 'sip-media', initial: 'echo', choices: ['echo', 'forward', 'mix', 'tone', 'none'], setting: true, about: 'audio sent to callers: their own, the packets of up to three other callers, the mix of the meeting, a tone, or none' },
  { key: 'mixFault', flag: 'mix-fault', initial: 'none', choices: ['none', 'silence', 'music', 'shared-room', 'missing-speaker', 'echo', 'late', 'choppy'], setting: true, about: 'defect in the audio of mixed meetings' },
  { key: 'sipAnswerDelayMs', flag: 'sip-answer-delay-ms', initial: 20, min: 0, max: 600_000, setting: true, about: 'delay between 180 Ringing and 200 OK' },
  { key: 'sipRejectRate', flag: 'sip-reject-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of REGISTER, OPTIONS and initial INVITE requests that get 503' },
  { key: 'sipSilentRate', flag: 'sip-silent-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of REGISTER, OPTIONS and initial INVITE requests that get no response' },
  { key: 'sipDropAfterMs', flag: 'sip-drop-after-ms', initial: null, min: 0, max: 3_600_000, setting: true, about: 'hang up calls this long after they are answered (default: never)' },
  { key: 'h323Port', flag: 'h323-port', initial: null, min: 0, max: 65535, integer: true, about: 'enable H.323 on this port (usually 1720; 0 selects a free port); the SIP options for PIN, media and faults also apply' },
  { key: 'h323FastConnect', flag: 'h323-fast-connect', initial: 'on', choices: ['on', 'off'], about: 'accept H.323 Fast Connect' },
  { key: 'h323Tunnelling', flag: 'h323-tunnelling', initial: 'on', choices: ['on', 'off'], about: 'accept H.245 tunnelling; if off, H.245 needs a separate connection' },
  { key: 'gatekeeperPort', flag: 'gatekeeper-port', initial: null, min: 0, max: 65535, integer: true, about: 'enable H.323 and a gatekeeper on this RAS port (usually 1719; 0 selects a free port)' },
  { key: 'gatekeeperMode', flag: 'gatekeeper-mode', initial: 'direct', choices: ['direct', 'routed'], about: 'call model; routed sends call signaling through the gatekeeper' },
  { key: 'gatekeeperAuth', flag: 'gatekeeper-auth', initial: 'off', choices: ['off', 'on'], about: 'require H.235.1 authentication with --sip-password' },
  { key: 'gatekeeperKbps', flag: 'gatekeeper-kbps', initial: null, min: 1, max: 1e9, about: 'total bandwidth that the gatekeeper grants, in kbit/s (default: unlimited)' },
  { key: 'rtpLossRate', flag: 'rtp-loss-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of RTP packets that are dropped, in calls and WebRTC' },
  { key: 'rtpDuplicateRate', flag: 'rtp-duplicate-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of RTP packets that are sent twice' },
  { key: 'rtpReorderRate', flag: 'rtp-reorder-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of RTP packets that are sent out of order' },
  { key: 'rtpDelayMs', flag: 'rtp-delay-ms', initial: 0, min: 0, max: 10_000, setting: true, about: 'delay of RTP packets in SIP and H.323 calls' },
  { key: 'webrtcCodec', flag: 'webrtc-codec', initial: 'VP8', choices: ['VP8', 'H264'], about: 'video codec for WebRTC' },
  { key: 'webrtcConnectionsMax', flag: 'max-webrtc-connections', initial: 2_000, min: 1, max: 20_000, integer: true, about: 'maximum number of concurrent peer connections; each uses one UDP port' },
  { key: 'hlsSegmentMs', flag: 'hls-segment-ms', initial: 2_000, min: 400, max: 20_000, about: 'segment duration, in multiples of 40' },
  { key: 'hlsPartMs', flag: 'hls-part-ms', initial: 400, min: 200, max: 2_000, about: 'partial segment duration for Low-Latency HLS, in multiples of 40' },
  { key: 'hlsWindow', flag: 'hls-window', initial: 10, min: 3, max: 10_000, integer: true, about: 'number of segments in a live playlist' },
  { key: 'hlsEventSegments', flag: 'hls-event-segments', initial: 1_800, min: 3, max: 10_000, integer: true, about: 'number of segments after which the event stream ends' },
  { key: 'hlsVodSegments', flag: 'hls-vod-segments', initial: 30, min: 1, max: 10_000, integer: true, about: 'number of segments in the VOD stream' },
  { key: 'hlsStall', flag: 'hls-stall', initial: 'off', choices: ['off', 'on'], setting: true, about: 'stop updating live playlists' },
  { key: 'hlsMissingRate', flag: 'hls-missing-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of segments that get a 404 response' },
  { key: 'hlsLateRate', flag: 'hls-late-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of segments that are delayed by --hls-late-ms' },
  { key: 'hlsLateMs', flag: 'hls-late-ms', initial: 3_000, min: 0, max: 60_000, setting: true, about: 'delay of late segments' },
  { key: 'hlsShortRate', flag: 'hls-short-rate', initial: 0, min: 0, max: 1, setting: true, about: 'fraction of segments that are truncated' },
  { key: 'hlsKbps', flag: 'hls-kbps', initial: null, min: 1, max: 1e7, setting: true, about: 'download speed per segment, in kbit/s (default: unlimited)' },
  { key: 'webcastEventMs', flag: 'webcast-event-ms', initial: 10_000, min: 100, max: 3_600_000, setting: true, about: 'interval between events broadcast to webcast viewers' },
  { key: 'webcastPollMs', flag: 'webcast-poll-ms', initial: null, min: 1_000, max: 3_600_000, setting: true, about: 'interval between audience polls (default: only on request)' },
  { key: 'webcastNewsMs', flag: 'webcast-update-ms', initial: 2_000, min: 100, max: 3_600_000, setting: true, about: 'minimum interval between updates of the viewer count or poll results' },
  { key: 'webcastChatRps', flag: 'webcast-chat-rps', initial: 10, min: 0, max: 10_000, setting: true, about: 'maximum number of chat messages per second broadcast to all viewers' },
] as const satisfies readonly AnyField[];

type Field = (typeof TARGET_FIELDS)[number];
type SettingKey = Extract<Field, { setting: true }>['key'];
type ValueOf<Entry> = Entry extends { choices: readonly (infer Choice)[] }
  ? Choice
  : Entry extends { initial: null }
    ? number | null
    : Entry extends { initial: string }
      ? string
      : number;

export type TargetOptions = { [Entry in Field as Entry['key']]: ValueOf<Entry> };
export type TargetSettings = Pick<TargetOptions, SettingKey>;

export type TargetOptionsResult<Value> = { ok: true; value: Value } | { ok: false; errors: string[] };

export const DEFAULT_OPTIONS = Object.freeze(
  Object.fromEntries(TARGET_FIELDS.map((field) => [field.key, field.initial])),
) as Readonly<TargetOptions>;

/** Rates that share one random draw. Each set must sum to at most 1. */
const EXCLUSIVE_RATES: readonly (readonly Extract<SettingKey, `${string}Rate`>[])[] = [
  ['errorRate', 'hangRate', 'resetRate', 'garbageRate'],
  ['sipRejectRate', 'sipSilentRate'],
  ['hlsMissingRate', 'hlsLateRate', 'hlsShortRate'],
  ['rtpLossRate', 'rtpDuplicateRate', 'rtpReorderRate'],
];

const SETTING_KEYS = TARGET_FIELDS.filter((field) => 'setting' in field).map((field) => field.key) as SettingKey[];

export function targetSettingsOf(options: TargetOptions): TargetSettings {
  return Object.fromEntries(SETTING_KEYS.map((key) => [key, options[key]])) as TargetSettings;
}

function errorOf(field: AnyField, value: unknown): string | undefined {
  if ('choices' in field) {
    const isChoice = typeof value === 'string' && field.choices.includes(value);
    return isChoice ? undefined : `${field.key}: expected ${field.choices.join(', ')}`;
  }
  if ('charactersMax' in field) {
    const isText = typeof value === 'string' && value !== '' && value.length <= field.charactersMax;
    return isText ? undefined : `${field.key}: expected a string of 1 to ${field.charactersMax} characters`;
  }
  if (value === null && field.initial === null) return undefined;
  if (typeof value !== 'number' || !Number.isFinite(value)) return `${field.key}: expected a number`;
  if (field.integer === true && !Number.isInteger(value)) return `${field.key}: expected a whole number`;
  if (value < field.min || value > field.max) return `${field.key}: expected ${field.min} to ${field.max}, got ${value}`;
  return undefined;
}

/** Returns `current` with the patch, which may have only the keys that `current` has, or else all errors. */
function patched<Value extends TargetSettings>(current: Value, patch: object): TargetOptionsResult<Value> {
  const keys = Object.keys(current);
  const errors = Object.entries(patch).flatMap(([key, value]) => {
    const field = TARGET_FIELDS.find((candidate) => candidate.key === key && keys.includes(key));
    return field === undefined ? `${key}: unknown option; expected one of ${keys.join(', ')}` : (errorOf(field, value) ?? []);
  });
  const value = { ...current, ...patch };
  for (const rates of EXCLUSIVE_RATES) {
    const sum = rates.reduce((total, key) => total + value[key], 0);
    if (sum > 1 + 1e-9) errors.push(`${rates.join(' + ')}: expected at most 1, got ${sum}`);
  }
  return errors.length > 0 ? { ok: false, errors } : { ok: true, value };
}

/** Merges options with the defaults, or returns all errors. */
export function checkOptions(options: Partial<TargetOptions>): TargetOptionsResult<TargetOptions> {
  return patched(DEFAULT_OPTIONS, Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)));
}

/** Applies a patch to the settings atomically, or returns all errors. */
export function checkSettings(current: TargetSettings, patch: unknown): TargetOptionsResult<TargetSettings> {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return { ok: false, errors: ['expected a JSON object'] };
  return patched(current, patch);
}
