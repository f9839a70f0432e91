// Checks the request flags against the kind of URL, and reads their headers and body as curl does. No problem quotes a
// header, because a malformed one may hold a credential anywhere.

import { readFileOrPipe } from '../../adapters/whole-file.ts';
import { decodeText } from '../../base/decode-text.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { headerNameSchema } from '../../plan/option-schemas.ts';
import { BUNDLE_BYTES_MAX } from '../../runtime/scenario-bundle.ts';
import { quickParts } from '../../scenario/quick.ts';
import type { QuickRequest } from '../../scenario/quick-request.ts';
import { type BodyArgument, givenRequestFlags, type RequestFlags } from '../options/request-flags.ts';

/** Servers refuse far smaller request heads. */
const HEADER_FILE_BYTES_MAX = 1024 * 1024;
const DEFAULT_CONTENT_TYPE = 'application/x-www-form-urlencoded';
/** The client adds these headers itself, and a scenario cannot remove them. */
const AUTOMATIC_HEADERS = ['host', 'user-agent', 'connection', 'content-length', 'content-type'];

const SCENARIO_KEYS: Readonly<Record<string, string>> = {
  '--header': 'headers',
  '--method': "a request's method",
  '--data-raw': "a request's text",
  '--data-binary': "a request's file",
  '--timeout': 'timeout',
  '--think': 'think',
  '--insecure': 'insecureTls: true',
  '--reuse-connections': 'connections: shared',
};

const CONNECTION_FLAGS = ['--header', '--timeout', '--insecure'];
const URL_KINDS: Readonly<Record<string, { readonly label: string; readonly flags: readonly string[] }>> = {
  http: { label: 'an HTTP URL', flags: Object.keys(SCENARIO_KEYS) },
  websocket: { label: 'a WebSocket URL', flags: CONNECTION_FLAGS },
  hls: { label: 'an HLS URL', flags: CONNECTION_FLAGS },
  webrtc: { label: 'a WHIP or WHEP URL', flags: CONNECTION_FLAGS },
};
const CALL_KIND = { label: 'a SIP or H.323 address', flags: [] as readonly string[] };

const problem = (message: string, hint: string): Problem => ({ code: 'QUILT_REQUEST_FLAG', message, hint });
const givenNames = (flags: RequestFlags): string[] => [...new Set(givenRequestFlags(flags).map(([name]) => name))];

/** Refuses the request flags of a command that has no URL. */
export const requestFlagsWithoutUrl = (flags: RequestFlags): Problem[] =>
  givenNames(flags).map((name) =>
    problem(`${name} applies only to a URL`, `in a scenario file, set ${SCENARIO_KEYS[name]} in the group's behavior`),
  );

/** Returns the part of the request that needs no file. */
export const requestOptionsOf = (flags: RequestFlags): QuickRequest => ({
  method: flags.method ?? (flags.body?.length ? 'POST' : undefined),
  timeoutMs: flags.timeout,
  thinkMs: flags.think,
  insecureTls: flags.insecure,
  sharesConnections: flags.reuseConnections,
});

function unsupportedFlags(address: string, flags: RequestFlags): Problem[] {
  const kind = URL_KINDS[quickParts(address, { request: requestOptionsOf(flags) }).type] ?? CALL_KIND;
  const accepted = kind.flags.length === 0 ? 'no request options' : `only ${kind.flags.join(', ')}`;
  const hint = `it takes ${accepted}; for other settings, create a scenario with quilt-swarm new URL`;
  const unsupported = givenNames(flags).filter((name) => !kind.flags.includes(name));
  return unsupported.map((name) => problem(`${name} does not apply to ${kind.label}`, hint));
}

/** Reads the file of an argument `@FILE`, or standard input for `@-`. */
async function readArgumentFile(flag: string, argument: string, bytesMax: number): Promise<Result<Uint8Array>> {
  const bytes = await readFileOrPipe(argument === '@-' ? '/dev/stdin' : argument.slice(1), bytesMax);
  if (bytes.ok) return bytes;
  const hint = 'the text after @ names a file, relative to the current folder';
  return fail(...bytes.problems.map(({ code, message }) => ({ code, message: `${flag}: ${message}`, hint })));
}

/** Is null for `Name:`, which asks not to send the header. `Name;` sends an empty one. */
type Header = readonly [name: string, value: string] | null;

function parseHeader(line: string, place: string): Result<Header> {
  const invalid = (reason: string) => fail(problem(`${place} ${reason}`, "write it in quotes, as in -H 'Accept: application/json'"));
  const [, writtenName, writtenValue] = /^([^:]*)(?::(.*)|;)$/s.exec(line) ?? [];
  if (writtenName === undefined) return invalid('has no colon after its name');
  if (!headerNameSchema.safeParse(writtenName).success) return invalid('has no valid header name before its colon');
  const name = writtenName.toLowerCase();
  if (writtenValue === undefined) return ok([name, '']);
  if (/(?!\t)\p{Cc}/u.test(writtenValue)) return invalid('contains a line break or another control character');
  const value = writtenValue.replace(/^[ \t]+|[ \t]+$/g, '');
  if (value !== '') return ok([name, value]);
  if (!AUTOMATIC_HEADERS.includes(name)) return ok(null);
  return fail(problem(`${place} would remove ${name}, which is not supported`, 'give the header a value'));
}

async function readHeaders(argument: string, index: number): Promise<Result<Header>[]> {
  if (!argument.startsWith('@')) return [parseHeader(argument, `--header number ${index + 1}`)];
  const bytes = await readArgumentFile('--header', argument, HEADER_FILE_BYTES_MAX);
  const decoded = bytes.ok ? decodeText(bytes.value) : bytes;
  if (!decoded.ok) return [decoded];
  const lines = decoded.value.text.split(/\r?\n/);
  return lines.flatMap((line, lineIndex) => (line.trim() === '' ? [] : parseHeader(line, `line ${lineIndex + 1} of --header ${argument}`)));
}

/** A scenario has one value for each name, so repeated headers become a list (RFC 9110, 5.3; RFC 6265, 5.4). */
function combineHeaders(headers: readonly Header[]): Map<string, string> {
  const combined = new Map<string, string>();
  for (const [name, value] of headers.filter((header) => header !== null)) {
    const separator = name === 'cookie' ? '; ' : ', ';
    combined.set(name, combined.has(name) ? `${combined.get(name)}${separator}${value}` : value);
  }
  return combined;
}

const readBodyPart = async ({ flag, value }: BodyArgument): Promise<Result<string | Uint8Array>> =>
  flag === '--data-binary' && value.startsWith('@') ? readArgumentFile(flag, value, BUNDLE_BYTES_MAX) : ok(value);

/** Several parts are the fields of a form. */
function joinBody(parts: readonly (string | Uint8Array)[]): QuickRequest['body'] {
  if (parts.length <= 1) return parts[0];
  if (parts.every((part) => typeof part === 'string')) return parts.join('&');
  const separated = parts.flatMap((part) => [Buffer.from('&'), Buffer.from(part)]).slice(1);
  return Buffer.concat(separated);
}

const valuesOf = <Value>(results: readonly Result<Value>[]): Value[] => results.flatMap((result) => (result.ok ? [result.value] : []));

/** Fails with QUILT_REQUEST_FLAG, or with the problem of a file that cannot be read. */
export async function readRequest(address: string, flags: RequestFlags): Promise<Result<QuickRequest>> {
  const unsupported = unsupportedFlags(address, flags);
  if (unsupported.length > 0) return fail(...unsupported);
  const headerResults = (await Promise.all((flags.header ?? []).map(readHeaders))).flat();
  const bodyResults = await Promise.all((flags.body ?? []).map(readBodyPart));
  const problems = [...headerResults, ...bodyResults].flatMap((result) => (result.ok ? [] : result.problems));
  if (problems.length > 0) return fail(...problems);
  const headers = combineHeaders(valuesOf(headerResults));
  const body = joinBody(valuesOf(bodyResults));
  if (body !== undefined && !headers.has('content-type')) headers.set('content-type', DEFAULT_CONTENT_TYPE);
  return ok({ ...requestOptionsOf(flags), headers, body });
}
