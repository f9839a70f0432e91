// Converts the arguments of one curl command to requests, following curl's manual: long and short options with their
// values, and several URLs that share the same options. Options that a scenario cannot express produce a note. Options
// that only affect terminal output (-s, -o, -w) are ignored.

import { fail, ok, type Result } from '../../base/errors.ts';
import type { RecordedBody, RecordedHeader, RecordedPart, RecordedRequest } from './recording.ts';

export interface CurlCommand {
  readonly requests: readonly RecordedRequest[];
  /** Behavior keys that configure connections. */
  readonly options: Readonly<Record<string, unknown>>;
  readonly followsRedirects: boolean;
  readonly notes: readonly string[];
}

const SHORT_OPTIONS: Readonly<Record<string, string>> = {
  A: 'user-agent',
  b: 'cookie',
  c: 'cookie-jar',
  d: 'data',
  E: 'cert',
  e: 'referer',
  F: 'form',
  G: 'get',
  H: 'header',
  I: 'head',
  k: 'insecure',
  L: 'location',
  m: 'max-time',
  r: 'range',
  T: 'upload-file',
  u: 'user',
  U: 'proxy-user',
  X: 'request',
  x: 'proxy',
};

const wordList = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));

/** Other options that take a value, which must not be mistaken for a URL. */
const IGNORED_VALUE_OPTIONS = wordList(`C D h K o P Q t w Y y z
  abstract-unix-socket alt-svc aws-sigv4 capath cert-type ciphers config connect-timeout connect-to continue-at create-file-mode
  crlfile curves delegation dns-interface dns-ipv4-addr dns-ipv6-addr dns-servers doh-url dump-header egd-file engine etag-compare
  etag-save expect100-timeout happy-eyeballs-timeout-ms haproxy-clientip hostpubmd5 hostpubsha256 hsts interface ip-tos
  keepalive-cnt keepalive-time key-type krb libcurl limit-rate local-port login-options max-filesize max-redirs netrc-file noproxy
  output output-dir parallel-max pinnedpubkey preproxy proto proto-default proto-redir proxy-cacert proxy-capath proxy-cert
  proxy-cert-type proxy-ciphers proxy-crlfile proxy-header proxy-key proxy-key-type proxy-pass proxy-pinnedpubkey
  proxy-service-name proxy-tls13-ciphers proxy-tlsauthtype proxy-tlspassword proxy-tlsuser proxy1.0 pubkey quote random-file
  rate request-target resolve retry-delay retry-max-time sasl-authzid service-name socks4 socks4a socks5 socks5-gssapi-service
  socks5-hostname speed-limit speed-time stderr time-cond tls-max tls13-ciphers tlsauthtype tlspassword tlsuser trace trace-ascii
  trace-config unix-socket variable write-out`);
/** Options that change the request or its destination, and have no equivalent in a scenario. */
const UNSUPPORTED =
  wordList(`C K z continue-at etag-compare limit-rate proxy-header abstract-unix-socket aws-sigv4 config connect-to preproxy proxy1.0 request-target resolve socks4 socks4a
  socks5 socks5-hostname time-cond unix-socket ntlm negotiate anyauth`);

/** The file name that replaces standard input. */
const STDIN_FILE = './body.txt';

/** The accumulated options of one command. */
class CurlOptions {
  readonly urls: string[] = [];
  readonly headers: RecordedHeader[] = [];
  readonly data: string[] = [];
  readonly parts: RecordedPart[] = [];
  readonly options: Record<string, unknown> = {};
  readonly requestOptions: Record<string, unknown> = {};
  readonly tls: Record<string, string> = {};
  readonly notes: string[] = [];
  readonly query: string[] = [];
  file: string | null = null;
  method: string | null = null;
  login: string | null = null;
  isDigest = false;
  isJson = false;
  isInQuery = false;
  isHead = false;
  isUpload = false;
  isGlobbing = true;
  followsRedirects = false;
  proxyUser: string | null = null;

  /** Returns the scenario-relative path for a file of the user, and adds a note about it. */
  scenarioPathOf(path: string): string {
    if (path === '-') {
      this.notes.push(`data from standard input (@-) cannot be imported: save it as ${STDIN_FILE.slice(2)} next to the scenario`);
      return STDIN_FILE;
    }
    const isOutsideFolder = /^([/~]|[A-Za-z]:|[\w-]+:\/\/)/.test(path);
    const localPath = isOutsideFolder ? path.replace(/^.*[/\\]/s, '') : path.replace(/^\.\//, '');
    this.notes.push(isOutsideFolder ? `copy ${path} next to the scenario` : `${localPath} must be next to the scenario`);
    return localPath.startsWith('../') ? localPath : `./${localPath}`;
  }

  hasHeader(headerName: string): boolean {
    return this.headers.some(([name]) => name.toLowerCase() === headerName);
  }
}

/** `-d @file` names a file. Only one of several data options can be a file. */
function addData(command: CurlOptions, value: string, mayBeFile: boolean): void {
  if (mayBeFile && value.startsWith('@')) command.file = command.scenarioPathOf(value.slice(1));
  else command.data.push(value);
}

/** Handles the --data-urlencode forms: content, =content, name=content, @file, name@file. */
function encodedData(value: string): string {
  const [, name = '', content = ''] = /^([^=@]*=)?([\s\S]*)$/.exec(value) ?? [];
  return (name === '=' ? '' : name) + encodeURIComponent(content.toWellFormed());
}

function formPart(command: CurlOptions, rawText: string, isPlain: boolean): RecordedPart {
  const at = rawText.indexOf('=');
  const name = rawText.slice(0, at);
  const value = rawText.slice(at + 1);
  if (isPlain) return { name, text: value };
  // Postman also quotes file names.
  const [, prefix, content = '', attributes = ''] =
    /^([@<]?)("(?:[^"\\]|\\.)*"|.*?)(;\s*(?:type|filename|headers|encoder)=.*)?$/s.exec(value) ?? [];
  const text =
    content.startsWith('"') && content.endsWith('"') && content.length > 1 ? content.slice(1, -1).replace(/\\(.)/g, '$1') : content;
  const type = /;\s*type=(.*?)(?=;\s*(?:filename|headers|encoder)=|$)/.exec(attributes)?.[1];
  const file = /;\s*filename="?([^";]*)/.exec(attributes)?.[1];
  return prefix === '' ? { name, text, type, file } : { name, text: '', path: command.scenarioPathOf(text), type, file };
}

function addHeader(command: CurlOptions, line: string): void {
  if (line.startsWith('@')) command.notes.push(`the headers in ${line.slice(1)} were not imported`);
  const [, name, end, rawText = ''] = /^([^:;]+)([:;])([\s\S]*)$/.exec(line) ?? [];
  const value = rawText.trim();
  // `Name:` removes curl's default header, and `Name;` sends an empty one.
  if (name !== undefined && (value !== '' || end === ';')) command.headers.push([name.trim(), value]);
}

type Handler = (command: CurlOptions, value: string) => void;

const valueHandlers: Readonly<Record<string, Handler>> = {
  url: (command, value) => void command.urls.push(value),
  'url-query': (command, value) => void command.query.push(value.startsWith('+') ? value.slice(1) : encodedData(value)),
  request: (command, value) => {
    command.method = value.toUpperCase();
  },
  header: addHeader,
  data: (command, value) => addData(command, value, true),
  'data-ascii': (command, value) => addData(command, value, true),
  'data-binary': (command, value) => addData(command, value, true),
  'data-raw': (command, value) => addData(command, value, false),
  'data-urlencode': (command, value) => void command.data.push(encodedData(value)),
  json: (command, value) => {
    command.isJson = true;
    addData(command, value, true);
  },
  form: (command, value) => void command.parts.push(formPart(command, value, false)),
  'form-string': (command, value) => void command.parts.push(formPart(command, value, true)),
  'upload-file': (command, value) => {
    command.isUpload = true;
    command.file = command.scenarioPathOf(value);
  },
  user: (command, value) => {
    command.login = value;
  },
  'oauth2-bearer': (command, value) => void command.headers.push(['authorization', `Bearer ${value}`]),
  'user-agent': (command, value) => void command.headers.push(['user-agent', value]),
  referer: (command, value) => void command.headers.push(['referer', value.replace(/;auto$/, '')]),
  range: (command, value) => void command.headers.push(['range', `bytes=${value.includes('-') ? value : `${value}-`}`]),
  cookie: (command, value) => {
    if (value.includes('=')) command.headers.push(['cookie', value]);
  },
  // Imported scenarios always keep cookies.
  'cookie-jar': () => {},
  'max-time': (command, value) => {
    if (Number(value) > 0) command.requestOptions.timeout = `${Number(value)}s`;
  },
  retry: (command, value) => {
    command.requestOptions.retries = Math.min(20, Math.max(0, Math.trunc(Number(value)) || 0));
  },
  proxy: (command, value) => {
    if (/^(https?:\/\/)?[^:/]/.test(value) && !/^socks/.test(value))
      command.options.proxy = value.includes('://') ? value : `http://${value}`;
    else command.notes.push(`not imported, because a scenario has no equivalent: --proxy ${value}`);
  },
  'proxy-user': (command, value) => {
    command.proxyUser = value;
  },
  cacert: (command, value) => {
    command.tls.ca = command.scenarioPathOf(value);
  },
  cert: (command, value) => {
    const [, file = value, pass] = /^([^:]*(?:^[A-Za-z]:[^:]*)?)(?::(.*))?$/.exec(value) ?? [];
    command.tls[/\.(p12|pfx)$/i.test(file) ? 'pfx' : 'cert'] = command.scenarioPathOf(file);
    if (pass !== undefined) command.tls.passphrase = pass;
  },
  key: (command, value) => {
    command.tls.key = command.scenarioPathOf(value);
  },
  pass: (command, value) => {
    command.tls.passphrase = value;
  },
};

const switches: Readonly<Record<string, (command: CurlOptions) => void>> = {
  get: (command) => {
    command.isInQuery = true;
  },
  head: (command) => {
    command.isHead = true;
  },
  insecure: (command) => {
    command.options.insecureTls = true;
  },
  location: (command) => {
    command.followsRedirects = true;
  },
  'location-trusted': (command) => {
    command.followsRedirects = true;
  },
  globoff: (command) => {
    command.isGlobbing = false;
  },
  digest: (command) => {
    command.isDigest = true;
  },
  http2: (command) => {
    command.options.http2 = true;
  },
  'http2-prior-knowledge': (command) => {
    command.options.http2 = 'prior-knowledge';
  },
  compressed: (command) => {
    if (!command.hasHeader('accept-encoding')) command.headers.push(['accept-encoding', 'gzip, deflate, br']);
  },
};

/** Returns the index of curl in a command, where it may follow sudo, time or variable assignments. */
export function curlAt(wordList: readonly string[]): number | null {
  const at = wordList.findIndex((word) => /(^|[/\\])curl(\.exe)?$/.test(word));
  return at < 0 || at > 4 ? null : at;
}

/** `args` holds the arguments after `curl`. */
export function readCurl(args: readonly string[]): Result<readonly CurlCommand[]> {
  const commands: CurlCommand[] = [];
  let command = new CurlOptions();
  const end = (): void => {
    if (command.urls.length > 0) commands.push(toCurlCommand(command));
    command = new CurlOptions();
  };
  const applyOption = (option: string, value: string | undefined): boolean => {
    const name = option.length === 1 ? (SHORT_OPTIONS[option] ?? option) : option;
    const handler = Object.hasOwn(valueHandlers, name) ? valueHandlers[name] : undefined;
    if (UNSUPPORTED.has(name))
      command.notes.push(`not imported, because a scenario has no equivalent: ${option.length === 1 ? '-' : '--'}${option}`);
    if (handler !== undefined && value !== undefined) handler(command, value);
    if (handler !== undefined || IGNORED_VALUE_OPTIONS.has(name)) return true;
    if (Object.hasOwn(switches, name)) switches[name]?.(command);
    return false;
  };
  for (let at = 0; at < args.length; at++) {
    const word = args[at] as string;
    if (word === '--next' || word === '-:') end();
    else if (word.startsWith('--') && word.length > 2) {
      if (applyOption(word.slice(2), args[at + 1])) at++;
    } else if (/^-./.test(word)) {
      // Combined short options. The last one takes its value from the rest of the argument or from the next one:
      // -sSXPOST, -sd '{}'.
      for (let index = 1; index < word.length; index++) {
        const rest = word.slice(index + 1);
        if (!applyOption(word[index] as string, rest === '' ? args[at + 1] : rest)) continue;
        if (rest === '') at++;
        break;
      }
    } else if (word !== '--') command.urls.push(word);
  }
  end();
  const unresolved = commands.flatMap(({ requests }) => requests).find(({ url }) => !/^https?:\/\/[^/?#$\s{]+/i.test(url));
  if (unresolved === undefined) return ok(commands);
  const isVariable = unresolved.url.includes('${vars.');
  const hint = isVariable
    ? 'define the variable on an earlier line: HOST=example.com'
    : unresolved.url.includes('{{')
      ? 'replace {{...}} with its value, which is defined only in Postman or Insomnia'
      : 'only http and https URLs can be imported';
  return fail({ code: 'QUILT_IMPORT', message: `cannot determine the target of this URL: ${unresolved.url.slice(0, 100)}`, hint });
}

function toCurlCommand(command: CurlOptions): CurlCommand {
  const { urls, method, data, isJson, isInQuery, isHead, login, options, requestOptions, tls, notes, proxyUser } = command;
  const body = isInQuery ? null : bodyOf(command);
  if (body !== null && command.hasHeader('range')) notes.push('with a body, curl sends --range as Content-Range; check the header range');
  if (isJson) {
    if (!command.hasHeader('content-type')) command.headers.push(['content-type', 'application/json']);
    if (!command.hasHeader('accept')) command.headers.push(['accept', 'application/json']);
  } else if (body !== null && !('parts' in body) && !command.isUpload && !command.hasHeader('content-type'))
    command.headers.push(['content-type', 'application/x-www-form-urlencoded']);
  if (command.isGlobbing && urls.some((url) => /[{[][^\]}{[]*[,-][^\]}{[]*[\]}]/.test(url.replace(/\$\{[^}]*\}|^\w+:\/\/\[[^\]]*\]/g, ''))))
    notes.push('curl expands {a,b} and [1-9] in a URL to several URLs; the scenario uses them literally');
  if (proxyUser !== null && typeof options.proxy === 'string') options.proxy = options.proxy.replace('://', `://${proxyUser}@`);
  const query = [...command.query, ...(isInQuery ? data.map(readableInUrl) : [])];
  const defaultMethod = isHead ? 'HEAD' : command.isUpload ? 'PUT' : body === null ? 'GET' : 'POST';
  const requests = urls.map((rawText): RecordedRequest => {
    const absoluteUrl = /^[a-z][a-z\d+.-]*:\/\//i.test(rawText) ? rawText : `http://${rawText}`;
    const [, start = '', inUrl, rest = ''] = /^(\w+:\/\/)(?:([^/?#@]*)@)?([\s\S]*)$/.exec(absoluteUrl.replace(/#.*$/s, '')) ?? [];
    const [, user = '', password = ''] = /^([^:]*):?([\s\S]*)$/.exec(login ?? inUrl ?? '') ?? [];
    const url = start + rest + (query.length === 0 ? '' : `${rest.includes('?') ? '&' : '?'}${query.join('&')}`);
    return {
      method: method ?? defaultMethod,
      url,
      headers: command.headers,
      keepsBrowserHeaders: true,
      body,
      response: null,
      thinkMs: 0,
      requestOptions,
      login: (login ?? inUrl) === undefined ? undefined : { kind: command.isDigest ? 'digest' : 'basic', user, password },
    };
  });
  const tlsOptions = Object.keys(tls).length === 0 ? {} : { tls };
  return { requests, options: { ...options, ...tlsOptions }, followsRedirects: command.followsRedirects, notes };
}

/** Restores scenario references that were percent-encoded. */
const readableInUrl = (text: string): string =>
  text.replace(/%24%7B((?:vars|captured)\.\w+)%7D/g, '${$1}').replaceAll('%24%24%7B', '%24%7B');

function bodyOf({ file, parts, data, isJson, notes }: CurlOptions): RecordedBody | null {
  if (parts.length > 0) return { parts };
  if (file !== null) {
    if (data.length > 0) notes.push('a body consists of both a file and text; only the file was imported');
    return { path: file };
  }
  return data.length === 0 ? null : { text: data.join(isJson ? '' : '&') };
}
