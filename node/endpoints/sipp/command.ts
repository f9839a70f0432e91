// Builds the SIPp command line from the options. It also lists the flags that are rejected in `args`: those the
// supervisor relies on, those that duplicate a behavior key, and those that would send load to an unauthorized address.

import { isSecretName } from '../../base/secrets.ts';
import { compileTemplate, type Template, type TemplateValues } from '../../plan/template.ts';
import type { SippOptions } from './options.ts';

/** The values that are written into the scenario instead of the command line (secret-keywords.ts). */
export interface SippSecrets {
  readonly password: string | undefined;
  readonly keys: Readonly<Record<string, string>>;
}

/** The endpoint-specific part of a process. Endpoints with equal destinations can share a process. */
export interface SippDestination {
  /** host:port */
  readonly server: string;
  readonly args: readonly string[];
  readonly secrets: SippSecrets;
}

/** The process-specific part of the command line. */
export interface SippLaunch {
  readonly destination: SippDestination;
  /** The XML file, or null for a built-in scenario. */
  readonly scenarioPath: string | null;
  /** Injection files with this process's partition of the rows, replacing the user's files. */
  readonly inject: readonly string[];
  readonly localPort: number;
  /** Where SIPp writes its errors, which quote whole messages. */
  readonly errorsPath: string;
  readonly controlPort: number;
  /** Number of concurrent calls. */
  readonly slots: number;
}

export const CONTROL_HOST = '127.0.0.1';
/** With SIPp's default buffers, messages are lost above about 3,000 calls/s. This size is what net.core.rmem_max usually allows. */
const BUFFER_BYTES = 4_000_000;
/** Size at which SIPp rotates the error file. */
export const ERRORS_BYTES_MAX = 1_000_000;
export const STATISTICS_FILE = 'statistics.csv';

const RESERVED_FLAGS: Readonly<Record<string, readonly string[]>> = {
  'a behavior key sets it': toFlags(
    'sn sf inf t s au ap key i mi mp rtp_echo r rp l m users d recv_timeout send_timeout timeout rate_increase rate_max rate_interval rate_scale',
  ),
  'the supervisor needs it': toFlags(
    'p cp ci bg nostdin sleep buff_size trace_stat stf fd stat_delimiter trace_rtt rtt_freq trace_err error_file error_overwrite max_log_size ringbuffer_size ringbuffer_files sd v h',
  ),
  'load may only go to the server': toFlags('rsa 3pcc master slave slave_cfg'),
};

function toFlags(text: string): string[] {
  return text.split(' ').map((name) => `-${name}`);
}

/** Returns the reason an argument is not allowed, or undefined if it is. */
export const reservedFlagReason = (argument: string): string | undefined =>
  Object.keys(RESERVED_FLAGS).find((reason) => RESERVED_FLAGS[reason]?.includes(argument.replace(/^--/, '-')));

/** Normalizes HOST or HOST:PORT to host:port, with SIP's default port. Returns null for anything else. */
export function parseSippServer(text: string): string | null {
  const match = /^(\[[0-9a-f:.]+\]|[a-z0-9._-]+)(?::(\d{1,5}))?$/i.exec(text);
  const port = Number(match?.[2] ?? 5060);
  return match === null || port < 1 || port > 65_535 ? null : `${match[1]}:${port}`;
}

/**
 * Compiles the templates once per group. The result renders an endpoint's destination, or returns the source of a
 * template that has an unknown variable or yields an invalid address.
 */
export function compileDestination({ server, user, auth, keys }: SippOptions): (values: TemplateValues) => SippDestination | string {
  const address = compileTemplate(server);
  const templates: (readonly [flags: readonly string[], text: Template])[] = [
    ...(user === undefined ? [] : [[['-s'], compileTemplate(user)] as const]),
    ...(auth === undefined ? [] : [[['-au'], compileTemplate(auth.user)] as const, [['-ap'], compileTemplate(auth.password)] as const]),
    ...Object.entries(keys).map(([name, text]) => [['-key', name], compileTemplate(text)] as const),
  ];
  return (values) => {
    const hostPort = parseSippServer(address.render(values) ?? '');
    if (hostPort === null) return address.source;
    const args: string[] = [];
    const secretKeys: Record<string, string> = {};
    let password: string | undefined;
    for (const [flags, template] of templates) {
      const text = template.render(values);
      if (text === undefined) return template.source;
      const [flag, key] = flags;
      if (flag === '-ap') password = text;
      else if (key !== undefined && isSecretName(key)) secretKeys[key] = text;
      else args.push(...flags, text);
    }
    return { server: hostPort, args, secrets: { password, keys: secretKeys } };
  };
}

/** Returns the call rate for a number of slots. The limits are passed as flags at startup, and through the control port afterwards. */
export const callRateOf = ({ calls }: SippOptions, slots: number): number | null =>
  calls.rate === undefined ? null : Math.round(calls.rate * slots * 1e6) / 1e6;

export function controlCommands(options: SippOptions, slots: number): string[] {
  const rate = callRateOf(options, slots);
  return rate === null ? [`cset users ${slots}`] : [`cset limit ${slots}`, `cset rate ${rate}`];
}

const optionalFlag = (flag: string, value: string | number | undefined): string[] => (value === undefined ? [] : [flag, String(value)]);

/**
 * Builds the full command. The server comes last, so that a stray address in `args` cannot replace it. Paths are
 * absolute, because SIPp runs in a separate folder.
 */
export function buildSippCommand(
  options: SippOptions,
  { destination, scenarioPath, inject, errorsPath, localPort, controlPort, slots }: SippLaunch,
): string[] {
  const { scenario, transport, calls, timeouts, localIp, mediaPort, rtpEcho } = options;
  const rate = callRateOf(options, slots);
  return [
    'sipp',
    ...(scenarioPath === null ? ['-sn', scenario] : ['-sf', scenarioPath]),
    ...inject.flatMap((path) => ['-inf', path]),
    ...['-t', transport, '-p', String(localPort)],
    ...optionalFlag('-i', localIp),
    ...optionalFlag('-mi', localIp),
    ...optionalFlag('-mp', mediaPort),
    ...(rtpEcho ? ['-rtp_echo'] : []),
    ...destination.args,
    ...(rate === null ? ['-users', String(slots)] : ['-r', String(rate), '-l', String(slots)]),
    ...optionalFlag('-d', calls.length),
    ...optionalFlag('-recv_timeout', timeouts.receive),
    ...optionalFlag('-send_timeout', timeouts.send),
    ...['-nostdin', '-buff_size', String(BUFFER_BYTES), '-cp', String(controlPort), '-ci', CONTROL_HOST],
    ...['-trace_stat', '-stf', STATISTICS_FILE, '-fd', '1', '-trace_rtt', '-rtt_freq', '1'],
    ...['-trace_err', '-error_file', errorsPath, '-max_log_size', String(ERRORS_BYTES_MAX)],
    ...options.args,
    destination.server,
  ];
}
