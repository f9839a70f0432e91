// The only module that uses the AWS SDK, with one client per region. The endpoint and keys come from the injected
// environment; without keys, the SDK's credential chain (profile, SSO, instance role) finds them and login.ts holds
// them. SDK retries are disabled, because calls.ts retries with the injected clock and randomness. The SDK takes a
// third of a second and 140 MB to load, so it is loaded on demand.

import { type AwsKeys, type AwsKeysProvider, type AwsLogin, createLogin, isCredentialError } from '../../../node/api/aws-login.ts';
import { fail, ok, type Result } from '../../../node/base/errors.ts';
import type { CloudComponents } from '../../cloud.ts';
import type { ActionName, OnProviderTime, SendToEc2 } from './api-types.ts';

export interface SdkInit extends Pick<CloudComponents, 'environment' | 'prompt' | 'agents'> {
  readonly region: string;
  /** A login from `openLogin`. By default the client creates one. */
  readonly login?: AwsLogin;
  readonly onProviderTime?: OnProviderTime;
  /** Timeout for a complete response. */
  readonly responseMsMax?: number;
}

/** Timeouts that detect a dead peer. EC2 responds to a RunInstances batch within seconds. */
const CONNECT_TIMEOUT_MS = 10_000;
const REQUEST_TIMEOUT_MS = 60_000;

type AwsSdk = typeof import('@aws-sdk/client-ec2');

/** Fails with QUILT_AWS_LIBRARY. */
export async function loadAwsSdk(): Promise<Result<AwsSdk>> {
  try {
    return ok(await import('@aws-sdk/client-ec2'));
  } catch (error) {
    const message = `aws: cannot load the AWS SDK: ${(error as Error).message}`;
    return fail({ code: 'QUILT_AWS_LIBRARY', message, hint: 'install @aws-sdk/client-ec2 next to quilt-swarm' });
  }
}

export interface AwsClient {
  readonly send: SendToEc2;
  /** Returns the headers of a POST to another service in the region, signed with the same credentials. */
  sign(service: string, url: URL, body: string, headers?: Readonly<Record<string, string>>): Promise<Readonly<Record<string, string>>>;
  /** Returns the endpoint that the profile sets for EC2, if any. */
  configuredEndpoint(): Promise<string | undefined>;
}

/** Trims the values, because a key pasted into CI settings often ends in a line break. */
function keysFromEnvironment(environment: SdkInit['environment']): AwsKeys | null {
  const [accessKeyId, secretAccessKey, sessionToken] = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'].map((name) =>
    environment(name)?.trim(),
  );
  if (accessKeyId === undefined || secretAccessKey === undefined) return null;
  return { accessKeyId, secretAccessKey, ...(sessionToken === undefined ? {} : { sessionToken }) };
}

export function openLogin({ EC2Client }: AwsSdk, { environment, prompt, region, agents }: SdkInit): AwsLogin {
  const keys = keysFromEnvironment(environment);
  if (keys !== null) return createLogin(() => async () => keys);
  const requestHandler = requestHandlerOptions(agents, REQUEST_TIMEOUT_MS);
  const mfaCodeProvider = (device: string): Promise<string> => promptMfaCode(device, prompt);
  // The client passes these on to the SDK's credential chain, whose SSO clients do not inherit the request handler.
  const chainOptions = { mfaCodeProvider, ignoreCache: true, clientConfig: { requestHandler } };
  return createLogin((): AwsKeysProvider => new EC2Client({ region, requestHandler, ...chainOptions }).config.credentials);
}

async function promptMfaCode(device: string, prompt: CloudComponents['prompt']): Promise<string> {
  const code = await prompt?.(`MFA code for ${device}: `);
  if (code !== undefined && code !== null) return code.trim();
  throw Object.assign(new Error(`the profile requires an MFA code for ${device}, but there is no terminal to prompt at`), {
    name: 'NoCode',
  });
}

function requestHandlerOptions(agents: SdkInit['agents'], responseMsMax: number): object {
  return {
    connectionTimeout: CONNECT_TIMEOUT_MS,
    requestTimeout: responseMsMax,
    // Without this, the SDK only warns about a slow request and waits forever.
    throwOnRequestTimeout: true,
    ...agents,
  };
}

export function openAwsClient(sdk: AwsSdk, init: SdkInit): AwsClient {
  const { environment, region, responseMsMax = REQUEST_TIMEOUT_MS, login = openLogin(sdk, init), onProviderTime } = init;
  const endpoint = environment('AWS_ENDPOINT_URL_EC2') ?? environment('AWS_ENDPOINT_URL');
  const client = new sdk.EC2Client({
    region,
    maxAttempts: 1,
    requestHandler: requestHandlerOptions(init.agents, responseMsMax),
    ...(endpoint === undefined ? {} : { endpoint }),
    credentials: login.keys,
  });
  client.middlewareStack.add(
    (next) => async (request) => {
      const output = await next(request);
      const wallMs = Date.parse((output.response as { headers?: { date?: string } } | undefined)?.headers?.date ?? '');
      if (!Number.isNaN(wallMs)) onProviderTime?.(wallMs);
      return output;
    },
    { step: 'deserialize', name: 'reportServerTime' },
  );
  const send = async (name: ActionName, input: never): Promise<unknown> => {
    const Command = sdk[`${name}Command`] as AwsSdk['RunInstancesCommand'];
    const keys = await login.keys();
    try {
      return await client.send(new Command(input));
    } catch (error) {
      if (!isCredentialError(error) || !(await login.renew(keys))) throw error;
      return client.send(new Command(input));
    }
  };
  return {
    send: send as unknown as SendToEc2,
    configuredEndpoint: async () => client.config.serviceConfiguredEndpoint?.(),
    async sign(service, url, body, extraHeaders) {
      const scheme = { name: 'sigv4', signingName: service, signingRegion: region, properties: {} };
      const signer = await client.config.signer(scheme);
      const { protocol, hostname, port, host, pathname: path } = url;
      const headers = { host, 'content-type': 'application/x-www-form-urlencoded; charset=utf-8', ...extraHeaders };
      const endpointParts = { protocol, hostname, path, query: {}, ...(port === '' ? {} : { port: Number(port) }) };
      return (await signer.sign({ method: 'POST', ...endpointParts, headers, body })).headers;
    },
  };
}
