// Maps a gatekeeper's reject reason to an error cause. The detail keeps the reason as the standard spells it, which is
// also how the gatekeeper logs it.

import type { H323Failure } from '../types.ts';

export interface RasFailure extends H323Failure {
  /** The reject reason, if the failure was a reject. */
  readonly reason?: string;
}

const CAUSES: Readonly<Record<string, string>> = {
  calledPartyNotRegistered: 'not-found',
  incompleteAddress: 'not-found',
  noRouteToDestination: 'not-found',
  unallocatedNumber: 'not-found',
  exceedsCallCapacity: 'busy',
  resourceUnavailable: 'unavailable',
  invalidRevision: 'protocol',
  neededFeatureNotSupported: 'protocol',
};

const HINTS: Readonly<Record<string, string>> = {
  duplicateAlias: 'the alias is in use by another terminal, or by an unexpired registration from an earlier run',
  invalidCallSignalAddress: 'check for a NAT on the path',
  requestDenied: 'usually for lack of bandwidth',
  securityDenial: 'a password is missing or wrong, or this alias or address is not allowed',
  terminalExcluded: 'check the gatekeeper identifier, and that the gatekeeper serves this network',
  securityIntegrityFailed: 'check the password',
  securityWrongSyncTime: "the gatekeeper's clock and the local clock differ too much",
};

const ALTERNATES_SHOWN_MAX = 3;

/** `alternates` are the addresses of the alternate gatekeepers that the reject names. */
export function rasRejection(request: string, reason: string, alternates: readonly string[] = []): RasFailure {
  const cause = reason.startsWith('security') ? 'auth-rejected' : (CAUSES[reason] ?? 'rejected');
  const hint = reason in HINTS ? ` (${HINTS[reason]})` : '';
  const named = alternates.slice(0, ALTERNATES_SHOWN_MAX).join(', ');
  const redirect = named === '' ? '' : `; it named the alternate gatekeeper ${named}, which is not followed: register there instead`;
  return { side: 'target', cause, detail: `the gatekeeper rejected the ${request}: ${reason}${hint}${redirect}`, reason };
}

/** Whether the same registration may succeed later. */
export const isTransientRasFailure = ({ cause, reason }: RasFailure): boolean =>
  ['timeout', 'unavailable', 'sockets-exhausted'].includes(cause) || reason === 'duplicateAlias' || reason === 'undefinedReason';
