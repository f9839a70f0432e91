// Finds the account of the credentials with STS GetCallerIdentity, which needs no permission and no extra SDK package.
// If AWS_ENDPOINT_URL_EC2 names a server outside AWS, the call goes there too, so that its keys are never sent to AWS.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import type { CloudComponents } from '../../cloud.ts';
import { fetchFailureOf } from '../../cloud.ts';
import { domainOf, isAmazon } from './partitions.ts';
import type { AwsClient } from './sdk.ts';

/** What a call to a service other than EC2 needs. */
export interface SignedCallInit extends Pick<CloudComponents, 'environment'> {
  readonly region: string;
  readonly sign: AwsClient['sign'];
}

const BODY = 'Action=GetCallerIdentity&Version=2011-06-15';
const RESPONSE_MS_MAX = 10_000;
const ATTEMPTS_MAX = 3;

/** Uses the regional STS endpoint: its tokens are valid in every region, and opt-in regions accept no others. */
export function identityUrlOf(environment: CloudComponents['environment'], region: string): string {
  const configuredUrl = environment('AWS_ENDPOINT_URL_STS') ?? environment('AWS_ENDPOINT_URL');
  const ec2Url = environment('AWS_ENDPOINT_URL_EC2');
  if (configuredUrl !== undefined) return configuredUrl;
  if (ec2Url !== undefined && !isAmazon(URL.parse(ec2Url)?.hostname ?? '')) return ec2Url;
  return `https://sts.${region}.${domainOf(region)}`;
}

/** Returns the account ID. Fails with QUILT_AWS_IDENTITY. */
export async function fetchAwsAccountId({ environment, region, sign }: SignedCallInit): Promise<Result<string>> {
  const url = new URL(identityUrlOf(environment, region));
  let detail = '';
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    try {
      const headers = await sign('sts', url, BODY);
      const signal = AbortSignal.timeout(RESPONSE_MS_MAX);
      const response = await fetch(url, { method: 'POST', redirect: 'error', signal, headers, body: BODY });
      const text = await response.text();
      const [, account] = /<Account>(\d{12})<\/Account>/.exec(text) ?? [];
      if (response.ok && account !== undefined) return ok(account);
      detail = /<Code>([^<]{1,100})<\/Code>/.exec(text)?.[1] ?? `status ${response.status}`;
      if (response.status < 500) break;
    } catch (error) {
      detail = fetchFailureOf(error as Error);
    }
  }
  const hint = 'check the credentials and that this computer can reach that address; AWS_ENDPOINT_URL_STS overrides it';
  return fail({ code: 'QUILT_AWS_IDENTITY', message: `aws GetCallerIdentity at ${url.host}: ${detail}`, hint });
}
