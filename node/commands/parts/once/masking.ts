// Masks credentials in the output of `run --once`, which CI logs keep. A secret is recognized by its name (report/secrets.ts)
// or by its syntax. Its value is also remembered, so that it is masked where it appears under another name.

import { isSecretName, maskCredentials, secretFieldValues } from '../../../report/secrets.ts';

export interface Masker {
  /** Remembers the value if the name is that of a secret. */
  readonly learn: (name: string, value: string) => void;
  readonly text: (text: string) => string;
  /** Masks the value of a header, capture or check according to its name. */
  readonly named: (name: string, value: string) => string;
  readonly header: (name: string, value: string) => string;
  /** Masks a field of a decoded H.323 message, or returns it unchanged. */
  readonly field: (name: string, value: unknown) => unknown;
}

export const NO_MASKING: Masker = {
  learn: () => {},
  text: (text) => text,
  named: (_, value) => value,
  header: (_, value) => value,
  field: (_, value) => value,
};

const MASK = '***';
/** Shorter values also occur in ordinary text. */
const DECLARED_LENGTH_MIN = 6;
/** The target chooses these values, and a field such as `"session": "active"` must not hide a common word everywhere. */
const OBSERVED_LENGTH_MIN = 12;
/** Every printed text is searched for each remembered value. */
const OBSERVED_MAX = 1000;

/** These names look secret, but their values are public and help with debugging. */
const PUBLIC_HEADER = /^(sec-websocket-key|(www|proxy)-authenticate|session-expires|access-control-.*)$/i;
/** Fields of H.235 and key presses, which may be a PIN. The general rule would also match callSignalAddress and sessionID. */
const SECRET_FIELD = /token|password|encryptionSync|h235Key|alphanumeric|signalType|keypad/i;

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
function maskJsonFields(text: string): string {
  const key = /"([^"\\]{1,64})"\s{0,8}:\s*(?=["[{\d-])/g;
  let masked = '';
  let copiedTo = 0;
  for (let match = key.exec(text); match !== null; match = key.exec(text)) {
    if (!isSecretName(match[1] ?? '')) continue;
    const end = jsonValueEnd(text, key.lastIndex);
    masked += `${text.slice(copiedTo, key.lastIndex)}"${MASK}"`;
    copiedTo = end;
    key.lastIndex = end;
  }
  return masked + text.slice(copiedTo);
}

export function createMasker(): Masker {
  const known = new Set<string>();
  const remember = (value: string): void => void known.add(value).add(encodeURIComponent(value.toWellFormed()));
  const hide = (value: string): string => {
    if (value.length >= OBSERVED_LENGTH_MIN && known.size < OBSERVED_MAX) remember(value);
    return MASK;
  };
  const text = (original: string): string => {
    secretFieldValues(original).forEach(hide);
    let masked = maskJsonFields(original);
    for (const pattern of SECRET_SYNTAX) masked = masked.replace(pattern, (_, kept: string, value: string) => kept + hide(value));
    for (const pattern of NAMED_VALUES)
      masked = masked.replace(pattern, (whole, kept: string, name: string, value: string) =>
        isSecretName(name) ? kept + hide(value) : whole,
      );
    return maskCredentials(masked, [...known], MASK);
  };
  const named = (name: string, value: string): string => (isSecretName(name) || /cookie/i.test(name) ? hide(value) : text(value));
  const cookie = (pair: string): string => pair.replace(/^([^=]*=)?(.+)$/s, (_, kept = '', value: string) => kept + hide(value));
  return {
    learn(name, value) {
      if (isSecretName(name) && value.length >= DECLARED_LENGTH_MIN) remember(value);
    },
    text,
    named,
    header(name, value) {
      if (/^(proxy-)?authorization$/i.test(name))
        return value.replace(/^([a-z]{1,16} )?(.+)$/is, (_, scheme = '', credentials: string) => scheme + hide(credentials));
      if (/^cookie$/i.test(name)) return value.split(';').map(cookie).join(';');
      if (/^set-cookie$/i.test(name)) return value.replace(/^[^;]*/, cookie);
      return PUBLIC_HEADER.test(name) ? text(value) : named(name, value);
    },
    field: (name, value) => (SECRET_FIELD.test(name) ? MASK : value),
  };
}
