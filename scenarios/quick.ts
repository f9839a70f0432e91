// A whole scenario from a single address, for a first result in one line: the endpoint type follows the scheme. It is
// ordinary text, kept in the run folder, and what a person goes on with.

import { formatDuration } from '../node/base/duration.ts';
import { plainName } from '../node/base/plain-name.ts';

/** Addresses that a run can begin with in place of a file. */
export const isAddress = (text: string): boolean => /^(https?|wss?|sips?|h323|wh[ie]ps?):/i.test(text);

export const QUICK_USERS = 10;
export const QUICK_MS = 30_000;
/** Of the load, up to ten seconds: nobody's users all come in one moment. */
const RAMP_SHARE = 0.2;
const RAMP_MS_MAX = 10_000;

/** Stages of a load that grows, and then stays for the rest of the time. */
export function quickStages(lengthMs: number): { readonly ramp: string; readonly hold: string } {
  const rampMs = Math.min(RAMP_MS_MAX, Math.round(lengthMs * RAMP_SHARE));
  return { ramp: formatDuration(rampMs), hold: formatDuration(lengthMs - rampMs) };
}

export interface QuickInit {
  readonly endpoints?: number | undefined;
  readonly rate?: number | undefined;
  readonly for?: number | undefined;
}

const escaped = (text: string): string => text.replaceAll("'", "''").replaceAll('${', () => '$${');
const quoted = (text: string): string => `'${escaped(text)}'`;

/** A scenario's parts, in lines without their indentation: what is written around them is the caller's. */
export interface QuickParts {
  readonly name: string;
  /** As YAML has it. */
  readonly target: string;
  readonly type: string;
  readonly load: string;
  readonly stay: string | null;
  readonly behavior: readonly string[];
  readonly thresholds: readonly string[];
}

export function quickParts(written: string, init: QuickInit): QuickParts {
  const scheme = written.slice(0, written.indexOf(':')).toLowerCase();
  // A stream has one publisher.
  const { endpoints = scheme.startsWith('whip') ? 1 : QUICK_USERS, rate, for: lengthMs = QUICK_MS } = init;
  const address = written.replace(/^wh[ie]ps?/i, scheme.endsWith('s') ? 'https' : 'http');
  const { host, origin, path } = partsOf(address);
  const { ramp, hold } = quickStages(lengthMs);
  const [type, behavior, thresholds] = kinds(scheme, { address, path, isArrival: rate !== undefined });
  return {
    name: plainName(host) || 'target',
    target: quoted(origin),
    type,
    load: `{ ${rate === undefined ? `endpoints: ${endpoints}` : `rate: ${rate}`}, shape: [{ ramp: 100%, over: ${ramp} }, { hold: ${hold} }] }`,
    stay: rate === undefined ? null : '5s',
    behavior,
    thresholds,
  };
}

export function quickScenario(address: string, init: QuickInit): string {
  const { name, target, type, load, stay, behavior, thresholds } = quickParts(address, init);
  return `name: ${name}
targets:
  service: ${target}
groups:
  people:
    type: ${type}
    load: ${load}${stay === null ? '' : `\n    stay: ${stay}                # at most: who is done leaves before`}
    behavior:
${behavior.map((line) => `      ${line}`).join('\n')}
thresholds:
${thresholds.map((line) => `  ${line}`).join('\n')}
`;
}

/** For a run, whose scenario is shown and stored: a password in the address becomes a variable, as if given with -e. */
export function quickRun(address: string, init: QuickInit): { readonly text: string; readonly variables: Record<string, string> } {
  const text = quickScenario(address, init);
  const [, password] = /^[a-z]+:(?:\/\/)?[^:/?#]*:([^/?#]+)@/i.exec(address) ?? [];
  if (password === undefined) return { text, variables: {} };
  const without = text.replaceAll(`:${escaped(password)}@`, () => ':${vars.password}@');
  return {
    text: `${without}variables:\n  password: { required: true }   # -e password=..., as it stands in a URL\n`,
    variables: { password },
  };
}

interface Parts {
  readonly host: string;
  readonly origin: string;
  readonly path: string;
}

function partsOf(address: string): Parts {
  const [, scheme = '', rest = ''] = /^([a-z\d]+):(?:\/\/)?(.*)$/i.exec(address) ?? [];
  const authority = /^(?:[^/?#]*:[^/?#]*@)?[^/?#;]*/.exec(rest)?.[0] ?? '';
  const host = authority.slice(authority.lastIndexOf('@') + 1);
  const isCall = /^(sip|h323)/i.test(scheme);
  return { host, origin: isCall ? `${scheme}:${host}` : `${scheme}://${authority}`, path: rest.slice(authority.length) || '/' };
}

/** DASH too: its viewers say that they cannot play it, where a test of the manifest as a page would pass. */
const isStream = (path: string): boolean => /\.(m3u8?|mpd)([?#;]|$)|\bformat=(m3u8|mpd)/i.test(path);

type Kind = readonly [type: string, behavior: readonly string[], thresholds: readonly string[]];

function kinds(scheme: string, { address, path, isArrival }: { address: string; path: string; isArrival: boolean }): Kind {
  if (scheme.startsWith('wh')) {
    const name = scheme.slice(0, 4);
    // A stream that stands still loses no packets; and `webrtc_frozen` would fail one of sound alone, for want of samples.
    const quality = name === 'whip' ? ['webrtc_dropped: rate<1%'] : ['webrtc_unrepaired: rate<1%', 'webrtc_bitrate: p(5)>0'];
    return ['webrtc', [`${name}:`, `  url: ${quoted(address)}`], ['webrtc_join_failed: rate<1%', 'webrtc_join: p(95)<5000', ...quality]];
  }
  if (scheme.startsWith('http') && isStream(path)) {
    const repeat = isArrival ? [] : ['repeat: true              # a recording may be shorter than the run'];
    return [
      'hls',
      [`url: ${quoted(address)}`, ...repeat],
      ['hls_req_failed: rate<1%', 'hls_first_frame: p(95)<5000', 'hls_stalled: rate<1%'],
    ];
  }
  if (scheme.startsWith('http')) {
    const pace = isArrival ? 'repeat: 1' : 'think: 1s                 # between the requests of one person';
    return [
      'http',
      ['baseUrl: ${targets.service}', pace, 'requests:', `  - url: ${quoted(path)}`],
      ['http_req_failed: rate<1%', 'http_req_duration: p(95)<2000'],
    ];
  }
  if (scheme.startsWith('ws')) {
    // It lets nobody in who does not speak it.
    const protocol = /\/socket\.io(\/|\?|$)|[?&]EIO=\d/.test(path) ? ['protocol: socket.io'] : [];
    return ['websocket', [`url: ${quoted(address)}`, ...protocol], ['ws_connect_failed: rate<1%', 'ws_connecting: p(95)<2000']];
  }
  const behavior = ['server: ${targets.service}', `call: ${quoted(address)}`, 'do: [{ talk: 10s }]', `repeat: ${!isArrival}`];
  const type = scheme === 'h323' ? scheme : 'sip';
  return [type, behavior, [`${type}_call_failed: rate<1%`, `${type}_call_setup: p(95)<5000`, `${type}_mos: p(5)>3.5`]];
}
