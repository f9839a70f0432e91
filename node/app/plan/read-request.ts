// Reads the request of a URL run: checks the flags against the kind of URL, passes them to the reader of curl's
// arguments, and loads the files that they name.

import { basename } from 'node:path';
import { err } from '../../adapters/terminal.ts';
import { readFileOrPipe } from '../../adapters/whole-file.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { BUNDLE_BYTES_MAX } from '../../runtime/scenario-bundle.ts';
import { type CurlCommand, expectedStatusesOf, readCurl, TLS_FILE_KEYS } from '../../scenario/import/curl-command.ts';
import { type CurlArgument, curlProblem } from '../../scenario/import/curl-options.ts';
import { type QuickInit, quickParts } from '../../scenario/quick.ts';
import { FILE_STEM, type QuickRequest } from '../../scenario/quick-request.ts';
import { givenRequestFlags, type RequestFlags } from '../options/request-flags.ts';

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
/** Other names for those, and what a browser adds to a copied command. */
const CURL_CONNECTION_FLAGS = ['--cookie', '--referer', '--oauth2-bearer', '--user-agent', '--max-time', '--globoff', '--compressed'];
const URL_KINDS: Readonly<Record<string, string>> = { websocket: 'a WebSocket URL', hls: 'an HLS URL', webrtc: 'a WHIP or WHEP URL' };
/** A browser's copy of a WebSocket handshake has these headers, which the client generates. */
const HANDSHAKE_HEADER = /^(accept|connection|upgrade|sec-websocket-(key|version|extensions))$/i;
const IMPORT_HINT = 'to test several requests as a journey, paste the command into quilt-swarm new --from -';

const givenNames = (flags: RequestFlags): string[] =>
  [...new Set(givenRequestFlags(flags).map(([name]) => name))].filter((name) => name.startsWith('-'));

/** Refuses the request flags of a command that has no URL. */
export const requestFlagsWithoutUrl = (flags: RequestFlags): Problem[] =>
  givenNames(flags).map((name) =>
    curlProblem(
      `${name} applies only to a URL`,
      `in a scenario file, set ${SCENARIO_KEYS[name] ?? 'its equivalent'} in the group's behavior`,
    ),
  );

/** Returns the part of the request that needs no file. */
export const requestOptionsOf = (flags: RequestFlags): QuickRequest => ({
  isPlainHttp: flags.isCurlCommand,
  hasHttpFlag: givenNames(flags).some((name) => !CONNECTION_FLAGS.includes(name) && !CURL_CONNECTION_FLAGS.includes(name)),
  timeoutMs: flags.timeout,
  thinkMs: flags.think,
  sharesConnections: flags.reuseConnections,
});

/** Refuses the flags for the load that contradict each other or the kind of URL. */
export function urlLoadProblems(address: string, flags: RequestFlags, { rate, iterations, for: lengthMs }: QuickInit): Problem[] {
  const problems: Problem[] = [];
  if (flags.think !== undefined && rate !== undefined) {
    const hint = 'remove --think, or use --users in place of --rate';
    problems.push(curlProblem('--think does not apply with --rate, because each arrival sends one request', hint));
  }
  if (iterations === undefined) return problems;
  if (quickParts(address, { request: requestOptionsOf(flags) }).type !== 'http')
    problems.push(curlProblem('--iterations applies only to the URL of an HTTP request', 'set the duration with --for'));
  else if (rate !== undefined && lengthMs !== undefined)
    problems.push(curlProblem('--iterations and --rate already set the duration', 'remove --for or --iterations'));
  return problems;
}

function inapplicableFlags(type: string, flags: RequestFlags): Problem[] {
  if (type === 'http') return [];
  const label = URL_KINDS[type];
  const accepted = label === undefined ? [] : [...CONNECTION_FLAGS, ...CURL_CONNECTION_FLAGS];
  const acceptedText = label === undefined ? 'no request options' : `only ${CONNECTION_FLAGS.join(', ')}`;
  const hint = `it takes ${acceptedText}; for other settings, create a scenario with quilt-swarm new URL`;
  const names = givenNames(flags).filter((name) => !accepted.includes(name));
  return names.map((name) => curlProblem(`${name} does not apply to ${label ?? 'a SIP or H.323 address'}`, hint));
}

const curlArgumentsOf = (address: string, { header = [], method, insecure, curlArguments = [] }: RequestFlags): CurlArgument[] => [
  { name: 'url', value: address },
  ...header.map((value) => ({ name: 'header', value }) as const),
  ...(method === undefined ? [] : [{ name: 'request', value: method } as const]),
  ...(insecure ? [{ name: 'insecure' } as const] : []),
  ...curlArguments,
];

/** Refuses what makes sense for curl or for an import, but not for one request under load. */
function singleRequestProblems({ urls, hasUrlPattern }: CurlCommand, { curlArguments = [], isCurlCommand }: RequestFlags): Problem[] {
  const problems: Problem[] = [];
  if (urls.length > 1 || curlArguments.some(({ name }) => name === 'next'))
    problems.push(curlProblem('the command has more than one URL', `put quotes around a value that contains spaces; ${IMPORT_HINT}`));
  if (hasUrlPattern && isCurlCommand)
    problems.push(curlProblem('curl would expand the {...} or [...] in the URL', 'add --globoff to send the URL as it is written'));
  // Node replaces the bytes of an argument that are not UTF-8.
  if (isCurlCommand && curlArguments.some(({ value }) => value?.includes('\ufffd')))
    problems.push(curlProblem('an argument contains bytes that are not UTF-8', 'save the body in a file, and write --data-binary @FILE'));
  return problems;
}

/** Reads each file once, because it may be a pipe. The path `-` is standard input. */
async function readFiles(flagsByPath: ReadonlyMap<string, string>): Promise<Result<Map<string, Uint8Array>>> {
  const contents = new Map<string, Uint8Array>();
  const problems: Problem[] = [];
  for (const [path, flag] of flagsByPath) {
    const bytes = await readFileOrPipe(path === '-' ? '/dev/stdin' : path, BUNDLE_BYTES_MAX);
    const hint = 'the option names a file, relative to the current folder';
    if (bytes.ok) contents.set(path, bytes.value);
    else problems.push(...bytes.problems.map(({ code, message }) => ({ code, message: `${flag}: ${message}`, hint })));
  }
  return problems.length > 0 ? fail(...problems) : ok(contents);
}

/** The files that the scenario itself refers to, each with its flag. */
function attachedFiles({ body, tls }: CurlCommand): (readonly [path: string, flag: string])[] {
  const parts = body !== null && 'parts' in body ? body.parts : [];
  return [
    ...(body !== null && 'path' in body ? [[body.path, '--upload-file'] as const] : []),
    ...parts.flatMap(({ path }) => (path === undefined ? [] : [[path, '--form'] as const])),
    ...TLS_FILE_KEYS.flatMap((key) => (tls[key] === undefined ? [] : [[tls[key], key === 'ca' ? '--cacert' : '--cert'] as const])),
  ];
}

/** Returns the keys of the body. `attach` adds a file to the scenario, and returns its path there. */
function bodyKeysOf({ body }: CurlCommand, read: (path: string) => Uint8Array, attach: (suffix: string, bytes: Uint8Array) => string) {
  if (body === null) return {};
  if ('text' in body) return body;
  if (!('parts' in body)) return { file: attach('body', 'bytes' in body ? body.bytes : read(body.path)) };
  const fields = body.parts.map(({ name, text, path, file, type }, index) => {
    if (path !== undefined) return { name, part: { file: attach(`part${index + 1}`, read(path)), name: file ?? basename(path), type } };
    return { name, part: type === undefined && file === undefined ? text : { text, name: file, type: type ?? 'text/plain' } };
  });
  const byName = [...Map.groupBy(fields, ({ name }) => name)];
  return { multipart: Object.fromEntries(byName.map(([name, repeated]) => [name, repeated.map(({ part }) => part)])) };
}

export interface UrlRequest extends QuickRequest {
  /** The URL that curl would request. */
  readonly address: string;
  /** The files to put beside the scenario, by their names. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

/** Fails with QUILT_REQUEST_FLAG, or with the problem of a file that cannot be read. The names of the files begin with `fileStem`. */
export async function readRequest(address: string, flags: RequestFlags, fileStem = FILE_STEM): Promise<Result<UrlRequest>> {
  const { isCurlCommand = false } = flags;
  const { type } = quickParts(address, { request: requestOptionsOf(flags) });
  const inapplicable = inapplicableFlags(type, flags);
  if (inapplicable.length > 0) return fail(...inapplicable);
  const files = new Map<string, Uint8Array>();
  if (type === 'sip' || type === 'h323') return ok({ address, files });
  // The reader cannot wait for a file, so a first pass finds those that it needs.
  const curlArguments = curlArgumentsOf(address, flags);
  const flagsByPath = new Map<string, string>();
  const noteFile = (path: string, flag: string): Uint8Array => {
    flagsByPath.set(path, flag);
    return new Uint8Array();
  };
  const draft = readCurl(curlArguments, { readFile: noteFile }, isCurlCommand);
  const contents = await readFiles(new Map([...flagsByPath, ...(draft.ok ? attachedFiles(draft.value) : [])]));
  const problems = [...(draft.ok ? singleRequestProblems(draft.value, flags) : draft.problems), ...(contents.ok ? [] : contents.problems)];
  if (problems.length > 0 || !contents.ok) return fail(...problems);
  const readFile = (path: string): Uint8Array => contents.value.get(path) ?? new Uint8Array();
  const read = readCurl(curlArguments, { readFile }, isCurlCommand);
  if (!read.ok) return read;
  const command = read.value;
  for (const note of command.notes) err(`note: ${sanitizeLine(note)}`);
  const attach = (suffix: string, bytes: Uint8Array): string => {
    files.set(`${fileStem}.${suffix}`, bytes);
    return `./${fileStem}.${suffix}`;
  };
  const tls: Record<string, string> = { ...command.tls };
  for (const key of TLS_FILE_KEYS) if (tls[key] !== undefined) tls[key] = attach(key, readFile(tls[key]));
  const { timeoutMs = flags.timeout, ...limits } = command.limits;
  const { method, login } = command;
  const isHandshake = isCurlCommand && type === 'websocket';
  const stopsAtRedirect = isCurlCommand && type === 'http' && !command.followsRedirects;
  return ok({
    ...requestOptionsOf(flags),
    address: command.urls[0] ?? address,
    files,
    timeoutMs,
    headers: new Map(command.headers.filter(([name]) => !(isHandshake && HANDSHAKE_HEADER.test(name)))),
    behaviorKeys: {
      ...command.options,
      ...limits,
      ...(Object.keys(tls).length > 0 && { tls }),
      ...(login && { auth: { [login.kind]: { user: login.user, password: login.password } } }),
      ...(stopsAtRedirect && { redirects: 0, expect: expectedStatusesOf(command) }),
    },
    requestKeys: { method, ...bodyKeysOf(command, readFile, attach) },
  });
}
