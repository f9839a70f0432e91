// Maps S3 client exceptions to causes and hints. It matches Amazon's error names (S3 API reference, "Error responses")
// and those of S3-compatible stores, and falls back to the HTTP status, which is all that a HEAD request returns. A
// response that is not S3 XML indicates a wrong endpoint rather than a broken store: this is the most common
// misconfiguration, and the SDK reports it as a syntax error.

import { untrustedCertificateHint } from '../base/proxy-settings.ts';
import { type StoreCause, type StoreProblem, storeFailure } from '../results/storage/artifacts/store.ts';

/** The inspected fields of an SDK exception. All are optional, because any value can be thrown. */
interface SdkError {
  readonly name?: string;
  readonly message?: string;
  readonly code?: string;
  readonly Code?: string;
  readonly cause?: { readonly code?: string };
  readonly $metadata?: { readonly httpStatusCode?: number };
}

export interface S3ProblemContext {
  readonly bucket: string;
  /** The operation and its object, for the message. */
  readonly operation: string;
  /** The endpoint configured by the operator, or null for the AWS default. */
  readonly endpoint: string | null;
}

const CAUSE_BY_NAME: Readonly<Record<string, StoreCause>> = {
  NoSuchBucket: 'bucket-missing',
  NoSuchKey: 'not-found',
  AccessDenied: 'denied',
  AllAccessDisabled: 'denied',
  AccountProblem: 'denied',
  MethodNotAllowed: 'denied',
  InvalidAccessKeyId: 'credentials',
  SignatureDoesNotMatch: 'credentials',
  InvalidClientTokenId: 'credentials',
  ExpiredToken: 'credentials',
  InvalidToken: 'credentials',
  CredentialsProviderError: 'credentials',
  TokenRefreshRequired: 'credentials',
  RequestTimeTooSkewed: 'clock-skew',
  RequestExpired: 'clock-skew',
  BadDigest: 'corrupt',
  InvalidDigest: 'corrupt',
  XAmzContentSHA256Mismatch: 'corrupt',
  IncompleteBody: 'corrupt',
  SlowDown: 'throttled',
  Throttling: 'throttled',
  ThrottlingException: 'throttled',
  TooManyRequests: 'throttled',
  RequestLimitExceeded: 'throttled',
  ServiceUnavailable: 'throttled',
  TimeoutError: 'slow',
  RequestTimeout: 'slow',
  QuotaExceeded: 'full',
  InsufficientStorage: 'full',
  EntityTooLarge: 'full',
  PermanentRedirect: 'wrong-endpoint',
  AuthorizationHeaderMalformed: 'wrong-endpoint',
  IllegalLocationConstraintException: 'wrong-endpoint',
  SyntaxError: 'wrong-endpoint',
  ProxyError: 'unreachable',
  AbortError: 'aborted',
};
const UNREACHABLE_CODES =
  /^(ECONNREFUSED|ECONNRESET|ENOTFOUND|EAI_AGAIN|EHOSTUNREACH|ENETUNREACH|EPIPE|EPROTO|ERR_TLS\w*|ERR_SSL\w*|CERT_\w+|DEPTH_ZERO\w*|UNABLE_TO\w+|SELF_SIGNED\w*)$/;

export function s3CauseOf(error: unknown): StoreCause {
  const { name = '', message = '', Code = '', code, cause, $metadata } = error as SdkError;
  const systemCode = code ?? cause?.code ?? '';
  // Checked before the name, because the SDK reports a reset connection as a TimeoutError.
  if (UNREACHABLE_CODES.test(systemCode)) return 'unreachable';
  const causeByName = CAUSE_BY_NAME[name] ?? CAUSE_BY_NAME[Code];
  if (causeByName !== undefined) return causeByName;
  if (systemCode === 'ETIMEDOUT' || systemCode === 'ESOCKETTIMEDOUT') return 'slow';
  // The HTTP parser failed, so the server speaks another protocol.
  if (systemCode.startsWith('HPE_')) return 'wrong-endpoint';
  const status = $metadata?.httpStatusCode;
  // A web page instead of S3 XML. With a 5xx status, it may come from a proxy in front of the correct store.
  if (/XML parse error/.test(message) && (status === undefined || status < 500)) return 'wrong-endpoint';
  return causeOfStatus(status, name);
}

function causeOfStatus(status: number | undefined, name: string): StoreCause {
  if (status === undefined) return 'store-fault';
  if ((status >= 300 && status < 400) || status === 405) return 'wrong-endpoint';
  if (status === 401) return 'credentials';
  if (status === 403) return 'denied';
  if (status === 404) return name === 'NotFound' ? 'not-found' : 'wrong-endpoint';
  if (status === 429 || status === 503) return 'throttled';
  if (status === 507) return 'full';
  if (status === 408) return 'slow';
  return status >= 500 || status === 409 || status === 400 || name.startsWith('NoSuchUpload') ? 'store-fault' : 'invalid';
}

/** Returns whether the error invalidates the saved upload state, so that the upload must restart. */
export function isUploadLost(error: unknown): boolean {
  const { name = '', Code = '' } = error as SdkError;
  return [name, Code].some((errorName) => ['NoSuchUpload', 'InvalidPart', 'InvalidPartOrder', 'EntityTooSmall'].includes(errorName));
}

export function s3ProblemOf(error: unknown, context: S3ProblemContext): StoreProblem {
  const cause = s3CauseOf(error);
  const { name = 'Error', message = String(error) } = error as SdkError;
  const description = `s3://${context.bucket}: ${context.operation}: ${name}: ${(message.split('\n')[0] ?? '').slice(0, 300)}`;
  return storeFailure(cause, description, untrustedCertificateHint(message) ?? s3HintFor(cause, context)).problems[0] as StoreProblem;
}

export function s3HintFor(cause: StoreCause, { bucket, endpoint }: Omit<S3ProblemContext, 'operation'>): string {
  const endpointDescription =
    endpoint === null ? 'the default AWS endpoint (AWS_ENDPOINT_URL_S3 is not set)' : `AWS_ENDPOINT_URL_S3=${endpoint}`;
  const hints: Record<StoreCause, string> = {
    'bucket-missing': `create the bucket ${bucket}, or correct its name; using ${endpointDescription}`,
    credentials:
      'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (and AWS_SESSION_TOKEN for temporary credentials) to credentials that are valid for this store',
    denied: `grant this key s3:ListBucket on ${bucket}, and s3:PutObject, s3:GetObject, s3:DeleteObject, s3:AbortMultipartUpload, s3:ListMultipartUploadParts on its objects`,
    unreachable: `check that the host is reachable and its certificate is trusted; using ${endpointDescription}`,
    'wrong-endpoint': `the server is not the S3 endpoint of this bucket: correct the endpoint or AWS_REGION; using ${endpointDescription}`,
    'clock-skew': "synchronize this machine's clock (NTP): request signatures expire within minutes",
    slow: `check the network path to the store, or choose a closer store; using ${endpointDescription}`,
    throttled: 'it is retried automatically; if the problem persists, ask the provider for a higher limit',
    full: 'raise the quota, delete old objects, or choose another bucket',
    corrupt: 'it is uploaded again automatically; if the problem persists, the data is being modified in transit',
    'not-found': 'list the store to see which keys exist',
    aborted: 'try again',
    'store-fault': 'it is retried automatically; if the problem persists, contact the operator of the store',
    'local-file': 'correct it and try again',
    invalid: 'correct it and try again',
  };
  return hints[cause];
}
