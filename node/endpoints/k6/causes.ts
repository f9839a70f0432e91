// Maps k6's error codes (the tag `error_code`) and Go's error messages to the causes that the other endpoint types use.

import type { NetworkCause } from '../../base/network-cause.ts';
import { HOOK_ABORTED, HOOK_THREW } from '../../stats/metrics/builtin-metrics.ts';
import type { Tags } from '../../stats/stats-types.ts';

export const TARGET_REFUSED = 'target-refused';

const BY_MESSAGE: readonly (readonly [RegExp, NetworkCause['side'], string])[] = [
  [/too many open files|cannot assign requested address/, 'generator', 'sockets-exhausted'],
  [/is blacklisted|in a blacklisted range|in a blocked pattern/, 'generator', TARGET_REFUSED],
  [/connection refused/, 'target', 'connect-refused'],
  [/dial.*i\/o timeout/, 'target', 'connect-timeout'],
  [/request timeout/, 'target', 'timeout'],
  [/no route to host|network is unreachable/, 'target', 'unreachable'],
  [/no such host/, 'target', 'dns'],
  [/\bEOF$|connection reset|broken pipe|server closed idle connection/, 'target', 'reset'],
  [/\b(tls|x509): /, 'target', 'tls'],
  [/malformed HTTP|bad handshake/, 'target', 'garbage'],
];

/** Returns null unless the message is that of a network error. */
export function causeOfMessage(message: string): NetworkCause | null {
  const found = BY_MESSAGE.find(([pattern]) => pattern.test(message));
  return found === undefined ? null : { side: found[1], cause: found[2] };
}

export const isJsonError = (message: string): boolean => message.includes('cannot parse json due to an error');

/** Returns null unless the target explains why `setup()` or `teardown()` ended. A timeout already has k6's exit code. */
export function causeOfHookFailure(message: string, hasTargetFailed: boolean): string | null {
  const isExplained = hasTargetFailed || isJsonError(message) || causeOfMessage(message)?.side === 'target';
  if (!isExplained || message.includes('() execution timed out')) return null;
  return /(^|\d: )test aborted/.test(message) ? HOOK_ABORTED : HOOK_THREW;
}

const INVALID_URL_CODE = '1020';

export function causeOfRequest({ error, error_code: code = '', status = '0' }: Tags): NetworkCause {
  if (error === undefined && status !== '0') return { side: 'target', cause: `status-${status}` };
  if (code === INVALID_URL_CODE) return { side: 'generator', cause: 'invalid-request' };
  return causeOfMessage(error ?? '') ?? { side: 'target', cause: code.startsWith('13') ? 'tls' : code.startsWith('11') ? 'dns' : 'error' };
}
