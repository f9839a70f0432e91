// Tests the launcher's clients with a mock proxy that demands a password, and a server with a private CA. The proxy leads
// every tunnel to that server. test/long/cloud/proxy.test.ts has a whole launch through Squid.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createTlsServer, get as getSecurely } from 'node:https';
import { type AddressInfo, connect, createServer as createTcpServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, assert, beforeAll, beforeEach, expect, it } from 'vitest';
import { WebSocketServer } from 'ws';
import { openCredentialsFile } from '../../../bootstrap/clouds/gce/credentials-file.ts';
import { openKubernetesClient } from '../../../node/adapters/kubernetes-client.ts';
import { openTunnel } from '../../../node/adapters/proxies/tunnel.ts';
import { activeProxies, useProxies } from '../../../node/adapters/proxies.ts';
import { createS3Store } from '../../../node/adapters/s3-store.ts';
import { checkCommitteeProxy } from '../../../node/app/launch/proxy-check.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { unwrap } from '../../support/unwrap.ts';

/** A loopback address that does not bypass the proxy. */
const HOST = '127.0.0.2';
const AUTHORIZATION = `Basic ${btoa('me:se/cret')}`;
const folder = mkdtempSync(join(tmpdir(), 'quilt-proxies-'));
const [certificate, clusterCertificate] = [selfSigned(HOST), selfSigned('cluster.test', HOST)];
const warnings: string[] = [];
let tunnels: string[];
let status: number;

const portOf = (server: Server): number => (server.address() as AddressInfo).port;
const api = createTlsServer(certificate, (_, response) =>
  response.writeHead(200, { 'content-type': 'application/json', connection: 'close' }).end('{"access_token":"token","expires_in":60}'),
);
const apiUrl = (): string => `https://${HOST}:${portOf(api)}`;
const proxy = createServer(({ url, headers }, response) => response.end(`${url} ${headers['proxy-authorization']}`));
proxy.on('connect', ({ url = '', headers }, socket) => {
  tunnels.push(url);
  const code = headers['proxy-authorization'] === AUTHORIZATION ? status : 407;
  socket.write(`HTTP/1.1 ${code} Status\r\n\r\n`);
  if (code === 200) pipeline(socket, connect(portOf(api), HOST), socket, () => {});
  else socket.on('error', () => {}).end();
});

function save(name: string, content: string | object): string {
  writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content));
  return join(folder, name);
}

beforeAll(async () => {
  await Promise.all([api, proxy].map((server) => once(server.listen(0, HOST), 'listening')));
  const address = `me:se%2Fcret@${HOST}:${portOf(proxy)}`;
  const files = { REQUESTS_CA_BUNDLE: save('ca.pem', certificate.cert), AWS_CA_BUNDLE: save('empty.pem', '') };
  const variables: Record<string, string> = { HTTPS_PROXY: address, HTTP_PROXY: address, NO_PROXY: '127.0.1.0/24', ...files };
  unwrap(
    await useProxies(
      (name) => variables[name],
      (warning) => warnings.push(warning),
    ),
  );
});
beforeEach(() => {
  tunnels = [];
  status = 200;
  api.setSecureContext(certificate);
});
afterAll(() => {
  for (const server of [api, proxy]) server.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});

it('names a CA file that it cannot use', () => {
  expect(warnings).toEqual([expect.stringContaining('of AWS_CA_BUNDLE is ignored: it has no certificate')]);
});

it('fetches through a tunnel only with TLS, and directly within a block of NO_PROXY', async () => {
  await using inside = createServer((_, response) => response.end('direct'));
  await once(inside.listen(0, '127.0.1.9'), 'listening');
  const get = async (url: string) => (await fetch(url)).text();
  expect(await get(`http://127.0.1.9:${portOf(inside)}`)).toBe('direct');
  const plainUrl = `http://${HOST}:${portOf(api)}/write`;
  expect(await get(plainUrl)).toBe(`${plainUrl} ${AUTHORIZATION}`);
  expect(await get(apiUrl())).toContain('token');
  expect(tunnels).toEqual([`${HOST}:${portOf(api)}`]);
});

it('gives a request its socket only after the TLS handshake', async () => {
  const request = getSecurely(apiUrl(), { agent: activeProxies()?.agents.httpsAgent });
  const [socket] = await once(request, 'socket');
  expect(socket.authorized).toBe(true);
  const [response] = await once(request, 'response');
  expect(await text(response)).toContain('token');
});

it.each(['authorized_user', 'external_account'])("exchanges Google's %s credentials, and explains a refusal", async (type) => {
  const person = { client_id: 'id', client_secret: 'x', refresh_token: 'x', token_uri: apiUrl() };
  const workload = { audience: 'pool', subject_token_type: 'jwt', token_url: apiUrl(), credential_source: { file: save('jwt', 'x') } };
  const credentials = unwrap(await openCredentialsFile(save('google.json', { type, ...person, ...workload })));
  expect(await credentials.exchange()).toMatchObject({ value: { token: 'token' } });
  expect(tunnels).toHaveLength(1);
  status = 407;
  const refused = await credentials.exchange();
  expect(refused).toMatchObject({ problems: [{ code: 'QUILT_GCE_UNREACHABLE', message: expect.stringContaining('407 (put valid') }] });
  expect(JSON.stringify(refused)).not.toContain('cret');
});

it('calls Kubernetes and forwards a port, with the CA of the kubeconfig', async () => {
  api.setSecureContext(clusterCertificate);
  await expect(fetch(apiUrl())).rejects.toMatchObject({ cause: { code: 'DEPTH_ZERO_SELF_SIGNED_CERT' } });
  new WebSocketServer({ server: api }).on('connection', (socket) => socket.send(Buffer.from('\0ppdata'), () => socket.close()));
  const path = save('kubeconfig', {
    clusters: [{ name: 'lab', cluster: { server: apiUrl(), 'certificate-authority-data': btoa(clusterCertificate.cert) } }],
    contexts: [{ name: 'lab', context: { cluster: 'lab', user: 'me' } }],
    users: [{ name: 'me', user: { token: 'x' } }],
  });
  const client = unwrap(openKubernetesClient({ context: 'lab', environment: () => path, agents: activeProxies()?.agents }));
  expect(await client.request('GET', '/')).toMatchObject({ ok: true });
  const forwarded = await client.portForward('default', 'pod', 4001);
  assert(forwarded.ok);
  expect(await text(forwarded.value)).toBe('data');
  expect(tunnels).toHaveLength(3);
});

it('changes the route after the wrong peer has answered, and connects directly if the proxy refuses', async () => {
  await using node = createTcpServer((socket) => socket.destroy());
  await once(node.listen(0, HOST), 'listening');
  const reach = (expected: Server) =>
    activeProxies()?.connector({ host: HOST, port: portOf(node) }, new AbortController().signal, async (socket) => {
      const { remotePort } = socket;
      socket.destroy();
      assert(remotePort === portOf(expected), 'wrong peer');
    });
  await expect(reach(proxy)).rejects.toThrow('wrong peer');
  await reach(proxy);
  await reach(proxy);
  status = 403;
  await reach(node);
});

it.each([
  ['direct', 200, 0],
  ['proxy', 200, 2],
  ['proxy', 403, 1],
] as const)('reaches an internal S3 store if the first route is %s and the proxy answers %i', async (firstRoute, code, tunnelCount) => {
  status = code;
  const variables: Record<string, string> = {
    AWS_ENDPOINT_URL_S3: apiUrl(),
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'key',
    AWS_SECRET_ACCESS_KEY: 'x',
  };
  const routes = { agents: activeProxies()!.agents, firstRoute };
  const store = createS3Store({ bucket: 'runs', prefix: '', environment: (name) => variables[name], routes });
  for (const key of ['one', 'two']) expect(await store.head(key, new AbortController().signal)).toMatchObject({ value: { key } });
  store.close();
  expect(tunnels).toHaveLength(tunnelCount);
});

it('does not repeat a wrong password, and explains a wrong scheme', async () => {
  const open = (start: string) => openTunnel(new URL(`${start}${HOST}:${portOf(proxy)}`), { host: HOST, port: portOf(api) });
  await expect(open('http://me:wrong@')).rejects.toThrow('407');
  await expect(open('http://me:wrong@')).rejects.toThrow('407');
  expect(tunnels).toHaveLength(1);
  await expect(open('https://')).rejects.toThrow('with http://');
});

it.each([
  [503, /^the committee listens on TCP port 443(?!.*warning)/],
  [200, /warning: the proxy seems to inspect/],
  [403, /^warning: .* must allow CONNECT to port 443/],
  [407, /^warning: .*put valid credentials/],
])('interprets status %i before a launch', async (code, line) => {
  status = code;
  expect(unwrap(await checkCommitteeProxy(443, false)).join(' ')).toMatch(line);
});
