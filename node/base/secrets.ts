// Finds and masks credentials in text: by the name of a variable, parameter or field, and by syntax such as bearer
// tokens and SRTP keys.

const SECRET_NAME = /token|key(?!word)|secret|pass|pwd|pin(?!g)|auth(?!or(?!i[sz]))|(?<!de|as)sig|jwt|session|credential/i;
/** Shorter values also occur in ordinary URLs. */
const SECRET_LENGTH_MIN = 6;

export const isSecretName = (name: string): boolean => SECRET_NAME.test(name);

export const secretValuesOf = (variables: Readonly<Record<string, string>>): string[] =>
  Object.entries(variables)
    .filter(([name, value]) => SECRET_NAME.test(name) && value.length >= SECRET_LENGTH_MIN)
    .flatMap(([, value]) => [value, encodeURIComponent(value.toWellFormed())]);

export const longestFirst = (texts: Iterable<string>): string[] => [...new Set(texts)].sort((left, right) => right.length - left.length);

/** `"name": value` in JSON (also in JSON quoted within JSON), `name=value` in a query or form, and `<name>value` in XML. */
const FIELD =
  /(\\?["']([\w.-]{1,64})\\?["']\s*:\s*\\?["']?)((?<=\\")[^\\]*|(?<=")(?:[^"\\]|\\.)*|(?<=')[^']*|\d+)|((?<![\w.-])([\w.-]{1,64})=["']?)([^\s&;,"'<]+)|(<([\w.:-]{1,64})>)([^<]+)/g;
const TOKEN = /\b(Bearer |Basic )(?=[a-z]*[^a-z\s])[\w.~+/=-]{8,}|\beyJ[\w-]{8,}\.[\w.-]*/g;

/** Replaces the value of each field that has a secret name. Other values are searched in turn, since they may hold fields. */
function replaceSecretFields(text: string, replace: (value: string) => string, depthMax = 4): string {
  return text.replace(FIELD, (...match: (string | undefined)[]) => {
    const [start = '', name = '', value = ''] = match.slice(1, 10).filter((part) => part !== undefined);
    if (SECRET_NAME.test(name) || /cookie/i.test(name)) return start + replace(value);
    return start + (depthMax === 0 ? value : replaceSecretFields(value, replace, depthMax - 1));
  });
}

/** In each pattern, the first group is kept and the second is the secret. */
const SECRET_SYNTAX: readonly RegExp[] = [
  /(\binline:)([\w+/=]+)/g, // SRTP master key (RFC 4568)
  /(\ba=ice-pwd:)([\w+/]+)/g,
  /(^Signal ?= ?)(\S+)/gm, // DTMF in SIP INFO
  /(:\/\/)([^\s/@"]{1,256})(?=@)/g,
  /(\bsips?:[^\s:@<>]{1,256}:)([^\s:@<>;]{1,256})(?=@)/g,
];

/** In each pattern, the groups are the text before the value, the name within that text, and the value. */
const NAMED_VALUES: readonly RegExp[] = [
  /(\bname="([^"]{1,64})"\r\n\r\n)([^\r]+)/g, // multipart form
  /(\bname="([^"]{1,64})"[^<>]{0,200}?\b(?:value|content)=")([^"]+)/g, // HTML input or meta element
];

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

/** Masks whole values, including objects and arrays. It works on text, because a body can be cut off or have a prefix. */
function maskJsonFields(text: string, mask: string): string {
  const key = /"([^"\\]{1,64})"\s{0,8}:\s*(?=["[{\d-])/g;
  let masked = '';
  let copiedTo = 0;
  for (let match = key.exec(text); match !== null; match = key.exec(text)) {
    if (!isSecretName(match[1] ?? '')) continue;
    const end = jsonValueEnd(text, key.lastIndex);
    masked += `${text.slice(copiedTo, key.lastIndex)}"${mask}"`;
    copiedTo = end;
    key.lastIndex = end;
  }
  return masked + text.slice(copiedTo);
}

/** Replaces the values that their syntax or the name of their form field marks as secret. */
function replaceSecretSyntax(text: string, replace: (value: string) => string): string {
  let replaced = text;
  for (const pattern of SECRET_SYNTAX) replaced = replaced.replace(pattern, (_, prefix: string, value: string) => prefix + replace(value));
  for (const pattern of NAMED_VALUES)
    replaced = replaced.replace(pattern, (fullMatch, prefix: string, name: string, value: string) =>
      isSecretName(name) ? prefix + replace(value) : fullMatch,
    );
  return replaced;
}

/** The values of the fields with secret names in a query, form, multipart or JSON text, as written and decoded. */
export function secretFieldValues(text: string): string[] {
  const values: string[] = [];
  const collect = (value: string): string => {
    values.push(value, value.replace(/\\(.)/g, '$1'), new URLSearchParams(`value=${value}`).get('value') ?? '');
    return value;
  };
  replaceSecretFields(text, collect);
  replaceSecretSyntax(text, collect);
  return values;
}

/** Masks the given values, fields with secret names, logins in URLs, media keys, bearer tokens and JWTs in text that the target sent. */
export function maskCredentials(text: string, secrets: readonly string[], mask = '...'): string {
  const spellings = secrets.flatMap((secret) => [secret, JSON.stringify(secret).slice(1, -1)]);
  const withoutValues = longestFirst(spellings).reduce((rest, value) => rest.replaceAll(value, mask), text);
  const masked = replaceSecretSyntax(maskJsonFields(withoutValues, mask), () => mask);
  return replaceSecretFields(masked.replace(TOKEN, `$1${mask}`), () => mask);
}
