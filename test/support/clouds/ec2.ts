// A mock EC2 on loopback HTTP for the AWS SDK and any other Query API client, stricter than the available emulators. It
// enforces client tokens, the user data limit, capacity, quotas, rate limits, ID formats, pagination and known
// parameters, and new resources appear late on a clock that the test advances. A request needs a well-formed signature
// with a known key and region, but the signature itself is not verified. Any call can be made to fail before or after
// it executes, and the client can be cut off after the k-th call.

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { requestText } from '../request-body.ts';
import { ACTIONS } from './ec2-actions.ts';
import { Region } from './ec2-region.ts';
import { Ec2Error, errorXml, type Input, readForm, responseXml, text } from './ec2-wire.ts';

export const KEY_ID = 'AKIDEXAMPLE';
/** Access key of a second, empty account. */
export const OTHER_KEY_ID = 'AKIDOTHER';
export const ACCOUNTS: Readonly<Record<string, string>> = { [KEY_ID]: '111122223333', [OTHER_KEY_ID]: '444455556666' };
const REGIONS = ['us-east-1', 'eu-central-1'];
/** An error page from nginx, which is not XML. */
export const PROXY_PAGE = '<html><body><center><h1>502 Bad Gateway</h1></center><hr><center>nginx</center></body></html>';
const BODY_BYTES_MAX = 1_048_576;
/** Token bucket for the account's requests: burst size and refill per second of the mock clock. */
const BUCKET = { size: 60, refillPerS: 5 };

export interface Fault {
  /** The action that fails, or null for any action. */
  readonly action: string | null;
  times: number;
  /** An EC2 error code, 'drop' to close the connection, or 'page' for an error page from a proxy. */
  readonly code: string | 'drop' | 'page';
  readonly status?: number;
  /** With 'after', the action executes but its response is lost or replaced. */
  readonly when?: 'before' | 'after';
}

export interface FakeEc2 {
  readonly url: string;
  readonly region: (name: string) => Region;
  readonly faults: Fault[];
  /** The IAM permissions that the calls so far have required. */
  readonly used: Set<string>;
  readonly denied: Set<string>;
  /** Actions in order of arrival, including rejected ones. */
  readonly log: string[];
  nowMs(): number;
  /** Sets the source of the Date header instead of `nowMs`, for programs that use the real clock. */
  dateBy(dateMs: () => number): void;
  advance(ms: number): void;
  /** Executes this many more calls, then drops the response to the last one and all later requests. */
  cutAfter(calls: number): void;
  isCut(): boolean;
  clearFaults(): void;
  /** Runs `act` just before the call with this number in the log executes. */
  atCall(call: number, act: () => void): void;
  close(): Promise<void>;
}

interface Account {
  nowMs: number;
  dateMs: () => number;
  callsLeft: number;
  bucket: number;
  filledMs: number;
}

export async function startFakeEc2(): Promise<FakeEc2> {
  const account: Account = {
    nowMs: 1_800_000_000_000,
    dateMs: () => account.nowMs,
    callsLeft: Number.POSITIVE_INFINITY,
    bucket: BUCKET.size,
    filledMs: 0,
  };
  account.filledMs = account.nowMs;
  const createRegions = () => new Map(REGIONS.map((name) => [name, new Region(name, () => account.nowMs)]));
  const [regions, otherAccountRegions] = [createRegions(), createRegions()];
  const acts = new Map<number, () => void>();
  const shared = { acts, faults: [] as Fault[], used: new Set<string>(), denied: new Set<string>(), log: [] as string[] };
  const region = (name: string): Region => {
    const found = regions.get(name);
    if (found === undefined) throw new Error(`the fake has no region ${name}`);
    return found;
  };
  const server = createServer((request, response) => {
    void handleRequest({ account, regions, otherAccountRegions, ...shared }, request, response);
  });
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  return {
    url: `http://127.0.0.1:${(server.address() as { port: number }).port}`,
    region,
    ...shared,
    nowMs: () => account.nowMs,
    advance(ms) {
      account.nowMs += ms;
    },
    dateBy(dateMs) {
      account.dateMs = dateMs;
    },
    cutAfter(calls) {
      account.callsLeft = calls;
    },
    isCut: () => account.callsLeft === 0,
    clearFaults() {
      account.callsLeft = Number.POSITIVE_INFINITY;
    },
    atCall: (call, act) => acts.set(call, act),
    close: () => closeServer(server),
  };
}

const closeServer = (server: Server): Promise<void> =>
  new Promise((done) => {
    server.close(() => done());
    server.closeAllConnections();
  });

interface Context extends Pick<FakeEc2, 'faults' | 'used' | 'denied' | 'log'> {
  readonly account: Account;
  readonly acts: ReadonlyMap<number, () => void>;
  readonly regions: ReadonlyMap<string, Region>;
  /** Regions of the second account. */
  readonly otherAccountRegions: ReadonlyMap<string, Region>;
}

async function handleRequest(context: Context, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { account, log } = context;
  const body = await requestText(request);
  if (body.length > BODY_BYTES_MAX) return void request.socket.destroy();
  if (account.callsLeft === 0) return void request.socket.destroy();
  account.callsLeft -= 1;
  const requestId = `request-${log.length}`;
  const headers = { 'content-type': 'text/xml;charset=UTF-8', date: new Date(account.dateMs()).toUTCString() };
  try {
    if (request.headers['x-amz-target'] === 'ServiceQuotasV20190624.GetServiceQuota') return answerQuota(context, request, body, response);
    const input = readForm(body);
    const action = text(input, 'Action');
    log.push(action);
    context.acts.get(log.length)?.();
    const fault = takeFault(context, action);
    if (fault?.when === 'after') execute(context, action, input, request);
    if (fault?.code === 'drop') return void request.socket.destroy();
    if (fault?.code === 'page') {
      return void response.writeHead(502, { 'content-type': 'text/html' }).end(PROXY_PAGE);
    }
    if (fault !== undefined) throw new Ec2Error(fault.code, 'injected by the test', fault.status ?? 400);
    const output = execute(context, action, input, request);
    if (account.callsLeft === 0) return void request.socket.destroy();
    response.writeHead(200, headers).end(responseXml(action, output, requestId));
  } catch (error) {
    if (account.callsLeft === 0) return void request.socket.destroy();
    const ec2Error = error instanceof Ec2Error ? error : new Ec2Error('InternalError', (error as Error).stack ?? '', 500);
    response.writeHead(ec2Error.status, headers).end(errorXml(ec2Error, requestId));
  }
}

function answerQuota({ regions, used, denied }: Context, request: IncomingMessage, body: string, response: ServerResponse): void {
  const permission = 'servicequotas:GetServiceQuota';
  used.add(permission);
  const limits = regions.get(signerOf(request).region)?.limits;
  const Value = { 'L-1216C47A': limits?.cores, 'L-34B43A08': limits?.spotCores }[JSON.parse(body).QuotaCode as string];
  if (denied.has(permission)) response.writeHead(400).end('{"__type":"AccessDeniedException"}');
  else response.end(JSON.stringify({ Quota: { Value } }));
}

function takeFault({ faults }: Context, action: string): Fault | undefined {
  const fault = faults.find((each) => each.times > 0 && (each.action === null || each.action === action));
  if (fault !== undefined) fault.times -= 1;
  return fault;
}

function execute(
  { account, regions, otherAccountRegions, used, denied }: Context,
  action: string,
  input: Input,
  request: IncomingMessage,
): Input {
  const { keyId, region: name } = signerOf(request);
  if (action === 'GetCallerIdentity') return { GetCallerIdentityResult: { Account: ACCOUNTS[keyId] } };
  const region = (keyId === KEY_ID ? regions : otherAccountRegions).get(name);
  if (region === undefined) throw new Ec2Error('AuthFailure', 'Credential should be scoped to a valid region.', 401);
  takeFromBucket(account);
  const entry = ACTIONS[action];
  if (entry === undefined) throw new Ec2Error('InvalidAction', `The action ${action} is not valid for this web service.`);
  if (text(input, 'Version') !== '2016-11-15') throw new Ec2Error('InvalidAction', `The version ${text(input, 'Version')} is not known`);
  for (const key of Object.keys(input))
    if (!['Action', 'Version', 'DryRun', ...entry.parameters].includes(key))
      throw new Ec2Error('UnknownParameter', `The parameter ${key} is not recognized`);
  const needed = permissionsOf(action, input);
  for (const permission of needed) used.add(permission);
  if (needed.some((permission) => denied.has(permission)))
    throw new Ec2Error('UnauthorizedOperation', `You are not authorized to perform this operation: ${action}`, 403);
  if (input.DryRun !== 'true') return entry.run(region, input);
  // RunInstances validates its parameters in a dry run. The other actions have nothing to validate.
  if (action === 'RunInstances') entry.run(region, input);
  throw new Ec2Error('DryRunOperation', 'Request would have succeeded, but DryRun flag is set.', 412);
}

function permissionsOf(action: string, input: Input): readonly string[] {
  const isTagging = input.TagSpecification !== undefined;
  const readsSsmParameter = typeof input.ImageId === 'string' && input.ImageId.startsWith('resolve:ssm:');
  const passesRole = input.IamInstanceProfile !== undefined;
  return [
    `ec2:${action}`,
    ...(isTagging ? ['ec2:CreateTags'] : []),
    ...(readsSsmParameter ? ['ssm:GetParameters'] : []),
    ...(passesRole ? ['iam:PassRole'] : []),
  ];
}

/** Reads the key ID and region from the credential scope of the signature, as EC2 does. */
function signerOf(request: IncomingMessage): { readonly keyId: string; readonly region: string } {
  const { authorization = '' } = request.headers;
  if (authorization === '') throw new Ec2Error('MissingAuthenticationToken', 'Request is missing Authentication Token', 403);
  const pattern =
    /^AWS4-HMAC-SHA256 Credential=([^/]+)\/\d{8}\/([^/]+)\/(?:ec2|sts|servicequotas)\/aws4_request, SignedHeaders=([\w;-]+), Signature=[0-9a-f]{64}$/;
  const [, keyId, region = '', signed = ''] = pattern.exec(authorization) ?? [];
  if (keyId === undefined) throw new Ec2Error('IncompleteSignature', 'the Authorization header is not in Signature Version 4 format');
  if (ACCOUNTS[keyId] === undefined) throw new Ec2Error('AuthFailure', 'AWS was not able to validate the provided access credentials', 401);
  if (!signed.split(';').includes('host') || !/^\d{8}T\d{6}Z$/.test(String(request.headers['x-amz-date'])))
    throw new Ec2Error('IncompleteSignature', 'host and x-amz-date must be signed');
  return { keyId, region };
}

function takeFromBucket(account: Account): void {
  const refill = ((account.nowMs - account.filledMs) / 1000) * BUCKET.refillPerS;
  account.bucket = Math.min(BUCKET.size, account.bucket + refill);
  account.filledMs = account.nowMs;
  if (account.bucket < 1) throw new Ec2Error('RequestLimitExceeded', 'Request limit exceeded.', 503);
  account.bucket -= 1;
}
