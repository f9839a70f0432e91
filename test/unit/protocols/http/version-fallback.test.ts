// Tests the choice between HTTP/2 and HTTP/1.1 against Node's server, through ALPN and HTTP_1_1_REQUIRED (RFC 9113, 3.2 and 7).

import { once } from 'node:events';
import { constants, createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { HttpClient } from '../../../../node/protocols/http/client.ts';
import { type ConnectionSettings, loadConnectionSettings } from '../../../../node/protocols/http/transport/connection-settings.ts';
import { createHttpTransport } from '../../../../node/protocols/http/transport/transport.ts';
import { selfSigned } from '../../../../tools/self-signed.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const keyPair = selfSigned('shop.test');
const settings = loadConnectionSettings({ tls: { ca: keyPair.cert, serverName: 'shop.test' } }, () => expect.unreachable());

it.each<[ConnectionSettings['http2'], 'accepts' | 'lacks' | 'refuses', string, string[]]>([
  [false, 'accepts', 'answered', ['http/1.1']],
  [true, 'accepts', 'answered', ['h2']],
  [true, 'lacks', 'answered', ['http/1.1']],
  [true, 'refuses', 'answered', ['h2', 'http/1.1']],
  ['prior-knowledge', 'refuses', 'failed', ['h2']],
])('with http2: %s and a server that %s it, two requests end as %s on the connections %j', async (http2, support, outcome, expected) => {
  const ALPNCallback = ({ protocols }: { protocols: string[] }) => (support === 'lacks' ? 'http/1.1' : protocols[0]);
  const server = createSecureServer({ ...keyPair, allowHTTP1: true, ALPNCallback }, (request, response) => {
    if (support === 'refuses' && request.httpVersionMajor === 2) request.stream.close(constants.NGHTTP2_HTTP_1_1_REQUIRED);
    else response.end();
  });
  const negotiated: string[] = [];
  server.on('secureConnection', (socket: TLSSocket) => negotiated.push(socket.alpnProtocol || 'http/1.1'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const common = { clock: new ManualClock(0), admitTarget() {}, timeoutMs: 60_000, metrics: null, link: { ...settings, http2 } };
  const transport = createHttpTransport({ ...common, connections: 'shared', connectionsMax: 1, keepAlive: true });
  onTestFinished(() => transport.close().then(() => void server.close()));
  const origin = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const send = async (path: string) => {
    const client = new HttpClient({ transport, cookies: null, observer: null });
    const request = { origin, path, method: 'POST', headers: [], body: undefined };
    const { ended } = await client.send(request, 0, { timeoutMs: 1000, redirectsMax: 0, body: 'count' });
    return ended;
  };
  expect(await Promise.all([send('/a'), send('/b')])).toEqual([outcome, outcome]);
  expect(negotiated).toEqual(expected);
});
