// Decides what is a secret: by the name of a variable, column, header or field, and by syntax such as a password in a URL
// or a bearer token. redactor.ts hides what these rules find.

export const MASK = '...';
/** The mask in whole messages, where it must differ from the ellipsis that marks a shortened text. */
export const TRACE_MASK = '***';

/** Parts of names that no ordinary word contains. */
const SECRET_STEM =
  /token(?!iz)|secret(?!ar)|pass(?:w|code|phrase)|pwd|jwt|credential|cookie|bearer|signature|hmac|authori[sz]|authentic|session(?!s$)|sessid/;
/** Short words count alone or in a compound that is written as one word, such as `apikey` or `pincode`. */
const SECRET_WORD = /(?:keys?|pass|pins?|auth)(?:id|code|hash|data|number|value)?$|^(?:\w?sig|pw|psk|t?otp|sid)$/;
const ORDINARY_WORD =
  /^(?:(?:mon|don|tur|hoc|joc|whis|hot|lac|mic|low)keys?|(?:by|com|encom|sur|tres|over|under|low|high|band)pass|(?:s|cho|hair|un|lu)pins?)$/;
/** With one of these words first or last, a name describes a secret and does not hold it: `maxTokens`, `tokenUrl`. */
const DESCRIBING_FIRST = /^(?:max|min|num|is|has|use)$/;
const DESCRIBING_LAST =
  /^(?:url|uri|host|port|server|endpoint|path|file|name|type|mode|method|count|length|size|rate|every|interval|time|timeout|duration|ttl|expires|ms|seconds|minutes)$/;
/** These headers have secret names, but their values are public and help with debugging. */
const PUBLIC_HEADER = /^(?:sec-websocket-key|(?:www|proxy)-authenticate|access-control-.*)$/i;

/** Every secret name has one of these. Most other names have none, and need not be split into words. */
const SECRET_HINT = /token|secret|pass|pw|jwt|credential|cookie|bearer|sig|hmac|auth|sess|key|pin|psk|otp|sid|access|security|nonce/i;

export function isSecretName(name: string): boolean {
  if (!SECRET_HINT.test(name)) return false;
  const words = (name.match(/[A-Z]+(?![a-z])|[A-Z]?[a-z]+/g) ?? []).map((word) => word.toLowerCase());
  if (PUBLIC_HEADER.test(name) || DESCRIBING_FIRST.test(words[0] ?? '')) return false;
  if (DESCRIBING_LAST.test(words.at(-1) ?? '') && !words.includes('secret')) return false;
  const isSecretWord = (word: string): boolean => SECRET_STEM.test(word) || (SECRET_WORD.test(word) && !ORDINARY_WORD.test(word));
  return words.some(isSecretWord) || /(?:access|security)code$|wpnonce$/.test(words.join(''));
}

/** These words make a key or a session a credential. */
const CREDENTIAL_QUALIFIER = /api|app|access|private|host|stream|licen[cs]e|sign|crypt|master|admin|subscription|shared/i;
export const LOOKUP_KEY = /(?:sort|order|group|partition|primary|foreign|cache)[_-]?keys?$/i;

/** True for a name such as `key`, `meetingKey` or `session`, which holds ordinary data as often as a credential. */
export const isAmbiguousName = (name: string): boolean =>
  isSecretName(name) && !CREDENTIAL_QUALIFIER.test(name) && !isSecretName(name.replace(/key|session/gi, ''));

/** Short values and plain words also occur in text that has nothing to do with them. */
export const occursByChance = (value: string): boolean => value.length < 6 || /^[a-z]{6,8}$/i.test(value);

/** Decides for a value that only an ambiguous name suggests to be a secret. */
export const isOrdinaryValue = (name: string, value: string): boolean => occursByChance(value) || LOOKUP_KEY.test(name);

const holdsSecret = (name: string, value: string): boolean =>
  isSecretName(name) && !(isAmbiguousName(name) && isOrdinaryValue(name, value));

/** The values that are secret by their names. */
export const secretValuesOf = (values: Readonly<Record<string, string>>): string[] =>
  Object.entries(values).flatMap(([name, value]) => (holdsSecret(name, value) ? value : []));

/** Ignores case, `_` and `-`, so that API_TOKEN sets apiToken. */
export const looseName = (name: string): string => name.toLowerCase().replace(/[_-]/g, '');

/** The part of a text from `start` up to `end`. */
export interface Span {
  readonly start: number;
  readonly end: number;
  /** The span is a whole JSON value, so its replacement needs quotes. */
  readonly isJson?: boolean;
}

/** A parameter whose value can contain further parameters. Reading each of their values would take quadratic time. */
interface ParameterSyntax {
  readonly start: RegExp;
  readonly value: RegExp;
}

type Syntax = RegExp | ParameterSyntax;
type SecretTest = (name: string, value: string) => boolean;

/** In each pattern, the group `value` is a credential, provided that the group `name` is absent or a secret name. */
const URL_SYNTAX: readonly Syntax[] = [
  { start: /[?&;~](?<name>[\w.-]{1,64})=/g, value: /(?:\$\{[^}]*\}|[^&?;\s}"'<])+/y },
  /:\/\/(?<value>[^\s/"?]{1,512})@/dg,
  /\bsips?:[^\s:@<>]{1,256}:(?<value>[^\s:@<>;]{1,256})@/dg,
  /\/\(S\((?<value>\w+)\)\)/dg, // the session ID of ASP.NET without cookies
];

const BODY_SYNTAX: readonly Syntax[] = [
  /\\"(?<name>[\w.-]{1,64})\\"\s{0,8}:\s{0,8}(?:\\")?(?=(?<value>(?<=")[^\\]+|\d+))/dg, // JSON that is quoted within JSON
  /\\x22(?<name>[\w.-]{1,64})\\x22\s{0,8}:\s{0,8}\\x22(?=(?<value>(?:(?!\\x22)[^"])+))/dg, // JSON in a log of nginx
  /'(?<name>[\w.-]{1,64})'\s{0,8}:\s{0,8}['"]?(?=(?<value>(?<=')[^']+|(?<=")[^"]+|\d+))/dg,
  /[{,]\s+(?<name>\w{1,64}): (['"`])(?=(?<value>(?:(?!\2).)+))/dg, // an object as console.log prints it
  /'(?<name>[\w.-]{1,64})' => '(?=(?<value>[^']+))/dg, // the same for a Map or URLSearchParams
  { start: /(?<![\w.-])(?<name>[\w.-]{1,64})=["']?/g, value: /[^\s&;,"'<]+/y },
  /<(?<name>[\w.:-]{1,64})>(?<value>[^<]+)/dg,
  /\bname="(?<name>[^"]{1,64})"\r\n\r\n(?<value>[^\r]+)/dg, // multipart form
  /\bname="(?<name>[^"]{1,64})"[^<>]{0,200}?\b(?:value|content)="(?<value>[^"]+)/dg, // HTML input or meta element
  /\b(?:Bearer|Basic) (?=[a-z]*[^a-z\s])(?<value>[\w.~+/=-]{8,})/dg,
  /\b(?:(?<value>eyJ[\w-]{8,}\.[\w.-]*)|eyJ[\w-]+)/dg, // JWT; a word without a dot is skipped, so that it is read only once
  /\binline:(?<value>[\w+/=]+)/dg, // SRTP master key (RFC 4568)
  /(?:k=(?:clear|base64):|a=key-mgmt:\w+ )(?<value>[^\s\\"]+)/dg, // other keys in SDP (RFC 4566, RFC 4567)
  /a=ice-pwd:(?<value>[\w+/]+)/dg, // In JSON, the letter of an escaped newline precedes it.
  /^Signal ?= ?(?<value>\S+)/dgm, // DTMF in SIP INFO
  /\n(?<=^[A-Z]+\r?\n(?:[^\r\n]+\r?\n){0,32})(?<name>[\w.-]{1,64}):(?<value>[^\r\n]+)/dg, // header of a STOMP frame
];

/** Single sign-on with OAuth, CAS and SAML. A short code or ticket is ordinary data. */
const SIGN_ON_SYNTAX = [/(?:^|[?&#])(?:code|ticket|SAMLResponse|SAMLart)=(?<value>[\w%.~+/=!*-]{16,})/dg];

/** Reads only the values of secret names, and skips the parameters within a credential, which are masked with it. */
function addParameterSpans(spans: Span[], text: string, { start, value }: ParameterSyntax, isSecret: SecretTest): void {
  let maskedUntil = 0;
  start.lastIndex = 0;
  for (let match = start.exec(text); match !== null; match = start.exec(text)) {
    const name = match.groups?.name ?? '';
    if (start.lastIndex < maskedUntil || !isSecretName(name)) continue;
    value.lastIndex = start.lastIndex;
    const found = value.exec(text);
    if (found === null || !isSecret(name, found[0])) continue;
    spans.push({ start: start.lastIndex, end: value.lastIndex });
    maskedUntil = value.lastIndex;
  }
}

function spansOf(text: string, patterns: readonly Syntax[], isSecret: SecretTest = isSecretName): Span[] {
  const spans: Span[] = [];
  for (const pattern of patterns) {
    if (!(pattern instanceof RegExp)) {
      addParameterSpans(spans, text, pattern, isSecret);
      continue;
    }
    // `matchAll` would copy the pattern, which takes longer than searching a line of a log.
    pattern.lastIndex = 0;
    for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) {
      const { groups, indices } = match;
      if (indices?.groups?.value === undefined) continue;
      const [start, end] = indices.groups.value;
      if (groups?.name === undefined || isSecret(groups.name, text.slice(start, end))) spans.push({ start, end });
    }
  }
  return spans;
}

/** Returns the end of the JSON value at `start`, or the end of the text if the value is cut off. */
function jsonValueEnd(text: string, start: number): number {
  const token = /\s*("(?:[^"\\]|\\.)*"?|[[\]{},:]|[^\s"[\]{},:]+)/sy;
  token.lastIndex = start;
  let depth = 0;
  for (let match = token.exec(text); match !== null; match = token.exec(text)) {
    if (match[1] === '{' || match[1] === '[') depth++;
    if (match[1] === '}' || match[1] === ']') depth--;
    if (depth <= 0) return token.lastIndex;
  }
  return text.length;
}

/** Finds whole values, including objects and arrays. It works on text, because a body can be cut off or have a prefix. */
function jsonFieldSpans(text: string): Span[] {
  const key = /"([^"\\]{1,64})"\s{0,8}:\s*(?=["[{\d-])/g;
  const spans: Span[] = [];
  for (let match = key.exec(text); match !== null; match = key.exec(text)) {
    if (!isSecretName(match[1] ?? '')) continue;
    const end = jsonValueEnd(text, key.lastIndex);
    spans.push({ start: key.lastIndex, end, isJson: true });
    key.lastIndex = end;
  }
  return spans;
}

/** Finds user information, parameters with secret names and session IDs in the URLs of a text. */
export const urlCredentialSpans = (text: string): Span[] => spansOf(text, URL_SYNTAX);

/** Does the same for a text of the scenario, in which a reference or an ordinary value such as `?key=color` is no credential. */
export const writtenCredentialSpans = (text: string): Span[] =>
  spansOf(text, URL_SYNTAX, (name, value) => !/^\$\{[^}]*\}$/.test(value) && holdsSecret(name, value));

/** Also finds fields with secret names in JSON, forms, XML and HTML, as well as bearer tokens, JWTs and media keys. */
const lastingCredentialSpans = (text: string): Span[] => [
  ...jsonFieldSpans(text),
  ...urlCredentialSpans(text),
  ...spansOf(text, BODY_SYNTAX),
];

/** Also finds the one-time values of single sign-on. */
export const credentialSpans = (text: string): Span[] => [...lastingCredentialSpans(text), ...spansOf(text, SIGN_ON_SYNTAX)];

/** A scenario cannot contain a one-time value, so its `code` or `ticket` is data, and masking it would rename requests. */
export const credentialsInScenario = (text: string): string[] => credentialsIn(text, lastingCredentialSpans);

/** Returns the credentials that `credentialSpans` finds, as written and decoded. Of a URL's user information, it returns the password. */
export function credentialsIn(text: string, spansIn = credentialSpans): string[] {
  const values = spansIn(text).flatMap(({ start, end, isJson }) => {
    const value = text.slice(start, end);
    if (isJson && /^[[{]/.test(value)) return credentialsIn(value, spansIn);
    if (isJson) return value.replace(/^"|"$/g, '').replace(/\\(.)/g, '$1');
    const secret = text[end] === '@' ? value.slice(value.indexOf(':') + 1) : value;
    return [secret, new URLSearchParams(`value=${secret}`).get('value') ?? ''];
  });
  return [...new Set(values)];
}

/** Finds the credentials in the value of a header. An authentication scheme and the names of cookies are not part of them. */
export function headerCredentialSpans(name: string, value: string): Span[] {
  if (/authorization$/i.test(name)) return spansOf(value, [/^(?:[a-z]{1,16} )?(?<value>.+)/dgis]);
  if (/^cookie$/i.test(name)) return spansOf(value, [/(?:[^=;]*=)?(?<value>[^;]+)/dg]);
  if (/^set-cookie$/i.test(name)) return spansOf(value, [/^(?:[^=;]*=)?(?<value>[^;]+)/dg]);
  return isSecretName(name) ? [{ start: 0, end: value.length }] : [];
}

/** An error message such as `authorization: upstream timed out` has neither a scheme nor a pair. */
const QUOTED_HEADERS = [
  /\bcookie: ?(?<value>[^\s=]{1,256}=(?:"[^"\s]*"(?!\w)|[^"'|}])+)/dgi,
  /\bauthorization: ?(?<value>digest [^|}]+|(?:[a-z]{1,16} )?(?=[a-z]*[^a-z\s"'|},])[^\s"'|}]{8,})/dgi,
  /(?<![\w-])(?<name>x-[\w-]{1,64}|password): ["']?(?<value>[^\s"',;|}]+)/dgi,
  /(?<![\w-])(?<name>[\w-]{1,64}): ["']?(?=[a-z]*\d)(?<value>[\w.~+/=-]{8,})/dgi,
];

/** Finds the value of a header such as `Cookie: a=b` or `X-Api-Key: c` within a line of a log. */
export const quotedHeaderSpans = (line: string): Span[] => spansOf(line, QUOTED_HEADERS, holdsSecret);

/** Returns the credentials in a header, including the password within Basic authentication and the response of a digest. */
export function credentialsOfHeader(name: string, value: string): string[] {
  const values = headerCredentialSpans(name, value).map(({ start, end }) => value.slice(start, end));
  if (/^digest /i.test(value)) return [...values, ...(/\bresponse="?(\w+)/i.exec(value)?.slice(1) ?? [])];
  if (!/^basic /i.test(value)) return values;
  const login = Buffer.from(value.slice('basic '.length), 'base64').toString();
  return [...values, login.slice(login.indexOf(':') + 1)];
}

/** The target chooses some values, and a field such as `"session": "active"` must not hide a common word everywhere. */
export const OBSERVED_LENGTH_MIN = 12;

/** Returns the strings and numbers in JSON data that are secret by their keys, or all of them if `isSecret` is set. */
export function secretsIn(data: unknown, name: string, isSecret: boolean): string[] {
  if (Array.isArray(data)) return data.flatMap((item) => secretsIn(item, name, isSecret));
  if (typeof data === 'object' && data !== null) return Object.entries(data).flatMap(([key, item]) => secretsIn(item, key, isSecret));
  if (typeof data !== 'string' && typeof data !== 'number') return [];
  return isSecret ? [String(data)] : secretValuesOf({ [name]: String(data) });
}
