// Generates a complete scenario from a single address, so that a first run takes one command. The URL's scheme and
// path select the endpoint type. The result is ordinary scenario text that is saved in the run folder as a starting point.

import { formatDuration } from '../base/duration.ts';
import { slugify } from '../base/slug.ts';
import { escapeReferences } from '../plan/template.ts';
import {
  gracefulStopFor,
  pathTemplate,
  type QuickRequest,
  type QuickVariable,
  variablesSection,
  variableValues,
  withRequest,
} from './quick-request.ts';

/** Returns true for an address that can be run in place of a scenario file. */
export const isAddress = (text: string): boolean => /^(https?|wss?|sips?|h323|wh[ie]ps?):/i.test(text);

export const QUICK_USERS = 10;
export const QUICK_MS = 30_000;
/** Fraction of the run spent ramping up, at most ten seconds, because real users do not all arrive at once. */
const RAMP_FRACTION = 0.2;
const RAMP_MS_MAX = 10_000;

/** Returns the durations of a ramp-up and of a hold for the remaining time. */
export function quickStages(lengthMs: number): { readonly ramp: string; readonly hold: string } {
  const rampMs = Math.min(RAMP_MS_MAX, Math.round(lengthMs * RAMP_FRACTION));
  return { ramp: formatDuration(rampMs), hold: formatDuration(lengthMs - rampMs) };
}

export interface QuickInit {
  readonly endpoints?: number | undefined;
  readonly rate?: number | undefined;
  readonly for?: number | undefined;
  /** The number of requests of an HTTP run. `for` is then a limit, and must not be set together with `rate`. */
  readonly iterations?: number | undefined;
  /** A one-line run keeps no cookies, so that its plan stays comparable with stored runs of the same command. */
  readonly isOneLine?: boolean;
  /** The only kind of media that a WHEP viewer subscribes to. */
  readonly only?: 'audio' | 'video' | undefined;
  readonly request?: QuickRequest;
}

const escapeText = (text: string): string => escapeReferences(text.replaceAll("'", "''"));
export const quote = (text: string): string => `'${escapeText(text)}'`;

/** The parts of a scenario as unindented lines, which the caller assembles. */
export interface QuickParts {
  readonly name: string;
  /** Quoted for YAML. */
  readonly target: string;
  readonly type: string;
  readonly load: string;
  readonly stay: string | null;
  /** Further keys of the group. */
  readonly settings: readonly string[];
  readonly behavior: readonly string[];
  readonly thresholds: readonly string[];
  /** The credentials of the request, which the caller declares. */
  readonly variables: readonly QuickVariable[];
}

/**
 * Returns the scheme in lower case. An HTTP URL whose path ends in /whip or /whep has the scheme of that protocol, unless
 * the request has an option that only plain HTTP takes.
 */
export function schemeOf(address: string, request: QuickRequest = {}): string {
  const scheme = address.slice(0, address.indexOf(':')).toLowerCase();
  const { path } = partsOf(address);
  const protocol = /^[^?#]*\/(wh[ie]p)\/?([?#]|$)/.exec(path)?.[1];
  return protocol === undefined || request.isPlainHttp || request.hasHttpFlag || isStream(path)
    ? scheme
    : scheme.replace(/^http/, protocol);
}

/** The time that a run with `iterations` may take besides its pauses, as `maxDuration` in k6. */
const ITERATIONS_MS_MAX = 600_000;
const THINK_MS = 1000;

function loadOf({ endpoints, rate, iterations, for: lengthMs, request }: QuickInit, usersByDefault: number): string {
  const users = Math.min(endpoints ?? usersByDefault, iterations ?? Number.POSITIVE_INFINITY);
  if (iterations === undefined) {
    const level = rate === undefined ? `endpoints: ${users}` : `rate: ${rate}`;
    const { ramp, hold } = quickStages(lengthMs ?? QUICK_MS);
    return `{ ${level}, shape: [{ ramp: 100%, over: ${ramp} }, { hold: ${hold} }] }`;
  }
  const stepFor = (ms: number): string => `shape: [{ step: 100%, for: ${ms % 1000 === 0 ? formatDuration(ms) : `${ms}ms`} }]`;
  if (rate === undefined) {
    const pausesS = Math.ceil(((iterations / users) * (request?.thinkMs ?? THINK_MS)) / 1000);
    return `{ endpoints: ${users}, ${stepFor(lengthMs ?? ITERATIONS_MS_MAX + 1000 * pausesS)} }`;
  }
  // The first user arrives at once, and the load ends halfway to the one after the last, where rounding cannot change the count.
  const intervals = iterations - 0.5;
  const arrivalsMs = Math.ceil((1000 * intervals) / rate);
  // A duration has whole milliseconds, so the rate gives way a little.
  const exactRate = Number(((1000 * intervals) / arrivalsMs).toPrecision(12));
  return `{ rate: ${exactRate}, ${stepFor(arrivalsMs)} }`;
}

export function quickParts(input: string, init: QuickInit): QuickParts {
  const scheme = schemeOf(input, init.request);
  const { rate, request = {} } = init;
  // Each arrival sends one request, so their duration sets the number.
  const iterations = rate === undefined ? init.iterations : undefined;
  const address = input.replace(/^wh[ie]ps?/i, scheme.endsWith('s') ? 'https' : 'http');
  const { host, origin, path } = partsOf(address);
  const urlVariables: QuickVariable[] = [];
  // The scenario of a run is masked when it is stored, whereas a new file is the user's to share.
  const quotedPath = init.isOneLine === true || !isPlainHttp(scheme, path, request) ? quote(path) : pathTemplate(urlVariables, path);
  const [type, preset, thresholds] = presetFor(scheme, { address, path, quotedPath, isArrival: rate !== undefined, iterations, request });
  const plainBehavior = type === 'http' && init.isOneLine !== true ? preset.toSpliced(1, 0, 'cookies: true') : preset;
  const { behavior, variables } = withRequest(type, plainBehavior, request, urlVariables);
  return {
    name: slugify(host) || 'target',
    target: quote(origin),
    type,
    // A stream has only one publisher.
    load: loadOf(init, scheme.startsWith('whip') ? 1 : QUICK_USERS),
    stay: rate === undefined ? null : '5s',
    settings: type === 'http' ? gracefulStopFor(request) : [],
    behavior: init.only === undefined ? behavior : [...behavior, `subscribe: { only: ${init.only} }`],
    thresholds,
    variables,
  };
}

export const quickScenario = (address: string, init: Omit<QuickInit, 'request'>): string => scenarioText(quickParts(address, init));

function scenarioText({ name, target, type, load, stay, settings, behavior, thresholds }: QuickParts): string {
  return `name: ${name}
targets:
  service: ${target}
groups:
  people:
    type: ${type}
    load: ${load}${stay === null ? '' : `\n    stay: ${stay}                # maximum: an endpoint that finishes leaves earlier`}
${settings.map((line) => `    ${line}\n`).join('')}    behavior:
${behavior.map((line) => `      ${line}`).join('\n')}
thresholds:
${thresholds.map((line) => `  ${line}`).join('\n')}
`;
}

/** For a run, whose scenario is shown and stored. A password in the address becomes a variable, as if passed with -e. */
export function quickRun(address: string, init: QuickInit): { readonly text: string; readonly variables: Record<string, string> } {
  const parts = quickParts(address, { ...init, isOneLine: true });
  const text = scenarioText(parts);
  const [, password] = /^[a-z]+:(?:\/\/)?[^:/?#]*:([^/?#]+)@/i.exec(address) ?? [];
  if (password === undefined) return { text: text + variablesSection(parts.variables), variables: variableValues(parts.variables) };
  const redacted = text.replaceAll(`:${escapeText(password)}@`, () => ':${vars.password}@');
  const declaration = '{ required: true }   # -e password=..., URL-encoded';
  const variables = [{ name: 'password', value: password, declaration }, ...parts.variables];
  return { text: redacted + variablesSection(variables), variables: variableValues(variables) };
}

interface AddressParts {
  readonly host: string;
  readonly origin: string;
  readonly path: string;
}

function partsOf(address: string): AddressParts {
  const [, scheme = '', rest = ''] = /^([a-z\d]+):(?:\/\/)?(.*)$/i.exec(address) ?? [];
  const authority = /^(?:[^/?#]*:[^/?#]*@)?[^/?#;]*/.exec(rest)?.[0] ?? '';
  const host = authority.slice(authority.lastIndexOf('@') + 1);
  const isCall = /^(sip|h323)/i.test(scheme);
  return { host, origin: isCall ? `${scheme}:${host}` : `${scheme}://${authority}`, path: rest.slice(authority.length) || '/' };
}

/** Includes DASH, so that viewers report it as unsupported. Testing the manifest as a plain page would pass misleadingly. */
const isStream = (path: string): boolean => /\.(m3u8?|mpd)([?#;]|$)|\bformat=(m3u8|mpd)/i.test(path);

const isPlainHttp = (scheme: string, path: string, request: QuickRequest): boolean =>
  scheme.startsWith('http') && (request.isPlainHttp === true || !isStream(path));

type Preset = readonly [type: string, behavior: readonly string[], thresholds: readonly string[]];

interface PresetInit {
  readonly address: string;
  readonly path: string;
  readonly quotedPath: string;
  readonly isArrival: boolean;
  readonly iterations: number | undefined;
  readonly request: QuickRequest;
}

function presetFor(scheme: string, { address, path, quotedPath, isArrival, iterations, request }: PresetInit): Preset {
  const { thinkMs } = request;
  if (scheme.startsWith('wh')) {
    const name = scheme.slice(0, 4);
    // `webrtc_frozen` would fail an audio-only stream for lack of samples.
    const quality = name === 'whip' ? ['webrtc_dropped: rate<1%'] : ['webrtc_unrepaired: rate<1%', 'webrtc_bitrate: p(5)>0'];
    return ['webrtc', [`${name}:`, `  url: ${quote(address)}`], ['webrtc_join_failed: rate<1%', 'webrtc_join: p(95)<5000', ...quality]];
  }
  if (scheme.startsWith('http') && !isPlainHttp(scheme, path, request)) {
    const repeat = isArrival ? [] : ['repeat: true              # an on-demand stream may be shorter than the run'];
    return [
      'hls',
      [`url: ${quote(address)}`, ...repeat],
      ['hls_req_failed: rate<1%', 'hls_first_frame: p(95)<5000', 'hls_stalled: rate<1%'],
    ];
  }
  if (scheme.startsWith('http')) {
    const think = `think: ${thinkMs === undefined ? formatDuration(THINK_MS) : `${thinkMs}ms`}`;
    const pace = isArrival ? 'repeat: 1' : `${think.padEnd(25)} # between the requests of one virtual user`;
    return [
      'http',
      [
        'baseUrl: ${targets.service}',
        pace,
        ...(iterations === undefined ? [] : [`iterations: ${iterations}`]),
        'requests:',
        `  - url: ${quotedPath}`,
      ],
      ['http_req_failed: rate<1%', 'http_req_duration: p(95)<2000', ...(iterations === undefined ? [] : ['iterations_left: value==0'])],
    ];
  }
  if (scheme.startsWith('ws')) {
    // A Socket.IO server rejects clients that do not use its protocol.
    const protocol = /\/socket\.io(\/|\?|$)|[?&]EIO=\d/.test(path) ? ['protocol: socket.io'] : [];
    return ['websocket', [`url: ${quote(address)}`, ...protocol], ['ws_connect_failed: rate<1%', 'ws_connecting: p(95)<2000']];
  }
  const behavior = ['server: ${targets.service}', `call: ${quote(address)}`, 'do: [{ talk: 10s }]', `repeat: ${!isArrival}`];
  const type = scheme === 'h323' ? scheme : 'sip';
  return [type, behavior, [`${type}_call_failed: rate<1%`, `${type}_call_setup: p(95)<5000`, `${type}_mos: p(5)>3.5`]];
}
