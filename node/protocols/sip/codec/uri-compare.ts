// Compares SIP URIs for equivalence (RFC 3261, 19.1.4).

import type { ParameterValue, SipParameters } from './text.ts';
import { type SipUri, type Uri, withoutNeedlessEscapes } from './uri.ts';

/** Parameters that must be in both URIs or in neither. Others are compared only if both have them. */
const significantParameters = ['transport', 'user', 'ttl', 'method', 'maddr'];

const foldCase = (text: string | null): string | null => (text === null ? null : withoutNeedlessEscapes(text).toLowerCase());
const isSameText = (one: string | null, other: string | null): boolean =>
  one === other || (one !== null && other !== null && withoutNeedlessEscapes(one) === withoutNeedlessEscapes(other));

function isSameParameters(one: SipParameters, other: SipParameters): boolean {
  for (const name of significantParameters) if (one.has(name) !== other.has(name)) return false;
  for (const [name, value] of one) {
    const counterpart: ParameterValue | undefined = other.get(name);
    if (counterpart !== undefined && foldCase(counterpart) !== foldCase(value)) return false;
  }
  return true;
}

/** Headers match in any order. */
function headerKey(uri: SipUri): string {
  const pairs = uri.headers.map(([name, value]) => `${foldCase(name)}=${withoutNeedlessEscapes(value)}`);
  return pairs.sort().join('&');
}

/**
 * Returns whether both are SIP URIs and equivalent. An explicit port or significant parameter differs from an absent one,
 * even if it has the default value. Hosts are compared as text, without resolving.
 */
export function isSameUri(one: Uri | null, other: Uri | null): boolean {
  if (one?.kind !== 'sip' || other?.kind !== 'sip') return false;
  return (
    one.scheme === other.scheme &&
    isSameText(one.user, other.user) &&
    isSameText(one.password, other.password) &&
    one.host.toLowerCase() === other.host.toLowerCase() &&
    one.port === other.port &&
    isSameParameters(one.parameters, other.parameters) &&
    headerKey(one) === headerKey(other)
  );
}
