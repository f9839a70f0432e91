// Splits the words of a curl command into its options, following curl's manual. An option is either supported, or
// ignored because it changes neither the request nor its destination. Any other option is refused by name.

import { fail, ok, type Problem, type Result } from '../../base/errors.ts';

/** A supported option under its long name. A URL is the option `url`. */
export interface CurlArgument {
  readonly name: CurlOptionName;
  /** Absent for a switch. */
  readonly value?: string;
}

/** Each option has its short name, or '' if it has none. */
const VALUE_OPTIONS = {
  url: '',
  'url-query': '',
  request: 'X',
  header: 'H',
  'user-agent': 'A',
  referer: 'e',
  range: 'r',
  cookie: 'b',
  data: 'd',
  'data-ascii': '',
  'data-binary': '',
  'data-raw': '',
  'data-urlencode': '',
  json: '',
  form: 'F',
  'form-string': '',
  'upload-file': 'T',
  user: 'u',
  'oauth2-bearer': '',
  proxy: 'x',
  'proxy-user': 'U',
  cacert: '',
  cert: 'E',
  key: '',
  pass: '',
  'tls-max': '',
  'max-time': 'm',
  'max-redirs': '',
  retry: '',
  noproxy: '',
  'limit-rate': '',
  capath: '',
  crlfile: '',
  pinnedpubkey: '',
  ciphers: '',
  'tls13-ciphers': '',
  curves: '',
  interface: '',
  'local-port': '',
} as const;

const SWITCHES = {
  get: 'G',
  head: 'I',
  insecure: 'k',
  location: 'L',
  globoff: 'g',
  digest: '',
  compressed: '',
  next: ':',
  'http1.1': '',
  ipv4: '4',
  ipv6: '6',
  http2: '',
  'http2-prior-knowledge': '',
  'tlsv1.2': '',
  'tlsv1.3': '',
} as const;

export type CurlOptionName = keyof typeof VALUE_OPTIONS | keyof typeof SWITCHES;

const wordSet = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));

const IGNORED_VALUE_OPTIONS = wordSet(`c D o w Y y cert-type connect-timeout cookie-jar create-file-mode dump-header etag-save
  expect100-timeout happy-eyeballs-timeout-ms keepalive-cnt keepalive-time key-type libcurl max-filesize output output-dir
  parallel-max proto proto-redir retry-delay retry-max-time speed-limit speed-time stderr trace trace-ascii trace-config write-out`);

const IGNORED_SWITCHES = wordSet(`# 1 f i J j N O q R S s v Z basic ca-native clobber create-dirs disable fail fail-early
  fail-with-body include junk-session-cookies location-trusted no-alpn no-buffer no-clobber no-keepalive no-progress-meter
  no-styled-output parallel parallel-immediate progress-bar proxytunnel p raw remote-header-name remote-name remote-name-all
  remote-time remove-on-error retry-all-errors retry-connrefused show-error show-headers silent ssl-no-revoke ssl-revoke-best-effort
  styled-output tcp-fastopen tcp-nodelay tlsv1 tlsv1.0 tlsv1.1 trace-ids trace-time verbose`);

const LONG_NAMES: ReadonlyMap<string, CurlOptionName> = new Map(
  Object.entries({ ...VALUE_OPTIONS, ...SWITCHES }).flatMap(([long, short]) =>
    [long, short].filter((name) => name !== '').map((name) => [name, long as CurlOptionName] as const),
  ),
);

const ADDRESS_HINT = "put the server's address into the URL, and its name into -H 'Host: NAME'";
const HINTS: Readonly<Record<string, string>> = {
  '--resolve': ADDRESS_HINT,
  '--connect-to': ADDRESS_HINT,
  '--config': 'write the options of the file on the command line',
  '-K': 'write the options of the file on the command line',
  '-n': 'in a curl command, -n means --netrc; give the login with --user, or the number of requests with --iterations',
};

export const curlProblem = (message: string, hint: string): Problem => ({ code: 'QUILT_REQUEST_FLAG', message, hint });

export const unsupportedOption = (flag: string, hint = HINTS[flag] ?? 'remove it, if the request does not need it'): Problem =>
  curlProblem(`the curl option ${flag} is not supported`, hint);

export interface CurlOption {
  /** Empty for an ignored option. Combined short options, as in -kLXPOST, give several. */
  readonly curlArguments: readonly CurlArgument[];
  /** Is 2 if the next word is a value. */
  readonly wordCount: 1 | 2;
}

/** Reads the option in `word`, which begins with a hyphen. */
export function readCurlOption(word: string, nextWord: string | undefined): Result<CurlOption> {
  const [, long, joinedValue] = /^--([^=]{2,})(?:=(.*))?$/s.exec(word) ?? [];
  const names = long === undefined ? word.slice(1).split('') : [long];
  const curlArguments: CurlArgument[] = long === 'location-trusted' ? [{ name: 'location' }] : [];
  for (const [index, written] of names.entries()) {
    const flag = long === undefined ? `-${written}` : `--${written}`;
    const name = LONG_NAMES.get(written);
    const takesValue = name === undefined ? IGNORED_VALUE_OPTIONS.has(written) : name in VALUE_OPTIONS;
    if (!takesValue) {
      if (name !== undefined) curlArguments.push({ name });
      else if (!IGNORED_SWITCHES.has(written)) return fail(unsupportedOption(flag));
      continue;
    }
    const valueInWord = long === undefined ? word.slice(index + 2) || undefined : joinedValue;
    const value = valueInWord ?? nextWord;
    if (value === undefined) return fail(curlProblem(`the curl option ${flag} has no value`, 'check that the whole command was copied'));
    if (name !== undefined) curlArguments.push({ name, value });
    return ok({ curlArguments, wordCount: valueInWord === undefined ? 2 : 1 });
  }
  return ok({ curlArguments, wordCount: 1 });
}

export const isOption = (word: string): boolean => /^-./s.test(word) && word !== '--';

/** `words` holds the words after `curl`. Returns the arguments of each command that `--next` separates. */
export function splitCurlCommand(words: readonly string[]): Result<CurlArgument[][]> {
  const commands: CurlArgument[][] = [[]];
  for (let at = 0; at < words.length; at++) {
    const word = words[at] as string;
    if (word === '--') continue;
    const option = isOption(word)
      ? readCurlOption(word, words[at + 1])
      : ok<CurlOption>({ curlArguments: [{ name: 'url', value: word }], wordCount: 1 });
    if (!option.ok) return option;
    for (const argument of option.value.curlArguments) {
      if (argument.name === 'next') commands.push([]);
      else commands.at(-1)?.push(argument);
    }
    at += option.value.wordCount - 1;
  }
  return ok(commands);
}

/** As in curl, a URL without a scheme is an HTTP URL. */
export const withScheme = (url: string): string => (/^[a-z][a-z\d+.-]*:\/\//i.test(url) ? url : `http://${url}`);

export const isCurlWord = (word: string): boolean => /^curl(\.exe)?$/.test(word);

/** Returns the index of curl in a command, where it may follow sudo, time or variable assignments. */
export function curlAt(words: readonly string[]): number | null {
  const at = words.findIndex((word) => /(^|[/\\])curl(\.exe)?$/.test(word));
  return at < 0 || at > 4 ? null : at;
}
