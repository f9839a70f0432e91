// Runs moto, an independent imitation of the AWS APIs, on loopback. A proxy in front of it adds two rules of RunInstances
// that moto lacks: EC2 launches MaxCount instances if it can, and a repeated ClientToken launches nothing.
// IAM users reach moto directly, because it then verifies their signatures.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort, isTcpPortListening } from '../../../tools/lab/ports.ts';
import { requestText } from '../request-body.ts';

export const MOTO_REGION = 'us-east-1';
/** moto reads the service and the region from this header, and verifies no signature until `enforce` is called. */
const authorizationFor = (service: string): string =>
  `AWS4-HMAC-SHA256 Credential=testing/20260101/${MOTO_REGION}/${service}/aws4_request, SignedHeaders=host, Signature=0`;

export interface Moto {
  /** The variables that send every AWS request to this server. */
  readonly environment: Readonly<Record<string, string>>;
  /** Calls an action as the administrator, and returns a function that reads the first element of a name. */
  readonly call: (service: 'ec2' | 'iam', action: string, parameters?: Record<string, string>) => Promise<(element: string) => string>;
  /** Returns the variables of a new user with this policy. Until `stopEnforcing`, only that user's requests succeed. */
  readonly enforce: (policy: string) => Promise<Record<string, string>>;
  readonly stopEnforcing: () => Promise<void>;
  readonly forgetClientTokens: () => void;
  readonly stop: () => Promise<void>;
}

interface Reply {
  readonly status: number;
  readonly xml: string;
}

/** moto evaluates EC2 requests without their resources and condition keys, so it can enforce only the actions of a policy. */
function actionsOnly(policy: string): string {
  const { Version, Statement } = JSON.parse(policy) as { Version: string; Statement: { Effect: string; Action: string[] }[] };
  return JSON.stringify({ Version, Statement: Statement.map(({ Effect, Action }) => ({ Effect, Action, Resource: '*' })) });
}

export async function startMoto(): Promise<Moto> {
  const port = await freePort();
  const daemon = startDaemon('env', ['AWS_EC2_METADATA_DISABLED=true', 'moto_server', '--host', '127.0.0.1', '--port', String(port)]);
  await whenReady(daemon, () => isTcpPortListening(port), 60_000);
  const launches = new Map<string | null, Promise<Reply>>();

  async function send(body: URLSearchParams, service = 'ec2'): Promise<Reply> {
    const response = await fetch(`http://127.0.0.1:${port}/`, {
      method: 'POST',
      headers: { authorization: authorizationFor(service) },
      body,
    });
    return { status: response.status, xml: await response.text() };
  }

  function replyTo(query: URLSearchParams): Promise<Reply> {
    if (query.get('Action') !== 'RunInstances' || query.has('DryRun', 'true')) return send(query);
    query.set('MinCount', query.get('MaxCount') ?? '');
    const reply = launches.get(query.get('ClientToken')) ?? send(query);
    launches.set(query.get('ClientToken'), reply);
    return reply;
  }

  const proxy = createServer(async (request, response) => {
    await replyTo(new URLSearchParams(await requestText(request))).then(
      ({ status, xml }) => response.writeHead(status, { 'content-type': 'text/xml' }).end(xml),
      () => response.destroy(),
    );
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const call: Moto['call'] = async (service, Action, parameters) => {
    const Version = service === 'iam' ? '2010-05-08' : '2016-11-15';
    const { status, xml } = await send(new URLSearchParams({ Action, Version, ...parameters }), service);
    if (status !== 200) throw new Error(`${Action} failed: ${xml}`);
    return (element) => new RegExp(`<${element}>([^<]*)`).exec(xml)?.[1] ?? '';
  };
  const allowUnauthenticated = async (calls: '0' | 'inf'): Promise<void> =>
    void (await fetch(`http://127.0.0.1:${port}/moto-api/reset-auth`, { method: 'POST', body: calls }));
  let users = 0;
  const subnet = await call('ec2', 'DescribeSubnets');
  // Unlike that of AWS, moto's default VPC has no internet gateway.
  const InternetGatewayId = (await call('ec2', 'CreateInternetGateway'))('internetGatewayId');
  await call('ec2', 'AttachInternetGateway', { InternetGatewayId, VpcId: subnet('vpcId') });
  const RouteTableId = (await call('ec2', 'DescribeRouteTables'))('routeTableId');
  await call('ec2', 'CreateRoute', { RouteTableId, DestinationCidrBlock: '0.0.0.0/0', GatewayId: InternetGatewayId });
  return {
    call,
    async enforce(policy) {
      const UserName = `launcher-${users++}`;
      await call('iam', 'CreateUser', { UserName });
      await call('iam', 'PutUserPolicy', { UserName, PolicyName: 'launch', PolicyDocument: actionsOnly(policy) });
      const key = await call('iam', 'CreateAccessKey', { UserName });
      await allowUnauthenticated('0');
      return {
        AWS_ENDPOINT_URL: `http://127.0.0.1:${port}`,
        AWS_ACCESS_KEY_ID: key('AccessKeyId'),
        AWS_SECRET_ACCESS_KEY: key('SecretAccessKey'),
        AWS_EC2_METADATA_DISABLED: 'true',
      };
    },
    stopEnforcing: () => allowUnauthenticated('inf'),
    environment: {
      AWS_ENDPOINT_URL: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
      AWS_ACCESS_KEY_ID: 'testing',
      AWS_SECRET_ACCESS_KEY: 'testing',
      AWS_EC2_METADATA_DISABLED: 'true',
      // moto's account reports no default VPC.
      QUILT_AWS_SUBNET: subnet('subnetId'),
    },
    forgetClientTokens: () => launches.clear(),
    stop() {
      proxy.close().closeAllConnections();
      return daemon.stop();
    },
  };
}
