// From a ReleaseComplete, or from what went wrong below it, to what the report says, and from our reasons to the wire.
// The reason of H.225.0 says more than the cause of Q.850 and goes first; a peer may give either, both or none.

import { networkCause } from '../base/network-cause.ts';
import type { H323Failure, Refusal } from './types.ts';

/** What our ReleaseComplete says. */
export interface Release {
  readonly cause: number;
  readonly reason?: string;
}

export const releases = {
  normal: { cause: 16 },
  forwarded: { cause: 16, reason: 'facilityCallDeflection' },
  busy: { cause: 17 },
  'not-found': { cause: 1 },
  declined: { cause: 21 },
  unavailable: { cause: 41 },
  overload: { cause: 42 },
  unadmitted: { cause: 127, reason: 'noPermission' },
  incompatible: { cause: 88 },
  timeout: { cause: 102 },
  protocol: { cause: 111 },
} as const satisfies Record<Refusal, Release> & Record<string, Release>;

const meanings: Readonly<Record<string, readonly (string | number)[]>> = {
  busy: ['inConf', 17],
  declined: ['destinationRejection', 16, 21],
  'not-found': ['unreachableDestination', 'calledPartyNotRegistered', 'badFormatAddress', 'invalidCID', 1, 2, 3, 22, 28],
  unavailable: ['gatekeeperResources', 'gatewayResources', 'unreachableGatekeeper', 'adaptiveBusy', 19, 20, 27, 34, 38, 41, 42, 44, 47],
  'no-bandwidth': ['noBandwidth'],
  'no-common-codec': [58, 65, 88],
  timeout: [18, 102],
  'auth-rejected': ['securityDenied', 'securityError'],
  rejected: ['noPermission', 'callerNotRegistered'],
  protocol: ['invalidRevision', 'neededFeatureNotSupported', 81, 95, 96, 97, 98, 99, 100, 101, 111],
};
const words = new Map<string | number | undefined, string>(
  Object.entries(meanings).flatMap(([word, keys]) => keys.map((key) => [key, word] as const)),
);

export const targetFailure = (cause: string, detail: string): H323Failure => ({ side: 'target', cause, detail });

export function releaseFailure({ reason, cause }: Partial<Release>): H323Failure {
  const detail = `ReleaseComplete${reason === undefined ? '' : `, ${reason}`}${cause === undefined ? '' : `, Q.850 cause ${cause}`}`;
  return targetFailure(words.get(reason) ?? words.get(cause) ?? 'rejected', detail);
}

/** `code` is the system's. */
export function socketFailure(code: string, place: string): H323Failure {
  // We ask for no port by number: none is left.
  return { ...networkCause({ code: code === 'EADDRINUSE' ? 'EADDRNOTAVAIL' : code }), detail: `${place}: ${code}` };
}
