// Masks credentials in the output of `run --once`, which CI logs keep. A secret is recognized by its name (base/secrets.ts)
// or by its syntax. Its value is also remembered, so that it is masked where it appears under another name.

import { isSecretName, maskCredentials, secretFieldValues } from '../../base/secrets.ts';
import type { TraceMessage } from '../../base/trace.ts';
import { secretsSent } from '../../protocols/http/excerpt.ts';

export interface Masker {
  /** Remembers the value if the name is that of a secret. */
  readonly learn: (name: string, value: string) => void;
  /** Remembers the credentials in an HTTP request, because a response may repeat them without their names. */
  readonly learnRequest: (request: TraceMessage) => void;
  readonly text: (text: string) => string;
  /** Masks the value of a header, capture or check according to its name. */
  readonly named: (name: string, value: string) => string;
  readonly header: (name: string, value: string) => string;
  /** Masks a field of a decoded H.323 message, or returns it unchanged. */
  readonly field: (name: string, value: unknown) => unknown;
}

export const NO_MASKING: Masker = {
  learn: () => {},
  learnRequest: () => {},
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

export function createMasker(): Masker {
  const secrets = new Set<string>();
  const remember = (value: string): void => void secrets.add(value).add(encodeURIComponent(value.toWellFormed()));
  const hide = (value: string): string => {
    if (value.length >= OBSERVED_LENGTH_MIN && secrets.size < OBSERVED_MAX) remember(value);
    return MASK;
  };
  const text = (original: string): string => {
    secretFieldValues(original).forEach(hide);
    return maskCredentials(original, [...secrets], MASK);
  };
  const named = (name: string, value: string): string => (isSecretName(name) || /cookie/i.test(name) ? hide(value) : text(value));
  const maskCookie = (pair: string): string => pair.replace(/^([^=]*=)?(.+)$/s, (_, prefix = '', value: string) => prefix + hide(value));
  return {
    learn(name, value) {
      if (isSecretName(name) && value.length >= DECLARED_LENGTH_MIN) remember(value);
    },
    learnRequest({ summary, headers = [], body }) {
      // Cookies are chosen by the target, so the longer minimum of `hide` applies to them.
      const otherHeaders = headers.filter(([name]) => !/^cookie$/i.test(name) && !PUBLIC_HEADER.test(name)).flat();
      const content = body instanceof Uint8Array ? Buffer.from(body.buffer, body.byteOffset, body.length) : body;
      for (const secret of secretsSent({ path: summary, headers: otherHeaders, body: content }))
        if (secrets.size < OBSERVED_MAX) remember(secret);
    },
    text,
    named,
    header(name, value) {
      if (/^(proxy-)?authorization$/i.test(name))
        return value.replace(/^([a-z]{1,16} )?(.+)$/is, (_, scheme = '', credentials: string) => scheme + hide(credentials));
      if (/^cookie$/i.test(name)) return value.split(';').map(maskCookie).join(';');
      if (/^set-cookie$/i.test(name)) return value.replace(/^[^;]*/, maskCookie);
      return PUBLIC_HEADER.test(name) ? text(value) : named(name, value);
    },
    field: (name, value) => (SECRET_FIELD.test(name) ? MASK : value),
  };
}
