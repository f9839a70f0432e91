// Holds the credentials that requests to EC2 and S3 are signed with. Users and CI rotate them, even during a run whose instances
// must still be terminated. The AWS SDK caches them for the lifetime of the process, and after a failed refresh it ignores a new
// login for a minute or more. So when AWS rejects the credentials, a new provider chain reloads them, and the call is retried only
// if they changed. One login serves all regions, because an MFA code is valid only once.

export interface AwsKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

/** The SDK's credential provider chain, which caches credentials until they expire. */
export type AwsKeysProvider = () => Promise<AwsKeys>;

export interface AwsLogin {
  /** Can be a client's `credentials`. The flag `memoized` stops the SDK from caching them itself. */
  readonly keys: AwsKeysProvider;
  /** Reloads the credentials. Returns whether they differ from the rejected ones. */
  renew(rejectedKeys: AwsKeys): Promise<boolean>;
}

const CREDENTIAL_ERROR_CODES = [
  'ExpiredToken',
  'ExpiredTokenException',
  'RequestExpired',
  'TokenRefreshRequired',
  'AuthFailure',
  'InvalidClientTokenId',
  'UnrecognizedClientException',
  'SignatureDoesNotMatch',
];

/** Whether the error code means that AWS rejected the credentials. */
export const isCredentialError = (error: unknown): boolean => CREDENTIAL_ERROR_CODES.includes((error as Error).name);

const areSame = (one: AwsKeys, other: AwsKeys): boolean => one.accessKeyId === other.accessKeyId && one.sessionToken === other.sessionToken;

/** `openChain` creates a new provider chain, which rereads all sources, including files. */
export function createLogin(openChain: () => AwsKeysProvider): AwsLogin {
  let chain = openChain();
  let renewing: Promise<void> | null = null;
  const reload = async (): Promise<void> => {
    const next = openChain();
    await next();
    chain = next;
  };
  return {
    keys: Object.assign(() => chain(), { memoized: true }),
    async renew(rejectedKeys) {
      try {
        // Another call may have reloaded them already.
        if (areSame(await chain(), rejectedKeys)) {
          renewing ??= reload().finally(() => {
            renewing = null;
          });
          await renewing;
        }
        return !areSame(await chain(), rejectedKeys);
      } catch {
        // No credentials are found anymore. The original AWS error is more informative.
        return false;
      }
    },
  };
}
