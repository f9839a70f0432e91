// Classifies OpenStack errors for a launch: fall back to another zone or flavor (capacity, quota), retry (throttled),
// or fail.
//
// Each service has a different error format: Nova {"forbidden": {message}}, Keystone {"error": {message}}, Neutron
// {"NeutronError": {type, message}}, and Glance HTML. A scheduling failure is not an API error but a server in status
// ERROR with a `fault`. Nova distinguishes quota from permission errors only in the message text, so that is matched.

import { parseRetryAfterMs } from '../../../node/base/backoff.ts';
import type { CloudError, CloudErrorCause } from '../../cloud.ts';

export interface OpenStackApiError {
  /** HTTP status, or null if there was no response. */
  readonly status: number | null;
  /** The top-level key or `type` of the error body, or empty. */
  readonly reason: string;
  readonly message: string;
  /** From Retry-After or Nova's `retryAfter`, or null. */
  readonly retryAfterMs: number | null;
}

const NEUTRON_CAPACITY = /^(IpAddressGenerationFailure|ExternalIpAddressExhausted|NoMoreIps|NoNetworkAvailable)$/i;
const NO_CAPACITY =
  /no valid host|exceeded maximum number of retries|no (more|fixed|free) ip|ip address(es)? (is |are )?(not )?available|insufficient (compute )?resources/i;

export function openStackErrorCause({ status, reason, message, retryAfterMs }: OpenStackApiError): CloudErrorCause {
  if (status === null) return 'unreachable';
  if (reason === 'OverQuota') return 'quota';
  if (NEUTRON_CAPACITY.test(reason)) return 'capacity';
  if (status === 401) return 'credentials';
  if (status === 403) return /quota/i.test(message) ? 'quota' : 'permission';
  if (status === 404) return 'not-found';
  // Old Nova versions and Rackspace return 413 for both quota and rate limits. Only a rate limit has a retry time.
  if (status === 413) return retryAfterMs === null ? 'quota' : 'throttled';
  if (status === 429) return 'throttled';
  if (/availability zone is not available/i.test(message)) return 'not-found';
  return status >= 400 && status < 500 ? 'invalid' : 'vendor';
}

/** Classifies the fault of a server in status ERROR. */
export const causeOfFault = (message: string): CloudErrorCause => {
  if (NO_CAPACITY.test(message)) return 'capacity';
  return /quota|maximum number of ports/i.test(message) ? 'quota' : 'vendor';
};

const HINTS: Readonly<Record<CloudErrorCause, string>> = {
  capacity: 'list more zones or flavors in --on, or try again later',
  quota: 'request a higher quota from the provider, or launch fewer instances; quilt-swarm doctor --cloud shows the quotas',
  throttled: 'wait a minute and launch again',
  credentials:
    'check the OS_* (or RACKSPACE_*) variables: user, password, project and their domains; an application credential may have expired',
  permission: 'the user needs the member role in this project, and an application credential must not be restricted to other calls',
  'not-found': 'check the region, zone, flavor, image and network in the console',
  invalid: "see the provider's error message above",
  unreachable: "check this computer's network connection and OS_AUTH_URL",
  vendor: "check the provider's status page, and try again",
};

export const openStackErrorCode = (cause: CloudErrorCause): `QUILT_${string}` => `QUILT_OS_${cause.toUpperCase().replace('-', '_')}`;

const PRIVATE_CA_HINT = 'set OS_CACERT, or cacert in clouds.yaml, to the file of the CA that signed the certificate';

/** `action` describes the failed call to the operator. */
export function toOpenStackError(provider: string, action: string, error: OpenStackApiError): CloudError {
  const cause = openStackErrorCause(error);
  const hint = cause === 'unreachable' && /certificate/i.test(error.message) ? PRIVATE_CA_HINT : HINTS[cause];
  return { code: openStackErrorCode(cause), message: `${provider}: ${action}: ${error.message.slice(0, 500)}`, hint, cause };
}

export function openStackError(provider: string, cause: CloudErrorCause, message: string, hint: string = HINTS[cause]): CloudError {
  return { code: openStackErrorCode(cause), message: `${provider}: ${message.slice(0, 500)}`, hint, cause };
}

/** Whether the call may have been executed despite the error. A retry may succeed. */
export const isAmbiguousOpenStackError = ({ status }: OpenStackApiError): boolean => status === null || status >= 500;

export function parseOpenStackError(status: number, text: string, retryAfter: string | null): OpenStackApiError {
  const base = { status, retryAfterMs: parseRetryAfterMs(retryAfter) };
  try {
    const [[key, value] = ['', null]] = Object.entries(JSON.parse(text) as Readonly<Record<string, unknown>>);
    const {
      type,
      message,
      retryAfter: bodyRetryAfter,
    } = (typeof value === 'object' ? (value ?? {}) : {}) as Readonly<Record<string, unknown>>;
    const retryAfterS = Number(bodyRetryAfter ?? Number.NaN);
    return {
      ...base,
      retryAfterMs: base.retryAfterMs ?? (retryAfterS > 0 ? retryAfterS * 1000 : null),
      reason: typeof type === 'string' ? type : key,
      message: typeof message === 'string' ? message : `status ${status}`,
    };
  } catch {
    return { ...base, reason: '', message: `status ${status}` };
  }
}
