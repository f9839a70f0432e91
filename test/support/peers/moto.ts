// Runs moto, an independent imitation of the AWS APIs, on loopback. A proxy in front of it adds two rules of RunInstances
// that moto lacks: EC2 launches MaxCount instances if it can, and a repeated ClientToken launches nothing.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort, isTcpPortListening } from '../../../tools/lab/ports.ts';

export const MOTO_REGION = 'us-east-1';
/** moto reads the service and the region from this header, and does not verify the signature. */
const authorization = `AWS4-HMAC-SHA256 Credential=testing/20260101/${MOTO_REGION}/ec2/aws4_request, SignedHeaders=host, Signature=0`;

export interface Moto {
  /** The variables that send every AWS request to this server. */
  readonly environment: Readonly<Record<string, string>>;
  readonly forgetClientTokens: () => void;
  readonly stop: () => Promise<void>;
}

interface Reply {
  readonly status: number;
  readonly xml: string;
}

export async function startMoto(): Promise<Moto> {
  const port = await freePort();
  const daemon = startDaemon('moto_server', ['--host', '127.0.0.1', '--port', String(port)]);
  await whenReady(daemon, () => isTcpPortListening(port), 60_000);
  const launches = new Map<string | null, Promise<Reply>>();

  async function send(body: URLSearchParams): Promise<Reply> {
    const response = await fetch(`http://127.0.0.1:${port}/`, { method: 'POST', headers: { authorization }, body });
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
    const { status, xml } = await replyTo(new URLSearchParams(await text(request)));
    response.writeHead(status, { 'content-type': 'text/xml' }).end(xml);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const subnets = await send(new URLSearchParams({ Action: 'DescribeSubnets', Version: '2016-11-15' }));
  return {
    environment: {
      AWS_ENDPOINT_URL: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
      AWS_ACCESS_KEY_ID: 'testing',
      AWS_SECRET_ACCESS_KEY: 'testing',
      // moto's account reports no default VPC.
      QUILT_AWS_SUBNET: /subnet-[0-9a-f]+/.exec(subnets.xml)?.[0] ?? '',
    },
    forgetClientTokens: () => launches.clear(),
    stop() {
      proxy.close().closeAllConnections();
      return daemon.stop();
    },
  };
}
