// Handles REGISTER (RFC 3261, section 10.3): validates the requested changes, applies them atomically, and responds
// with the current contacts. Credentials have already been checked (admission.ts), and the bindings are kept in
// registrar.ts.

import { addressHeader, contactsOf, numberHeader } from '../../protocols/sip/codec/headers.ts';
import type { SipRequest } from '../../protocols/sip/codec/message.ts';
import { parseUri, unescaped } from '../../protocols/sip/codec/uri.ts';
import type { SipBridge } from './bridge.ts';
import type { ContactChange } from './registrar.ts';
import type { TargetServerTransaction } from './transactions.ts';

const EXPIRES_S_DEFAULT = 3_600;
/** Shorter intervals get a 423, because they would overload a registrar with a million phones. Zero removes a binding. */
const EXPIRES_S_MIN = 10;
const EXPIRES_S_MAX = 86_400;

/** Returns the user of a To or Request-URI, or null if it has none. */
export function userOf(uri: string): string | null {
  const parsed = parseUri(uri);
  return parsed?.kind === 'sip' && parsed.user !== null ? unescaped(parsed.user) : null;
}

/** Returns the requested changes, null for "remove all", or the status with which to reject the request. */
function changesOf(request: SipRequest): readonly ContactChange[] | null | 400 | 423 {
  const contacts = contactsOf(request);
  const defaultExpiresS = numberHeader(request, 'expires') ?? EXPIRES_S_DEFAULT;
  if (contacts === null) return 400;
  if (contacts === '*') return defaultExpiresS === 0 ? null : 400;
  const changes = contacts.map(({ uri, expiresSeconds }) => ({
    uri,
    expiresS: Math.min(expiresSeconds ?? defaultExpiresS, EXPIRES_S_MAX),
  }));
  return changes.some(({ expiresS }) => expiresS > 0 && expiresS < EXPIRES_S_MIN) ? 423 : changes;
}

export function receiveRegister(bridge: SipBridge, transaction: TargetServerTransaction): void {
  const { request } = transaction;
  const user = userOf(addressHeader(request, 'to')?.uri ?? '');
  const changes = changesOf(request);
  if (user === null) return bridge.reply(transaction, 404);
  if (changes === 400) return bridge.reply(transaction, 400);
  if (changes === 423) return bridge.reply(transaction, 423, [{ name: 'min-expires', value: String(EXPIRES_S_MIN) }]);
  const result = bridge.registrar.apply(user, request, changes);
  if (result === 'out-of-order') return bridge.reply(transaction, 500);
  if (result === 'full') return bridge.reply(transaction, 503, [{ name: 'retry-after', value: '60' }]);
  bridge.reply(transaction, 200, bridge.registrar.contactHeaders(user));
}
