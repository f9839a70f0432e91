// Maps the error codes of Node.js, undici and OpenSSL to short, stable network error causes. Reports group by cause, so
// there are few of them, and the accompanying example holds the detail. Socket exhaustion on the generator is kept
// separate from errors of the target or the network (P8).

import type { ErrorFields } from './error-fields.ts';

export interface NetworkCause {
  readonly side: 'target' | 'generator';
  readonly cause: string;
}

/** The error caused by the `cut` fault. It is attributed to the target's side, because it simulates a network failure. */
export const CONNECTION_CUT = { side: 'target', cause: 'cut', example: 'an injected fault cut the connection' } as const;

/** The error code of a connection that the `cut` fault ended. */
export const CUT_CODE = 'QUILT_CUT';

export const networkError = (code: string, message: string): Error => Object.assign(new Error(message), { code });

const CAUSE_BY_CODE: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connect-refused',
  ECONNRESET: 'reset',
  EPIPE: 'reset',
  UND_ERR_SOCKET: 'reset',
  UND_ERR_CLOSED: 'reset',
  UND_ERR_DESTROYED: 'reset',
  ECONNABORTED: 'reset',
  ETIMEDOUT: 'connect-timeout',
  UND_ERR_CONNECT_TIMEOUT: 'connect-timeout',
  UND_ERR_HEADERS_TIMEOUT: 'timeout',
  UND_ERR_BODY_TIMEOUT: 'timeout',
  EHOSTUNREACH: 'unreachable',
  ENETUNREACH: 'unreachable',
  EHOSTDOWN: 'unreachable',
  [CUT_CODE]: CONNECTION_CUT.cause,
  QUILT_PROXY: 'proxy-refused',
  ENOTFOUND: 'dns',
  EAI_AGAIN: 'dns',
  UND_ERR_HEADERS_OVERFLOW: 'garbage',
  UND_ERR_RES_CONTENT_LENGTH_MISMATCH: 'garbage',
};

/** The generator ran out of ports, descriptors or buffers, so the measurement no longer reflects the target. */
const EXHAUSTION_CODES = new Set(['EMFILE', 'ENFILE', 'EADDRNOTAVAIL', 'EADDRINUSE', 'ENOSPC', 'ENOBUFS', 'ENOMEM']);
const INVALID_REQUEST_CODES = new Set([
  'UND_ERR_INVALID_ARG',
  'UND_ERR_REQ_CONTENT_LENGTH_MISMATCH',
  'ERR_INVALID_URL',
  'UND_ERR_NOT_SUPPORTED',
]);

/** Every cause that networkCause returns by name. Other causes are system error codes in lower case, which match UNNAMED_CAUSE. */
export const NETWORK_CAUSES: readonly string[] = [
  ...new Set(Object.values(CAUSE_BY_CODE)),
  ...['sockets-exhausted', 'memory-exhausted', 'too-large', 'no-library', 'invalid-request', 'tls', 'error'],
];
export const UNNAMED_CAUSE = /^(e[a-z]+|(eai|err|und-err|unable|quilt)-.+)$/;

export function networkCause(error: { readonly code?: unknown; readonly name?: string }): NetworkCause {
  const code = typeof error.code === 'string' ? error.code : '';
  if (EXHAUSTION_CODES.has(code)) return { side: 'generator', cause: 'sockets-exhausted' };
  if (code === 'QUILT_MEMORY') return { side: 'generator', cause: 'memory-exhausted' };
  if (code === 'QUILT_TOO_LARGE') return { side: 'generator', cause: 'too-large' };
  if (code === 'QUILT_NO_LIBRARY') return { side: 'generator', cause: 'no-library' };
  // This machine has no IPv6.
  if (code === 'EAFNOSUPPORT') return { side: 'generator', cause: 'eafnosupport' };
  if (INVALID_REQUEST_CODES.has(code)) return { side: 'generator', cause: 'invalid-request' };
  const knownCause = CAUSE_BY_CODE[code];
  if (knownCause !== undefined) return { side: 'target', cause: knownCause };
  if (error.name === 'HTTPParserError' || code.startsWith('HPE_') || code.startsWith('WS_ERR_'))
    return { side: 'target', cause: 'garbage' };
  if (code.startsWith('ERR_TLS') || code.startsWith('ERR_SSL') || code.includes('CERT') || code === 'EPROTO')
    return { side: 'target', cause: 'tls' };
  return { side: 'target', cause: code === '' ? 'error' : code.toLowerCase().replaceAll('_', '-') };
}

/** OpenSSL surrounds its reason with a thread id, an error number, a function and a source position. */
const OPENSSL_FRAME = /[\dA-F]+:error:[\dA-F]+:[^:]*:[^:]*:([^:]+):.*/s;
/** The certificate advice of Node.js names a flag that our commands do not accept. */
const NODE_ADVICE = /; if the root CA is installed locally.*/;

const plainMessage = (message: string): string => message.replace(NODE_ADVICE, '').replace(OPENSSL_FRAME, '$1');

/** Returns the system's error message without the trailing address, which the caller already shows. */
export function networkDetail(error: { readonly code?: unknown; readonly message?: string }, address: string): string {
  // Node appends the local address even if the socket could not be created.
  const fullMessage = plainMessage(error.message ?? '').replace(' - Local (undefined:undefined)', '');
  const detail = fullMessage.endsWith(` ${address}`) ? fullMessage.slice(0, -address.length - 1) : fullMessage;
  return detail || (typeof error.code === 'string' ? error.code : 'no reason given');
}

/** Codes of the two TLS failures that are also recognized by their messages. */
export const TLS_CODES = { notTls: 'ERR_SSL_WRONG_VERSION_NUMBER', wrongName: 'ERR_TLS_CERT_ALTNAME_INVALID' } as const;
/** Node's and OpenSSL's messages for a server that does not use TLS. Their codes vary, and may be just EPROTO. */
const NOT_TLS = /wrong version|packet length|unknown protocol|http request|before secure TLS connection was established/i;

interface SystemError {
  readonly code?: unknown;
  readonly message?: string;
}

/** The refusals of a certificate whose cause is their code instead of `tls`. Thresholds may select them by that name. */
const OTHER_CERTIFICATE_CODES = /^(UNABLE_TO_\w+|INVALID_(CA|PURPOSE)|PATH_LENGTH_EXCEEDED|UNSPECIFIED)$/;

export const isTlsError = (error: SystemError): boolean =>
  networkCause(error).cause === 'tls' || OTHER_CERTIFICATE_CODES.test(String(error.code));

export function tlsFields({ code: rawCode, message = '' }: SystemError): ErrorFields {
  const code = NOT_TLS.test(message) ? TLS_CODES.notTls : /altnames/i.test(message) ? TLS_CODES.wrongName : rawCode;
  const tlsError = plainMessage(message);
  return { ...(typeof code === 'string' && { code }), ...(tlsError !== '' && { tlsError }) };
}

/** The fields that a system error contributes to an error sample. */
export function networkFields(error: SystemError): ErrorFields {
  if (typeof error.code !== 'string') return {};
  return isTlsError(error) ? tlsFields(error) : { code: error.code };
}
