// Maps ReleaseComplete messages and transport errors to error causes, and local reasons to ReleaseComplete fields. The
// H.225.0 reason is more specific than the Q.850 cause and takes precedence. A peer may send either, both or neither.

import { networkCause } from '../../base/network-cause.ts';
import type { H323Failure, H323RejectReason } from './types.ts';

/** Fields of an outgoing ReleaseComplete. */
export interface ReleaseReason {
  readonly cause: number;
  readonly reason?: string;
}

export const releaseReasons = {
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
} as const satisfies Record<H323RejectReason, ReleaseReason> & Record<string, ReleaseReason>;

const codesByCause: Readonly<Record<string, readonly (string | number)[]>> = {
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
const causeByCode = new Map<string | number | undefined, string>(
  Object.entries(codesByCause).flatMap(([errorCause, keys]) => keys.map((key) => [key, errorCause] as const)),
);

/** The causes that gateways and bridges commonly send. */
const Q850_NAMES: Readonly<Record<number, string>> = {
  1: 'unallocated number',
  3: 'no route to destination',
  16: 'normal call clearing',
  17: 'user busy',
  18: 'no user responding',
  19: 'no answer from user',
  20: 'subscriber absent',
  21: 'call rejected',
  27: 'destination out of order',
  28: 'invalid number format',
  31: 'normal, unspecified',
  34: 'no circuit available',
  38: 'network out of order',
  41: 'temporary failure',
  42: 'switching equipment congestion',
  47: 'resource unavailable',
  65: 'bearer capability not implemented',
  88: 'incompatible destination',
  102: 'recovery on timer expiry',
  111: 'protocol error',
  127: 'interworking, unspecified',
};
const causeText = (cause: number): string => `Q.850 cause ${cause}${cause in Q850_NAMES ? ` (${Q850_NAMES[cause]})` : ''}`;

export const targetFailure = (cause: string, detail: string): H323Failure => ({ side: 'target', cause, detail });

export function releaseFailure({ reason, cause }: Partial<ReleaseReason>): H323Failure {
  const detail = `ReleaseComplete${reason === undefined ? '' : `, ${reason}`}${cause === undefined ? '' : `, ${causeText(cause)}`}`;
  // Asterisk sends the reason noBandwidth for any kind of congestion.
  const byReason = reason === 'noBandwidth' && cause === releaseReasons.overload.cause ? undefined : causeByCode.get(reason);
  return targetFailure(byReason ?? causeByCode.get(cause) ?? 'rejected', detail);
}

/** `code` is the system's error code. `address` is the peer's; where it is null, `name` describes the socket. */
export function socketFailure(code: string, address: string | null, name: string): H323Failure {
  // No specific port is requested, so EADDRINUSE means that none is free.
  return {
    ...networkCause({ code: code === 'EADDRINUSE' ? 'EADDRNOTAVAIL' : code }),
    detail: `${address ?? name}: ${code}`,
    fields: { code, ...(address !== null && { address }) },
  };
}
