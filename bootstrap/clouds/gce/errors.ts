// Classifies GCE errors for a launch: fall back to another zone or type (capacity, quota), retry (throttled), or fail.
// GCE reports an error in three places: the HTTP status, `reason` in the error body, and `code` in an operation's error
// (cloud.google.com/compute/docs/troubleshooting). The message text is matched only where there is no specific code.

import type { Problem } from '../../../node/base/errors.ts';
import { untrustedCertificateHint } from '../../../node/base/proxy-settings.ts';
import type { CloudError, CloudErrorCause } from '../../cloud.ts';

export interface GceApiError {
  /** HTTP status, or null for an operation or network error. */
  readonly status: number | null;
  /** The `reason` or `code`, or empty if there is none. */
  readonly reason: string;
  readonly message: string;
}

const CAUSES_BY_REASON: ReadonlyArray<readonly [RegExp, CloudErrorCause]> = [
  [/^(ZONE_)?RESOURCE_POOL_EXHAUSTED|^STOCKOUT$|^resourcePoolExhausted$|^insufficientCapacity$/i, 'capacity'],
  [
    /^rateLimitExceeded$|^userRateLimitExceeded$|^RATE_LIMIT_EXCEEDED$|^resourceNotReady$|^RESOURCE_NOT_READY$|^RESOURCE_OPERATION_RATE_EXCEEDED$/i,
    'throttled',
  ],
  [/^quotaExceeded$|^QUOTA_EXCEEDED$|^LIMIT_EXCEEDED$/i, 'quota'],
  [/^authError$|^UNAUTHENTICATED$/i, 'credentials'],
  [/^notFound$|^RESOURCE_NOT_FOUND$/i, 'not-found'],
  [/^UNSUPPORTED_OPERATION$/i, 'invalid'],
  [/^forbidden$|^accessNotConfigured$|^insufficientPermissions$|^PERMISSIONS_ERROR$/i, 'permission'],
];

/** An insert reports this as 400 `invalid`. Few machine families exist in every zone of a region. */
const NOT_IN_ZONE = /does not exist in zone/;

export function gceErrorCause({ status, reason, message }: GceApiError): CloudErrorCause {
  if (NOT_IN_ZONE.test(message)) return 'not-found';
  const match = CAUSES_BY_REASON.find(([pattern]) => pattern.test(reason));
  if (match !== undefined) return match[1];
  if (status === null) return reason === 'network' ? 'unreachable' : 'vendor';
  if (status === 401) return 'credentials';
  if (status === 403) return 'permission';
  if (status === 404) return 'not-found';
  if (status === 429) return 'throttled';
  return status >= 400 && status < 500 ? 'invalid' : 'vendor';
}

const HINTS: Readonly<Record<CloudErrorCause, string>> = {
  capacity: 'list more zones or machine types in --on, or try again later',
  quota:
    'request a higher quota (console: IAM & Admin, Quotas), or launch fewer instances; quilt-swarm doctor --cloud gce shows the quotas',
  throttled: 'wait a minute and launch again',
  credentials: "log in again or use a new key file, and check this computer's clock",
  permission:
    'grant the service account the Compute Instance Admin and Compute Security Admin roles in this project, and enable the Compute Engine API',
  'not-found': 'check the region, zone, type, image and project in the console',
  invalid: "see Google's error message above",
  unreachable: "check this computer's network connection and QUILT_GCE_ENDPOINT",
  vendor: 'check the Google Cloud status page, and try again',
};

/** The remedies for organization policies, by constraint. */
export const CONSTRAINT_REMEDIES: Readonly<Record<string, string>> = {
  'compute.vmExternalIpAccess': 'add ,address=none to --on',
  'compute.requireShieldedVm': 'add ,secure-boot to --on, with an image that supports it',
  'compute.trustedImageProjects': 'add an approved image with cloud-init to --on, as in ,image=projects/PROJECT/global/images/NAME',
  'gcp.resourceLocations': 'choose a region that your organization allows',
};

function constraintRemedyOf({ message }: GceApiError): string | undefined {
  const [, constraint] = /constraints\/(\w+(?:\.\w+)+)/i.exec(message) ?? [];
  return (
    constraint && (CONSTRAINT_REMEDIES[constraint] ?? `ask an administrator for an exception from the organization policy ${constraint}`)
  );
}

/** A resource with this name exists. The caller must fetch it to see whether it is the requested one. */
export const ALREADY_EXISTS = 'QUILT_GCE_EXISTS';
const isAlreadyExistsError = ({ reason }: GceApiError): boolean => /^alreadyExists$|^RESOURCE_ALREADY_EXISTS$/.test(reason);

/** `action` describes the failed call to the operator. */
export function toGceError(action: string, error: GceApiError): CloudError {
  const cause = gceErrorCause(error);
  const detail = [error.reason, error.message].filter((each) => each !== '').join(': ');
  const code = isAlreadyExistsError(error) ? ALREADY_EXISTS : (`QUILT_GCE_${cause.toUpperCase().replace('-', '_')}` as const);
  return {
    code,
    message: `gce: ${action}: ${detail.slice(0, 500)}`,
    hint: constraintRemedyOf(error) ?? untrustedCertificateHint(error.message) ?? HINTS[cause],
    cause,
  };
}

/** Whether the error concerns `onHostMaintenance`, whose valid value depends on the machine type and size. */
export const isMaintenancePolicyError = ({ message }: CloudError): boolean => /onHostMaintenance|live migration/i.test(message);

/** Converts a failure to get a token, keeping its message and hint. */
export const gceCredentialsError = (action: string, [problem]: readonly Problem[]): CloudError => ({
  ...toGceError(action, { status: 401, reason: '', message: problem?.message ?? '' }),
  ...(problem?.hint === undefined ? {} : { hint: problem.hint }),
});

export const isTransientGceError = (cause: CloudErrorCause, { status }: GceApiError): boolean =>
  cause === 'throttled' || cause === 'unreachable' || (status !== null && status >= 500 && cause === 'vendor');
