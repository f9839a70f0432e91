// Classifies OpenStack errors for a launch: fall back to another zone or flavor (capacity, quota), retry (throttled),
// or fail.
//
// Each service has a different error format: Nova {"forbidden": {message}}, Keystone {"error": {message}}, Neutron
// {"NeutronError": {type, message}}, and Glance HTML. A scheduling failure is not an API error but a server in status
// ERROR with a `fault`. Nova distinguishes quota from permission errors only in the message text, so that is matched.

import { parseRetryAfterMs } from '../../../node/base/retry.ts';
import type { Refusal, RefusalCause } from '../../cloud.ts';

export interface VendorError {
  /** HTTP status, or null if there was no response. */
  readonly status: number | null;
  /** The top-level key or `type` of the error body, or empty. */
  readonly word: string;
  readonly message: string;
  /** From Retry-After or Nova's `retryAfter`, or null. */
  readonly retryAfterMs: number | null;
}

const NEUTRON_CAPACITY = /^(IpAddressGenerationFailure|ExternalIpAddressExhausted|NoMoreIps|NoNetworkAvailable)$/i;
const NO_ROOM =
  /no valid host|exceeded maximum number of retries|no (more|fixed|free) ip|ip address(es)? (is |are )?(not )?available|insufficient (compute )?resources/i;

export function causeOf({ status, word, message, retryAfterMs }: VendorError): RefusalCause {
  if (status === null) return 'unreachable';
  if (word === 'OverQuota') return 'quota';
  if (NEUTRON_CAPACITY.test(word)) return 'capacity';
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
export const causeOfFault = (message: string): RefusalCause => {
  if (NO_ROOM.test(message)) return 'capacity';
  return /quota|maximum number of ports/i.test(message) ? 'quota' : 'vendor';
};

const HINTS: Readonly<Record<RefusalCause, string>> = {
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

export const codeOf = (cause: RefusalCause): `QUILT_${string}` => `QUILT_OS_${cause.toUpperCase().replace('-', '_')}`;

const OWN_AUTHORITY_HINT = 'set OS_CACERT, or cacert in clouds.yaml, to the file of the CA that signed the certificate';

/** `action` describes the failed call to the operator. */
export function refusalOf(vendor: string, doing: string, error: VendorError): Refusal {
  const cause = causeOf(error);
  const hint = cause === 'unreachable' && /certificate/i.test(error.message) ? OWN_AUTHORITY_HINT : HINTS[cause];
  return { code: codeOf(cause), message: `${vendor}: ${doing}: ${error.message.slice(0, 500)}`, hint, cause };
}

export function refusal(vendor: string, cause: RefusalCause, message: string, hint: string = HINTS[cause]): Refusal {
  return { code: codeOf(cause), message: `${vendor}: ${message.slice(0, 500)}`, hint, cause };
}

/** Whether the call may have been executed despite the error. A retry may succeed. */
export const isUnclear = ({ status }: VendorError): boolean => status === null || status >= 500;

export function errorIn(status: number, text: string, retryAfter: string | null): VendorError {
  const given = { status, retryAfterMs: parseRetryAfterMs(retryAfter) };
  try {
    const [[key, value] = ['', null]] = Object.entries(JSON.parse(text) as Readonly<Record<string, unknown>>);
    const { type, message, retryAfter: waits } = (typeof value === 'object' ? (value ?? {}) : {}) as Readonly<Record<string, unknown>>;
    const waitsS = Number(waits ?? Number.NaN);
    return {
      ...given,
      retryAfterMs: given.retryAfterMs ?? (waitsS > 0 ? waitsS * 1000 : null),
      word: typeof type === 'string' ? type : key,
      message: typeof message === 'string' ? message : `status ${status}`,
    };
  } catch {
    return { ...given, word: '', message: `status ${status}` };
  }
}
