// The only module that uses the AWS SDK, with one client per region. The endpoint and keys come from the injected
// environment; without keys, the SDK's credential chain (profile, SSO, instance role) finds them and login.ts holds
// them. SDK retries are disabled, because calls.ts retries with the injected clock and randomness. The SDK takes a
// third of a second and 140 MB to load, so it is loaded on demand.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import type { CloudComponents } from '../../cloud.ts';
import type { OnProviderTime, SendToEc2 } from './api-types.ts';
import { type AwsKeys, type AwsKeysProvider, type AwsLogin, createLogin, isCredentialError } from './login.ts';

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

interface HandlerOutput {
  readonly response?: { readonly headers?: Readonly<Record<string, string | undefined>> };
}
type Handler = (request: unknown) => Promise<HandlerOutput>;

/** The part of the SDK that is used: a regional client, and a command class per action. */
interface AwsSdk {
  readonly EC2Client: new (
    config: object,
  ) => {
    send(command: unknown): Promise<unknown>;
    readonly middlewareStack: { add(middleware: (next: Handler) => Handler, options: object): void };
    readonly config: {
      credentials(): Promise<AwsKeys>;
      serviceConfiguredEndpoint(): Promise<string | undefined>;
      /** Returns the @smithy/core signer for a service's signing name. */
      signer(scheme: never): Promise<{ sign(request: never): Promise<{ readonly headers: Readonly<Record<string, string>> }> }>;
    };
  };
  readonly commands: Readonly<Record<string, (new (input: unknown) => unknown) | undefined>>;
}

/** Fails with QUILT_AWS_LIBRARY. */
export async function loadAwsSdk(): Promise<Result<AwsSdk>> {
  try {
    const sdk = await import('@aws-sdk/client-ec2');
    return ok({ EC2Client: sdk.EC2Client as unknown as AwsSdk['EC2Client'], commands: sdk as unknown as AwsSdk['commands'] });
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
function keysFromEnvironment(environment: SdkInit['environment']): (AwsKeys & { readonly secretAccessKey: string }) | null {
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
    // This flag stops the SDK from caching the credentials itself.
    credentials: Object.assign(() => login.keys(), { memoized: true }),
  });
  const reportServerTime =
    (next: Handler): Handler =>
    async (request) => {
      const output = await next(request);
      const wallMs = Date.parse(output.response?.headers?.date ?? '');
      if (!Number.isNaN(wallMs)) onProviderTime?.(wallMs);
      return output;
    };
  client.middlewareStack.add(reportServerTime, { step: 'deserialize', name: 'reportServerTime' });
  const send = async (name: string, input: unknown): Promise<unknown> => {
    const Command = sdk.commands[`${name}Command`];
    if (Command === undefined) throw new Error(`the AWS SDK has no ${name}Command`);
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
    configuredEndpoint: () => client.config.serviceConfiguredEndpoint(),
    async sign(service, url, body, extraHeaders) {
      const scheme = { name: 'sigv4', signingName: service, signingRegion: region, properties: {} };
      const signer = await client.config.signer(scheme as never);
      const { protocol, hostname, port, host, pathname: path } = url;
      const headers = { host, 'content-type': 'application/x-www-form-urlencoded; charset=utf-8', ...extraHeaders };
      const endpointParts = { protocol, hostname, path, query: {}, ...(port === '' ? {} : { port: Number(port) }) };
      return (await signer.sign({ method: 'POST', ...endpointParts, headers, body } as never)).headers;
    },
  };
}
