// From a gatekeeper's reason, or its silence, to what the report says: one word for the cause, with the reason beside it
// as the standard spells it, which is what the gatekeeper's log has.

import type { H323Failure } from '../types.ts';

export interface RasFailure extends H323Failure {
  /** Of a reject. */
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
  duplicateAlias: 'another terminal has the alias, or one of an earlier run whose registration has not run out',
  invalidCallSignalAddress: 'is there a NAT on the way?',
  requestDenied: 'mostly for lack of bandwidth',
  securityDenial: 'a password is missing or wrong, or this alias or address is not allowed',
  terminalExcluded: 'is its identifier right, and does it serve this network?',
  securityIntegrityFailed: 'is the password right?',
  securityWrongSyncTime: 'its clock and ours differ too much',
};

export const targetFailure = (cause: string, detail: string): RasFailure => ({ side: 'target', cause, detail });

export function rejection(request: string, reason: string): RasFailure {
  const cause = reason.startsWith('security') ? 'auth-rejected' : (CAUSES[reason] ?? 'rejected');
  const hint = reason in HINTS ? ` (${HINTS[reason]})` : '';
  return { side: 'target', cause, detail: `the gatekeeper rejected the ${request}: ${reason}${hint}`, reason };
}

/** Whether the same registration may go well later. */
export const isPassing = ({ cause, reason }: RasFailure): boolean =>
  ['timeout', 'unavailable', 'sockets-exhausted'].includes(cause) || reason === 'duplicateAlias' || reason === 'undefinedReason';
