// Maps EC2 error codes to a `CloudError` (bootstrap/cloud.ts): a cause, which decides between fallback, retry and
// failure, and a hint for the operator. Sources: "Error codes for the Amazon EC2 API" and the common errors of the
// Query API. The table also covers Node's network errors and the SDK's credential errors. An unknown code is shown
// unchanged.

import { untrustedCertificateHint } from '../../../node/base/proxy-settings.ts';
import type { CloudError, CloudErrorCause } from '../../cloud.ts';

interface ErrorCodeRow {
  readonly codes: readonly string[];
  readonly cause: CloudErrorCause;
  readonly hint: string;
}

export const CAPACITY_HINT = 'list more zones or instance types in --on, or use the other market';
const QUOTA_HINT = 'request a higher quota in the Service Quotas console of the region, or launch fewer instances';
const RENEW_HINT = 'renew the credentials (for single sign-on: aws sso login) and try again';

const OPT_IN_HINT =
  'the region may need to be enabled for the account (aws account enable-region), and then only accepts session tokens from its regional STS endpoint (AWS_STS_REGIONAL_ENDPOINTS=regional)';
/** Termination reason for a failure that EC2 attributes to the client. */
const CLIENT_INTERNAL_ERROR = 'Client.InternalError';

/** The instance no longer exists, or is not visible yet. */
export const NO_INSTANCE = ['InvalidInstanceID.NotFound'];
/** The security group does not exist, or is not visible yet. */
export const NO_GROUP = ['InvalidGroup.NotFound', 'InvalidGroupId.NotFound', 'InvalidSecurityGroupID.NotFound'];

export const SERVER_ERROR_CODES = [
  'InternalError',
  'InternalFailure',
  'ServiceUnavailable',
  'Unavailable',
  'RequestTimeout',
  'InsufficientDataError',
];

/** The request needs the default VPC, and the region has none. */
export const NO_DEFAULT_VPC = ['VPCIdNotSpecified', 'DefaultVpcDoesNotExist', 'MissingInput'];
export const SUBNET_HINT = 'set QUILT_AWS_SUBNET=subnet-..., or create a default VPC: aws ec2 create-default-vpc';

export const ec2ErrorRows: readonly ErrorCodeRow[] = [
  // EC2 returns most of these with HTTP 500 or 503. They are matched by code, because a retry does not help.
  {
    codes: [
      ...['InsufficientInstanceCapacity', 'InsufficientHostCapacity', 'InsufficientCapacityOnHost', 'InsufficientCapacity'],
      ...['InsufficientReservedInstanceCapacity', 'InsufficientReservedInstancesCapacity', 'InsufficientVolumeCapacity'],
      ...['InsufficientAddressCapacity', 'InsufficientFreeAddressesInSubnet', 'UnfulfillableCapacity', 'SpotMaxPriceTooLow'],
    ],
    cause: 'capacity',
    hint: CAPACITY_HINT,
  },
  {
    codes: ['VolumeTypeNotAvailableInZone'],
    cause: 'capacity',
    hint: `the zone lacks the volume type that the image or launch template requires: ${CAPACITY_HINT}`,
  },
  {
    codes: ['ReservationCapacityExceeded'],
    cause: 'capacity',
    hint: `the capacity reservation of the launch template is full: enlarge it, or ${CAPACITY_HINT}`,
  },
  {
    codes: ['Unsupported', 'InstanceTypeNotSupported'],
    cause: 'capacity',
    hint: `the zone does not offer the instance type: ${CAPACITY_HINT}`,
  },
  {
    codes: ['VcpuLimitExceeded', 'InstanceLimitExceeded', 'MaxSpotInstanceCountExceeded', 'SpotInstanceCountLimitExceeded'],
    cause: 'quota',
    hint: QUOTA_HINT,
  },
  {
    codes: ['AddressLimitExceeded'],
    cause: 'quota',
    hint: 'release Elastic IP addresses, or request a higher quota in the Service Quotas console',
  },
  { codes: ['VolumeLimitExceeded', 'SecurityGroupLimitExceeded', 'NetworkInterfaceLimitExceeded'], cause: 'quota', hint: QUOTA_HINT },
  {
    codes: [
      'RequestLimitExceeded',
      'Throttling',
      'ThrottlingException',
      'ThrottledException',
      'TooManyRequestsException',
      'EC2ThrottledException',
      'RequestThrottled',
      'RequestThrottledException',
      'SlowDown',
      'BandwidthLimitExceeded',
      'PriorRequestNotComplete',
    ],
    cause: 'throttled',
    hint: 'other clients share the API rate limit of this account; try again in a few minutes',
  },
  { codes: SERVER_ERROR_CODES, cause: 'vendor', hint: 'EC2 had an internal error; check its status page and try again' },
  {
    codes: ['RequestExpired', 'RequestTimeTooSkewed', 'InvalidSignatureException'],
    cause: 'credentials',
    hint: `set this computer's clock (NTP), or ${RENEW_HINT}`,
  },
  { codes: ['ExpiredToken', 'ExpiredTokenException', 'TokenRefreshRequired'], cause: 'credentials', hint: RENEW_HINT },
  {
    codes: ['AuthFailure', 'InvalidClientTokenId', 'UnrecognizedClientException', 'SignatureDoesNotMatch', 'MissingAuthenticationToken'],
    cause: 'credentials',
    hint: `check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE; if they work in other regions, ${OPT_IN_HINT}`,
  },
  {
    codes: ['CredentialsProviderError', 'TokenProviderError', 'ProcessCredentialsError'],
    cause: 'credentials',
    hint: 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE; or run aws sso login',
  },
  {
    codes: ['ERR_INVALID_CHAR'],
    cause: 'credentials',
    hint: 'AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY or AWS_SESSION_TOKEN contains a line break or an invalid character: set it again',
  },
  {
    codes: ['NoCode'],
    cause: 'credentials',
    hint: 'run the command in a terminal to enter the MFA code, or log in first: eval "$(aws configure export-credentials --format env)"',
  },
  {
    codes: ['OptInRequired', 'PendingVerification', 'Blocked'],
    cause: 'permission',
    hint: `the account may not use this region or EC2 yet: ${OPT_IN_HINT}`,
  },
  {
    codes: ['OperationNotPermitted'],
    cause: 'permission',
    hint: 'if the instance has termination protection, run: aws ec2 modify-instance-attribute --no-disable-api-termination (and --no-disable-api-stop) --instance-id i-...',
  },
  {
    codes: [CLIENT_INTERNAL_ERROR, 'CustomerKeyHasBeenRevoked'],
    cause: 'permission',
    hint: 'usually the KMS key that encrypts a volume may not be used: docs/operate/cloud.md lists the required permissions',
  },
  {
    codes: ['UnauthorizedOperation', 'AccessDenied', 'AccessDeniedException', 'Client.UnauthorizedOperation'],
    cause: 'permission',
    hint: 'give the IAM user the policy from quilt-swarm doctor --cloud aws --permissions; that policy only allows instance roles named quilt-...',
  },
  {
    codes: ['AuthFailure.ServiceLinkedRoleCreationNotPermitted'],
    cause: 'permission',
    hint: 'run once per account: aws iam create-service-linked-role --aws-service-name spot.amazonaws.com',
  },
  {
    codes: ['InvalidAMIID.NotFound', 'InvalidAMIID.Malformed', 'InvalidAMIID.Unavailable', 'InvalidParameter.ImageId'],
    cause: 'not-found',
    hint: 'images are regional: use an ami-... from this region, or omit --image',
  },
  {
    codes: ['InvalidKeyPair.NotFound'],
    cause: 'not-found',
    hint: 'the key pair in QUILT_AWS_KEY_NAME does not exist in this region',
  },
  {
    codes: [
      ...['InvalidLaunchTemplateName.NotFoundException', 'InvalidLaunchTemplateId.NotFound', 'InvalidLaunchTemplateId.Malformed'],
      'InvalidLaunchTemplateId.VersionNotFound',
    ],
    cause: 'not-found',
    hint: 'the template in QUILT_AWS_LAUNCH_TEMPLATE does not exist in this region',
  },
  {
    codes: ['InvalidSubnetID.NotFound', 'InvalidSubnetId.NotFound', 'InvalidSubnet'],
    cause: 'not-found',
    hint: 'a subnet in QUILT_AWS_SUBNET no longer exists: list the existing ones with aws ec2 describe-subnets',
  },
  {
    codes: ['InvalidInstanceType', 'InvalidInstanceType.NotFound'],
    cause: 'not-found',
    hint: 'use an instance type that the region offers',
  },
  {
    codes: [...NO_INSTANCE, ...NO_GROUP, 'InvalidAllocationID.NotFound', 'InvalidAssociationID.NotFound'],
    cause: 'not-found',
    hint: 'the resource is not visible yet, or was deleted: try again',
  },
  {
    codes: NO_DEFAULT_VPC,
    cause: 'invalid',
    hint: `the region has no default VPC: ${SUBNET_HINT}`,
  },
  {
    codes: ['IdempotentParameterMismatch', 'IdempotentInstanceTerminated'],
    cause: 'invalid',
    hint: 'this run ID was already launched with different parameters: use a new one, or clean it up with quilt-swarm reap',
  },
  {
    codes: ['ENOTFOUND', 'EAI_AGAIN'],
    cause: 'unreachable',
    hint: 'check the region, AWS_ENDPOINT_URL_EC2 and DNS',
  },
  {
    codes: [
      'ECONNREFUSED',
      'ECONNRESET',
      'EPIPE',
      'ETIMEDOUT',
      'EHOSTUNREACH',
      'ENETUNREACH',
      'TimeoutError',
      'NetworkingError',
      'ProxyError',
      'UND_ERR_SOCKET',
    ],
    cause: 'unreachable',
    hint: 'check the network, any proxy, and AWS_ENDPOINT_URL_EC2',
  },
];

const rowByCode: ReadonlyMap<string, ErrorCodeRow> = new Map(ec2ErrorRows.flatMap((row) => row.codes.map((code) => [code, row] as const)));
/** Patterns for codes that are not in the table. Invalid IDs and parameters would fail again on a retry. */
const CODE_PATTERNS: readonly (readonly [RegExp, CloudErrorCause, string | null])[] = [
  [/^Insufficient/, 'capacity', CAPACITY_HINT],
  [/LimitExceeded$/, 'quota', QUOTA_HINT],
  [/^(Client\.|Invalid|Missing|Unknown|Malformed|Unsupported)/, 'invalid', null],
];
/** Clock skew above which AWS rejects signatures. */
const SKEW_MS_MAX = 5 * 60_000;

/** A `CloudError` with the EC2 error code. */
export interface Ec2Error extends CloudError {
  readonly providerCode: string;
  /** True for HTTP 500, 502, 503 or 504 without a known EC2 code. A retry may succeed. */
  readonly isTransient: boolean;
}

/** Returns an error in the request or in the operator's settings, which no call has reported. */
export function requestError(message: string, hint: string, cause: CloudErrorCause = 'invalid'): CloudError {
  return { code: 'QUILT_AWS_ORDER', message, hint, cause };
}

/** EC2 has no dedicated code for this error. */
const NO_PROFILE_HINT =
  'the profile in QUILT_AWS_INSTANCE_PROFILE does not exist in this account, or was only just created: check with aws iam list-instance-profiles';

/** EC2 reports this as InvalidParameterCombination. Like a quota, it rules out the type in every zone, but not the other types. */
const NOT_IN_FREE_PLAN = /instance type is not eligible for Free Tier/;
const FREE_PLAN_ROW: ErrorCodeRow = {
  codes: [],
  cause: 'quota',
  hint: 'an account on the free plan may launch only a few instance types: use c7i-flex.large or m7i-flex.large in --on, or upgrade to the paid plan',
};

/** No user policy can override an organization's explicit deny. */
const DENIED_HINT =
  'a policy explicitly denies this: usually an organization policy that requires tags (QUILT_AWS_TAGS=NAME=VALUE,...) or an approved image (,image=ami-... in --on), or restricts regions or instance types';
const NOT_EC2_HINT = 'another server responded instead of EC2: check for a proxy or firewall, and check AWS_ENDPOINT_URL_EC2';
/** Matches the SDK's messages for a response that is not in the API's format. */
const NOT_EC2_RESPONSE = /\$response|Deserialization error/;

const TRANSIENT_STATUSES = [500, 502, 503, 504];

interface ErrorLike {
  readonly name?: string;
  readonly code?: string;
  readonly message?: string;
  readonly $metadata?: { readonly httpStatusCode?: number };
  readonly $response?: { readonly statusCode?: number; readonly headers?: Readonly<Record<string, string>> };
}

/**
 * Converts a termination reason (StateReason.Code) to a code in the table. The Client prefix is kept where the bare
 * code would blame EC2 or is unknown.
 */
export function codeOfStateReason(code: string): string {
  const name = code.replace(/^(Server|Client)\./, '');
  const isKnown = rowByCode.has(name) && rowByCode.get(name)?.cause !== 'vendor';
  return code.startsWith('Client.') && !isKnown ? code : name;
}

/** Returns the AWS error code, or the system error code for a network error. */
export function awsErrorCodeOf(error: unknown): string {
  const { name = 'Error', code, message } = error as ErrorLike;
  // The SSO client keeps only the text of a network error, and calls it a lack of credentials.
  if (message?.startsWith('ProxyError:')) return 'ProxyError';
  return !rowByCode.has(name) && code !== undefined && rowByCode.has(code) ? code : name;
}

/**
 * Converts an SDK error for `action`. The local time `wallNowMs` is compared with the response's Date header to
 * distinguish clock skew from bad credentials.
 */
export function toEc2Error(action: string, error: unknown, wallNowMs: number): Ec2Error {
  const providerCode = awsErrorCodeOf(error);
  const { message = '', $metadata, $response } = error as ErrorLike;
  const status = $metadata?.httpStatusCode ?? $response?.statusCode ?? 0;
  const isTransient = !rowByCode.has(providerCode) && TRANSIENT_STATUSES.includes(status);
  const codeRow = rowByCode.get(providerCode) ?? (isTransient ? rowByCode.get('InternalError') : undefined);
  const row = NOT_IN_FREE_PLAN.test(message) ? FREE_PLAN_ROW : codeRow;
  const [, patternCause = 'vendor', patternHint = null] = CODE_PATTERNS.find(([pattern]) => pattern.test(providerCode)) ?? [];
  const cause = row?.cause ?? patternCause;
  const fallbackHint = /iamInstanceProfile/.test(message) ? NO_PROFILE_HINT : 'look up the code in "Error codes for the Amazon EC2 API"';
  const isNonEc2Response = NOT_EC2_RESPONSE.test(message);
  const hint = isNonEc2Response
    ? NOT_EC2_HINT
    : /explicit deny/.test(message)
      ? DENIED_HINT
      : (untrustedCertificateHint(message) ?? row?.hint ?? patternHint ?? fallbackHint);
  const base = { code: `QUILT_AWS_${cause.replace('-', '_').toUpperCase()}` as const, providerCode, cause, isTransient };
  const name = isTransient ? `HTTP ${status}` : providerCode;
  const text = `aws ${action}: ${name}: ${isNonEc2Response ? 'the response is not from EC2' : message.slice(0, 500)}`;
  const skewMs = cause === 'credentials' ? wallNowMs - Date.parse($response?.headers?.date ?? '') : 0;
  if (Number.isNaN(skewMs)) return { ...base, message: text, hint };
  // EC2 also returns RequestExpired for expired credentials.
  if (Math.abs(skewMs) <= SKEW_MS_MAX) return { ...base, message: text, hint: providerCode === 'RequestExpired' ? RENEW_HINT : hint };
  const seconds = Math.round(Math.abs(skewMs) / 1000);
  const skewMessage = `this computer's clock is ${seconds} s ${skewMs > 0 ? 'ahead of' : 'behind'} AWS's`;
  return { ...base, message: `${text}; ${skewMessage}`, hint: "set this computer's clock (NTP) and try again" };
}
