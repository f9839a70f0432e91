// Handles REGISTER (RFC 3261, section 10.3): validates the requested changes, applies them atomically, and responds
// with the current contacts. Credentials have already been checked (admission.ts), and the bindings are kept in
// registrar.ts.

import { addressHeader, contactsOf as contactsIn, numberHeader } from '../../protocols/sip/codec/headers.ts';
import type { SipHeader, SipRequest } from '../../protocols/sip/codec/message.ts';
import { parseUri, unescaped } from '../../protocols/sip/codec/uri.ts';
import { reply, type SipBridge } from './bridge.ts';
import {
  applyRegister,
  type ContactChange,
  EXPIRES_S_MAX,
  EXPIRES_S_MIN,
  type RegisteredContact,
  registeredContactsOf,
} from './registrar.ts';
import type { TargetServerTransaction } from './transactions.ts';

const EXPIRES_S_DEFAULT = 3_600;

/** Returns the user of a To or Request-URI, or null if it has none. */
export function userOf(uri: string): string | null {
  const parsed = parseUri(uri);
  return parsed?.kind === 'sip' && parsed.user !== null ? unescaped(parsed.user) : null;
}

export const contactHeaders = (contacts: readonly RegisteredContact[]): SipHeader[] =>
  contacts.map(({ uri, expiresS }) => ({ name: 'contact', value: `<${uri}>;expires=${expiresS}` }));

/** Returns the requested changes, null for "remove all", or the status with which to reject the request. */
function changesOf(request: SipRequest): readonly ContactChange[] | null | 400 | 423 {
  const contacts = contactsIn(request);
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
  const nowMs = bridge.service.clock.nowMs();
  const user = userOf(addressHeader(request, 'to')?.uri ?? '');
  const changes = changesOf(request);
  if (user === null) return reply(bridge, transaction, 404);
  if (changes === 400) return reply(bridge, transaction, 400);
  if (changes === 423) return reply(bridge, transaction, 423, [{ name: 'min-expires', value: String(EXPIRES_S_MIN) }]);
  const { callId, cseq } = request;
  const result = applyRegister(bridge.registrar, { user, callId, cseq }, changes, nowMs);
  if (result === 'out-of-order') return reply(bridge, transaction, 500);
  if (result === 'full') return reply(bridge, transaction, 503, [{ name: 'retry-after', value: '60' }]);
  reply(bridge, transaction, 200, contactHeaders(registeredContactsOf(bridge.registrar, user, nowMs)));
}
