// Tests the choice of a server and the proxy tunnel over a scripted back end, and partial writes on a loopback connection.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { resolverOf } from '../../../../node/protocols/dns/resolver.ts';
import { AddressLayer } from '../../../../node/protocols/tcp/address-layer.ts';
import { dial } from '../../../../node/protocols/tcp/dial.ts';
import type { DialInit, TcpInit } from '../../../../node/protocols/tcp/dial-init.ts';
import { LinuxSockets } from '../../../../node/protocols/tcp/linux-sockets.ts';
import type { StreamListener } from '../../../../node/protocols/tcp/stream.ts';
import { StreamTiming } from '../../../../node/protocols/tcp/stream-timing.ts';
import { TunnelLayer } from '../../../../node/protocols/tcp/tunnel-layer.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const listenerOf = (events: unknown[]): StreamListener => ({
  onOpen: () => events.push('open'),
  onBytes: (bytes) => events.push(String(bytes)),
  onEnd: (error) => events.push(error?.code ?? 'end'),
});
const errorOf = (code: string): Error => Object.assign(new Error(code), { code });

describe('a name with two servers', () => {
  const [OWN, OTHER] = ['127.0.0.2', '127.0.0.3'];

  async function createUser(changes: Partial<DialInit> = {}) {
    const clock = new ManualClock(0);
    await resolverOf(clock, async () => [OTHER, OWN]).addressesOf('shop');
    const serverAddresses: Record<string, string> = { shop: OWN };
    const attempts: TcpInit[] = [];
    const events: unknown[] = [];
    const backEnd = (init: TcpInit) => {
      attempts.push(init);
      return { destroy() {}, timing: new StreamTiming(clock.nowMs()) } as never;
    };
    const init = { host: 'shop', port: 80, clock, user: { serverAddresses }, from: { host: '127.0.0.1', port: 5060 }, ...changes };
    const connect = () => new AddressLayer(backEnd, init, listenerOf(events));
    return { clock, connect, serverAddresses, events, hosts: () => attempts.map(({ host }) => host) };
  }

  it('counts a failed attempt as a wait for the target', async () => {
    const { clock, connect } = await createUser();
    const stream = connect();
    await clock.advance(40);
    stream.onEnd(errorOf('ECONNREFUSED'));
    stream.onOpen();
    expect(stream.timing.waitedMs).toBe(40);
  });

  it('keeps a user on its server, even if that has failed for another user', async () => {
    const { clock, connect, hosts } = await createUser();
    connect().onOpen();
    resolverOf(clock).recordFailure('shop', 80, OWN, 'refused');
    connect().onOpen();
    expect(hosts()).toEqual([OWN, OWN]);
  });

  it.each([
    [['ECONNREFUSED'], [OWN, OTHER], OTHER, []],
    [['ECONNREFUSED', 'ECONNREFUSED'], [OWN, OTHER], OWN, ['ECONNREFUSED']],
    [['ECONNREFUSED', 'EMFILE'], [OWN, OTHER], OWN, ['EMFILE']],
    [['EMFILE'], [OWN], OWN, ['EMFILE']],
    [['EADDRINUSE'], [OWN, OWN], OWN, []],
    [['EADDRNOTAVAIL', 'EADDRNOTAVAIL'], [OWN, OWN], OWN, ['EADDRNOTAVAIL']],
  ])('after %j, has tried %j, leaves the user on %s and reports %j', async (codes, tried, server, reported) => {
    const { connect, hosts, serverAddresses, events } = await createUser();
    const layer = connect();
    for (const code of codes) layer.onEnd(errorOf(code));
    expect([hosts(), serverAddresses.shop, events]).toEqual([tried, server, reported]);
  });

  it.each([
    [false, [OWN, OTHER]],
    [true, [OWN]],
  ])('a minute after an attempt that has opened (%s), has tried %j', async (hasOpened, tried) => {
    const { clock, connect, hosts } = await createUser();
    const layer = connect();
    if (hasOpened) layer.onOpen();
    await clock.advance(60_000);
    // The layer polls its sockets once more before it gives up.
    await setImmediate().then(() => setImmediate());
    expect(hosts()).toEqual(tried);
  });

  it.each([
    [999, '', OWN],
    [1000, '', undefined],
    [1000, 'hello', OWN],
  ])('after %i ms of TLS with the response "%s", leaves the user on %s', async (waitedMs, response, server) => {
    const { clock, connect, serverAddresses } = await createUser({ tls: {} as never });
    const layer = connect();
    layer.onOpen();
    if (response !== '') layer.onBytes(Buffer.from(response), 0);
    await clock.advance(waitedMs);
    layer.destroy();
    expect(serverAddresses.shop).toBe(server);
  });
});

describe('a name with both families', () => {
  const [IPV6, IPV4] = ['2001:db8::1', '192.0.2.1'];

  async function createUser(serverAddresses: Record<string, string> = {}) {
    const clock = new ManualClock(0);
    await resolverOf(clock, async () => [IPV6, IPV4]).addressesOf('shop');
    const hosts: string[] = [];
    const backEnd = ({ host }: TcpInit) => {
      hosts.push(host);
      return { destroy() {}, timing: new StreamTiming(clock.nowMs()) } as never;
    };
    const init = { host: 'shop', port: 80, clock, user: { serverAddresses }, from: { host: '::', port: 0 } };
    const hostsAfterSilence = async (): Promise<string[]> => {
      await clock.advance(60_000);
      await setImmediate().then(() => setImmediate());
      return hosts;
    };
    return { connect: () => new AddressLayer(backEnd, init, listenerOf([])), hostsAfterSilence };
  }

  it('moves all parallel connections of a user to IPv4 if IPv6 drops packets', async () => {
    const { connect, hostsAfterSilence } = await createUser();
    connect();
    connect();
    expect(await hostsAfterSilence()).toEqual([IPV6, IPV6, IPV4, IPV4]);
  });

  it('waits for a slow connection once its family has connected', async () => {
    const { connect, hostsAfterSilence } = await createUser();
    connect().onOpen();
    connect();
    expect(await hostsAfterSilence()).toEqual([IPV6, IPV6]);
  });

  it('does not return to IPv6 for another port after the user has fallen back to IPv4', async () => {
    const { connect, hostsAfterSilence } = await createUser({ shop: IPV4 });
    connect();
    expect(await hostsAfterSilence()).toEqual([IPV4]);
  });
});

it.each<[string, (string | null)[], string[]]>([
  ['a split 200', ['HTTP/1.1 200 OK\r\n\r', '\nfirst', 'second', null], ['early', 'open', 'first', 'second', 'end']],
  ['an interim response', ['HTTP/1.1 100 Continue\r\n\r\n', 'HTTP/1.0 204 OK\r\n\r\n'], ['early', 'open']],
  ['a redirect', ['HTTP/1.1 302 Found\r\n\r\n'], ['QUILT_PROXY']],
  ['a 407', ['HTTP/1.1 407 Denied\r\n\r\n'], ['QUILT_PROXY']],
  ['a close', [null], ['QUILT_PROXY']],
  ['a head of 16 KiB', ['x'.repeat(16_384)], []],
  ['a longer head', ['x'.repeat(16_384), 'x'], ['QUILT_PROXY']],
])('a tunnel holds back early writes, and handles %s (RFC 9110, 9.3.6)', (_title, chunks, expected) => {
  const events: unknown[] = [];
  const proxy = { host: 'proxy', port: 3128, authorization: 'Basic a', tls: undefined };
  const toProxy = () => ({ write: (data: string) => events.push(data) }) as never;
  const tunnel = new TunnelLayer(toProxy, proxy, { host: '::1', port: 443 }, listenerOf(events));
  tunnel.write('early');
  for (const chunk of chunks) {
    if (chunk === null) tunnel.onEnd(null);
    else tunnel.onBytes(Buffer.from(chunk), 0);
  }
  expect(events).toEqual(['CONNECT [::1]:443 HTTP/1.1\r\nhost: [::1]:443\r\nproxy-authorization: Basic a\r\n\r\n', ...expected]);
});

it.each(['abcdefghij', Buffer.from('abcdefghij')])(
  'sends each byte once and then closes, if the kernel accepts only parts (%#)',
  async (first) => {
    const { send } = LinuxSockets.prototype;
    const spy = vi.spyOn(LinuxSockets.prototype, 'send').mockImplementation(function (this: LinuxSockets, fd, data): number {
      return send.call(this, fd, spy.mock.calls.length <= 3 ? data.slice(0, 3) : data);
    });
    const server = createServer();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const onOpen = (): void => {
      stream.write(first);
      stream.write('klm');
      stream.finish();
    };
    const { port } = server.address() as AddressInfo;
    const stream = dial({ host: '127.0.0.1', port, clock: new ManualClock(0) }, { ...listenerOf([]), onOpen });
    onTestFinished(() => {
      spy.mockRestore();
      stream.destroy();
      server.close();
    });
    const [socket] = await once(server, 'connection');
    expect(await text(socket)).toBe('abcdefghijklm');
  },
);
