// The conformance suite of `dial`: one table of cases for every stack of layers, on both back ends.

import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { createServer as createTlsServer } from 'node:tls';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { ImpairedLink } from '../../../node/api/impaired-link.ts';
import { networkCause } from '../../../node/base/network-cause.ts';
import { impairmentOf } from '../../../node/plan/impairment.ts';
import { resolverOf } from '../../../node/protocols/dns/resolver.ts';
import { LookupError } from '../../../node/protocols/dns/system-lookup.ts';
import { createKernelTimestamps } from '../../../node/protocols/native/kernel-timestamps.ts';
import { type LinuxCalls, linuxCalls, systemCallsFastPath } from '../../../node/protocols/native/linux-calls.ts';
import { dial } from '../../../node/protocols/tcp/dial.ts';
import type { DialInit, TcpInit } from '../../../node/protocols/tcp/dial-init.ts';
import { KEEP_ALIVE_START_MS } from '../../../node/protocols/tcp/keep-alive.ts';
import { LinuxSockets } from '../../../node/protocols/tcp/linux-sockets.ts';
import { Source, SourceAddresses } from '../../../node/protocols/tcp/source-addresses.ts';
import type { StreamListener } from '../../../node/protocols/tcp/stream.ts';
import { tlsFastPath } from '../../../node/protocols/tls/fast-path.ts';
import { secureContextOf } from '../../../node/protocols/tls/secure-context.ts';
import { createTimers, type Timers } from '../../../node/runtime/worker/timers.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { issueCertificate, selfSigned } from '../../../tools/self-signed.ts';
import { linux, needFor } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

const HOST = '127.0.0.1';
const NAME = 'shop.test';
const root = selfSigned('root');
const site = issueCertificate([HOST, NAME], { issuer: root });
const systemCalls = needFor(linuxCalls() === null ? 'needs Linux and the addon of koffi' : '');

let clock: Timers;
let record: readonly string[];

beforeEach(() => {
  clock = createTimers({ nowMs: monotonicNowMs, onFired() {}, onError: (error) => expect.fail(String(error)) });
  record = [HOST];
  resolverOf(clock, async (name) => (name === NAME ? record : Promise.reject(new LookupError(name, 'ENOTFOUND'))));
});
afterEach(() => {
  clock.close();
  vi.restoreAllMocks();
});

async function listen(server: Server, host = HOST, port = 0): Promise<number> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(port, host), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

const serverOf = (isSecure: boolean, serve: (peer: Socket) => unknown): Server =>
  isSecure
    ? createTlsServer({ ...site, allowHalfOpen: true }, (peer) => serve(peer.on('error', () => {})))
    : createServer({ allowHalfOpen: true }, serve);

function tunnel(client: Socket): void {
  client.once('data', (head) => {
    const target = connect({ host: HOST, port: Number(/:(\d+) HTTP/.exec(head.toString())?.[1]), allowHalfOpen: true });
    target.on('error', () => (target.connecting || target.bytesWritten === 0 ? client.end('HTTP/1.1 502 No\r\n\r\n') : client.destroy()));
    target.once('connect', () =>
      client.write('HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n\r\n', () => client.pipe(target).pipe(client)),
    );
    client.once('close', () => target.destroy());
  });
}

/** Like every client, it destroys the stream after an error. */
function open(init: Omit<DialInit, 'clock'>, overrides: Partial<StreamListener> = {}) {
  const chunks: Buffer[] = [];
  const ends: (NodeJS.ErrnoException | null)[] = [];
  const stream = dial(
    { clock, ...init },
    {
      onBytes: (bytes) => void chunks.push(Buffer.from(bytes)),
      onEnd(error) {
        ends.push(error);
        if (error !== null) stream.destroy();
      },
      ...overrides,
    },
  );
  onTestFinished(() => stream.destroy());
  const connected = () => until('the stream opens', () => stream.isConnected);
  const ended = (count = 1) => until('the stream ends', () => ends.length >= count).then(() => ends[count - 1]);
  return { stream, ends, connected, ended, received: () => Buffer.concat(chunks) };
}

/** Returns the seconds until the kernel probes the connection from this port, or null if it never will. */
function secondsUntilProbe(localPort = 0): number | null {
  const port = localPort.toString(16).toUpperCase().padStart(4, '0');
  const establishedWithTimer = new RegExp(`^ *\\d+: \\w+:${port} \\S+ 01 \\S+ 02:(\\w+)`, 'm');
  const ticks = establishedWithTimer.exec(readFileSync('/proc/net/tcp', 'latin1'))?.[1];
  return ticks === undefined ? null : Number.parseInt(ticks, 16) / 100;
}

const STACKS = ['plain', 'timestamped', 'name', 'tls', 'impaired', 'proxy', 'name tls impaired proxy', 'tls secure-proxy'];

describe.each(systemCalls.isMissing ? ['portable'] : ['portable', 'Linux'])('the %s back end', (backEnd) => {
  beforeEach(() => {
    if (backEnd === 'portable') for (const path of [systemCallsFastPath, tlsFastPath]) vi.spyOn(path, 'get').mockReturnValue(null);
  });

  it('connects from the preferred port, and from another one while a connection or a listener has it', async () => {
    const port = await listen(createServer());
    async function localPortFor(preferredPort: number) {
      const { stream, ends } = open({ host: HOST, port, from: { host: HOST, port: preferredPort } });
      await until('the stream opens or ends', () => stream.isConnected || ends.length > 0);
      expect(ends).toEqual([]);
      return stream.local?.port;
    }
    const preferredPort = await freePort();
    expect(await localPortFor(preferredPort)).toBe(preferredPort);
    expect(await localPortFor(preferredPort)).not.toBe(preferredPort);
    expect(await localPortFor(port)).not.toBe(port);
  });

  describe.each(STACKS)('%s', (stack) => {
    const has = (layer: string): boolean => stack.includes(layer);

    async function initFor(port: number): Promise<Omit<DialInit, 'clock'>> {
      const settings = { isVerified: true, secureContext: secureContextOf({ ca: root.cert }, () => expect.unreachable()) };
      const proxyPort = has('proxy') ? await listen(serverOf(has('secure-proxy'), tunnel)) : 0;
      const tcpLink = has('impaired') ? new ImpairedLink(clock, 1) : undefined;
      tcpLink?.set([impairmentOf({ delay: 2 })]);
      const host = has('name') ? NAME : HOST;
      return {
        host,
        port,
        yieldsToTimers: has('timestamped'),
        tls: has('tls') ? { settings, protocols: [] } : undefined,
        proxy: has('proxy') ? { host, port: proxyPort, authorization: undefined, tls: has('secure') ? settings : undefined } : undefined,
        user: { tcpLink },
      };
    }
    const openTo = async (serve: (peer: Socket) => unknown) => open(await initFor(await listen(serverOf(has('tls'), serve))));

    it('carries texts and buffers in order, also those written early, and ends each direction by itself', async () => {
      const { stream, connected, ended, received } = await openTo((peer) => peer.pipe(peer));
      const parts = ['early \xe9', randomBytes(3), randomBytes(3_000_000), '\xff'.repeat(20_000), '', randomBytes(17_000), 'last'];
      for (const part of parts.slice(0, 2)) stream.write(part);
      expect([stream.isConnected, stream.bufferedBytes]).toEqual([false, 10]);
      await connected();
      expect(stream.local).toEqual({ host: HOST, port: expect.any(Number) });
      if (has('timestamped')) stream.batchReads(2);
      for (const part of parts.slice(2)) stream.write(part);
      stream.finish();
      expect(await ended()).toBeNull();
      const sent = Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part, 'latin1') : part)));
      expect(hash('sha1', received())).toBe(hash('sha1', sent));
    });

    it.skipIf(linux.isMissing)(linux.title('turns on keep-alive probes once the connection has lasted'), async () => {
      const at = vi.spyOn(clock, 'at');
      const startMs = clock.nowMs();
      const { stream, connected } = await openTo(() => {});
      await connected();
      expect(secondsUntilProbe(stream.local?.port)).toBeNull();
      for (const [atMs, callback] of at.mock.calls) if (atMs >= startMs + KEEP_ALIVE_START_MS) callback();
      await until('the kernel has a probe pending', () => secondsUntilProbe(stream.local?.port) !== null);
      expect(secondsUntilProbe(stream.local?.port)).toBeLessThanOrEqual(45);
    });

    it('buffers what the peer does not read, and reports when it has drained', async () => {
      let server: Socket | undefined;
      const { stream, connected } = await openTo((peer) => (server = peer));
      await connected();
      await until('the server has the connection', () => server !== undefined);
      stream.write(Buffer.alloc(24_000_000));
      const onDrained = vi.fn();
      stream.whenDrained(onDrained);
      await setImmediate();
      expect([stream.bufferedBytes > 0, onDrained.mock.calls.length]).toEqual([true, 0]);
      server?.resume();
      await until('the stream drains', () => onDrained.mock.calls.length === 1);
      expect(stream.bufferedBytes).toBe(0);
    });

    it('delivers nothing while it is paused, and loses nothing', async () => {
      let hasSent = false;
      const { stream, connected, ended, received } = await openTo((peer) =>
        peer.once('data', () => peer.end('all', () => (hasSent = true))),
      );
      await connected();
      stream.setPaused(true);
      stream.write('go');
      await until('the server has sent', () => hasSent);
      await clock.until(clock.nowMs() + 20);
      expect(received().length).toBe(0);
      stream.setPaused(false);
      expect([await ended(), received().toString()]).toEqual([null, 'all']);
    });

    it("stays writable after the peer's end", async () => {
      let late = '';
      const { stream, ended, received } = await openTo((peer) => peer.end('bye').on('data', (bytes) => (late += bytes)));
      expect([await ended(), received().toString()]).toEqual([null, 'bye']);
      stream.write('late');
      await until('the server reads', () => late === 'late');
    });

    it("reports a write that fails after the peer's end", async () => {
      const { stream, ended, ends } = await openTo((peer) => peer.end('bye', () => peer.destroy()));
      expect(await ended()).toBeNull();
      await until('a write fails', () => {
        if (ends.length === 1) stream.write('late');
        return ends.length > 1;
      });
      expect(ends).toEqual([null, expect.objectContaining({ code: expect.stringMatching(/^(EPIPE|ECONNRESET)$/) })]);
    });

    it('reports a refused connection once', async () => {
      const { stream, ended, ends } = open(await initFor(await freePort()));
      expect((await ended())?.code).toBe(has('proxy') ? 'QUILT_PROXY' : 'ECONNREFUSED');
      await setImmediate();
      expect([ends.length, stream.isConnected]).toEqual([1, false]);
    });

    it('closes the connection and stays silent after destroy', async () => {
      let isClosed = false;
      const { stream, connected, ends, received } = await openTo((peer) => {
        for (const event of ['end', 'close']) peer.resume().on(event, () => (isClosed = true));
        peer.once('data', () => peer.write('reply'));
      });
      stream.write('request');
      await connected();
      await until('the reply arrives', () => received().length > 0);
      stream.destroy();
      await until('the server sees the close', () => isClosed);
      expect(ends).toEqual([]);
    });
  });

  it.each(['read', 'write'])('reports a reset as Node does: %s', async (syscall) => {
    let server: Socket | undefined;
    const { stream, connected, ended } = open({ host: HOST, port: await listen(createServer((peer) => (server = peer))) });
    await connected();
    await until('the server has the connection', () => server !== undefined);
    server?.resetAndDestroy();
    if (syscall === 'write') stream.write('x');
    expect(await ended()).toMatchObject({ code: 'ECONNRESET', syscall, message: `${syscall} ECONNRESET` });
  });

  it('reports a name without an address, and never synchronously', async () => {
    for (const _ of ['asked', 'cached']) {
      const { ended, ends } = open({ host: 'nobody.test', port: 80 });
      expect([ends.length, (await ended())?.code]).toEqual([0, 'ENOTFOUND']);
    }
  });

  it('limits the size of a read', async () => {
    const lengths: number[] = [];
    const port = await listen(createServer((peer) => peer.end(Buffer.alloc(2_500))));
    await open({ host: HOST, port, readBytesMax: 1_000 }, { onBytes: ({ length }) => void lengths.push(length) }).ended();
    expect(lengths).toEqual([1_000, 1_000, 500]);
  });

  describe.skipIf(linux.isMissing)(linux.title('with several loopback addresses'), () => {
    const SERVERS = ['127.0.0.2', '127.0.0.3'];
    const tellAddresses = (peer: Socket) => peer.end(`${peer.remoteAddress} ${peer.localAddress}`);
    const addressesOf = async (init: Omit<DialInit, 'clock'>): Promise<string[]> => {
      const { ended, received } = open(init);
      expect(await ended()).toBeNull();
      return received().toString().split(' ');
    };

    it('connects from a given address and port', async () => {
      const from = { host: '127.0.0.9', port: await freePort() };
      const { stream, connected } = open({ host: HOST, port: await listen(createServer()), from });
      await connected();
      expect(stream.local).toEqual(from);
    });

    it('takes another source address if one is not available, and blames itself if none is', async () => {
      const port = await listen(createServer(tellAddresses));
      // No interface has this address, which gives the same error as a lack of ports.
      const take = vi.spyOn(SourceAddresses.prototype, 'take').mockReturnValueOnce(new Source('192.0.2.1'));
      expect(await addressesOf({ host: HOST, port })).toEqual([HOST, HOST]);
      take.mockClear().mockImplementation(() => new Source('192.0.2.1'));
      const errors = await Promise.all(Array.from({ length: 20 }, () => open({ host: HOST, port }).ended()));
      expect(errors.map((error) => networkCause(error as Error))).toEqual(
        Array(20).fill({ side: 'generator', cause: 'sockets-exhausted' }),
      );
      // Each connection tries each of the nine loopback sources once.
      expect(take).toHaveBeenCalledTimes(20 * 9);
    });

    it('spreads users over the servers, and keeps each at its own on every port until that fails', async () => {
      record = SERVERS;
      const ports = [await freePort(), await freePort()];
      const servers = SERVERS.map(() => ports.map(() => createServer(tellAddresses)));
      for (const [index, host] of SERVERS.entries())
        for (const [at, port] of ports.entries()) await listen(servers[index]![at]!, host, port);
      const users = Array.from({ length: 6 }, () => ({ serverAddresses: {} }));
      const serversOn = (port = 0) => Promise.all(users.map(async (user) => (await addressesOf({ host: NAME, port, user }))[1]));
      const first = await serversOn(ports[0]);
      expect(first.toSorted()).toEqual(SERVERS.flatMap((host) => [host, host, host]));
      users.reverse();
      expect([await serversOn(ports[1]), await serversOn(ports[0])]).toEqual([first.toReversed(), first.toReversed()]);
      servers[0]?.[0]?.close();
      expect(new Set([...(await serversOn(ports[0])), ...(await serversOn(ports[1]))])).toEqual(new Set([SERVERS[1]]));
    });

    it("keeps a user at its server after another user's failure, and if no other server accepts", async () => {
      record = SERVERS;
      const user = { serverAddresses: { [NAME]: '127.0.0.2' } };
      expect((await open({ host: NAME, port: await freePort(), user }).ended())?.code).toBe('ECONNREFUSED');
      const port = await listen(createServer(tellAddresses), '127.0.0.2');
      await listen(createServer(tellAddresses), '127.0.0.3', port);
      resolverOf(clock).recordFailure(NAME, port, '127.0.0.2', 'silent');
      expect((await addressesOf({ host: NAME, port, user }))[1]).toBe('127.0.0.2');
    });

    it('moves the parallel connections of a user to one server, and spreads the users', async () => {
      record = [...SERVERS, '127.0.0.4'];
      const port = await listen(createServer(tellAddresses), '127.0.0.2');
      await listen(createServer(tellAddresses), '127.0.0.3', port);
      const chosen = [];
      for (const user of [1, 2].map(() => ({ serverAddresses: { [NAME]: '127.0.0.4' } }))) {
        const connections = await Promise.all([1, 2, 3].map(() => addressesOf({ host: NAME, port, user })));
        chosen.push(...new Set(connections.map(([, server]) => server)));
      }
      expect(chosen.sort()).toEqual(SERVERS);
    });

    it.each([
      ['frozen', createServer, undefined],
      ['idle', () => serverOf(true, () => {}), '127.0.0.2'],
    ])('judges a TLS server that is %s when the client gives up', async (state, create, address) => {
      record = SERVERS;
      const user: { serverAddresses: Record<string, string> } = { serverAddresses: { [NAME]: '127.0.0.2' } };
      const settings = { isVerified: false, secureContext: secureContextOf({}, () => expect.unreachable()) };
      const { stream } = open({ host: NAME, port: await listen(create(), '127.0.0.2'), user, tls: { settings, protocols: [] } });
      await until('the handshake has gone as far as it can', () => (state === 'frozen' ? stream.local !== undefined : stream.isConnected));
      vi.spyOn(clock, 'nowMs').mockReturnValue(clock.nowMs() + 5_000);
      stream.destroy();
      expect(user.serverAddresses[NAME]).toBe(address);
    });

    it('moves a user whose server has left the record', async () => {
      record = [HOST];
      const user = { serverAddresses: { [NAME]: '127.0.0.2' } };
      const port = await listen(createServer(tellAddresses));
      await listen(createServer(tellAddresses), '127.0.0.2', port);
      expect([(await addressesOf({ host: NAME, port, user }))[1], user.serverAddresses[NAME]]).toEqual([HOST, HOST]);
    });
  });
});

describe.skipIf(systemCalls.isMissing)(systemCalls.title('the Linux back end'), () => {
  const withCalls = (overrides: Partial<LinuxCalls>) =>
    vi.spyOn(systemCallsFastPath, 'get').mockReturnValue({ ...(linuxCalls() as LinuxCalls), ...overrides });

  it('delivers what has arrived before a failed write, even while it is paused', async () => {
    let server: Socket | undefined;
    const port = await listen(createServer((peer) => peer.write(Buffer.alloc(20_000), () => (server = peer))));
    const { stream, ended, received } = open({ host: HOST, port, readBytesMax: 1_000 }, { onOpen: () => stream.setPaused(true) });
    await until('the server has sent', () => server !== undefined && stream.isConnected);
    server?.resetAndDestroy();
    stream.write(Buffer.alloc(24_000_000));
    expect([(await ended())?.syscall, received().length]).toEqual(['write', 20_000]);
  });

  it('counts discardable bytes without copying them, and reads what follows', async () => {
    const bodyEnd = 600_000;
    const response = `${'head'.padEnd(100_000)}secret`.padEnd(bodyEnd).concat('next');
    const port = await listen(createServer((peer) => peer.once('data', () => peer.end(response))));
    let text = '';
    const { stream, ended } = open(
      { host: HOST, port },
      {
        onBytes: (bytes) => (text += bytes.toString('latin1')),
        discardableBytes: () => (text === '' ? 0 : Math.max(0, bodyEnd - text.length)),
      },
    );
    stream.write('request');
    await ended();
    expect([text.slice(0, 4), text.includes('secret'), text.slice(bodyEnd)]).toEqual(['head', false, 'next']);
  });

  it.each([0, Number.POSITIVE_INFINITY])('reads up to 8 MiB in one turn, as Node does: %d discardable', async (discardable) => {
    vi.spyOn(LinuxSockets.prototype, 'receive').mockImplementation((_fd, length) => length);
    const port = await listen(createServer((peer) => peer.write('x')));
    const { promise: firstTurnBytes, resolve } = Promise.withResolvers<number>();
    let bytes = 0;
    const onBytes = ({ length }: Buffer): void => {
      queueMicrotask(() => resolve(bytes));
      bytes += length;
    };
    open({ host: HOST, port }, { onBytes, discardableBytes: () => discardable });
    expect(await firstTurnBytes).toBe(8 * 2 ** 20);
  });

  it('keeps its epoll instance for a connection that follows at once, and closes it after the last one', async () => {
    const epollCreate = vi.fn(linuxCalls()?.epollCreate);
    const close = vi.fn(linuxCalls()?.close);
    withCalls({ epollCreate, close });
    const init = { host: HOST, port: await listen(createServer((peer) => peer.end('hello'))) };
    open(init).stream.destroy();
    const { stream, ended, received } = open(init);
    expect([await ended(), received().toString(), epollCreate.mock.calls.length]).toEqual([null, 'hello', 1]);
    stream.destroy();
    await setImmediate();
    expect(close).toHaveBeenCalledWith(epollCreate.mock.results[0]?.value);
  });

  it.each([false, true])('reports that it has no descriptor for its loop, and recovers (yields to timers: %s)', async (yieldsToTimers) => {
    const epollCreate = vi.fn(linuxCalls()?.epollCreate).mockReturnValueOnce(-1);
    withCalls({ epollCreate });
    const init = { host: HOST, port: await listen(createServer((peer) => peer.end('hello'))), yieldsToTimers };
    expect(await open(init).ended()).toMatchObject({ syscall: 'epoll_create1' });
    const { ended, received } = open(init);
    expect([await ended(), received().toString()]).toEqual([null, 'hello']);
  });
});

it.skipIf(linux.isMissing)(
  linux.title('gives bytes without a kernel timestamp the time of their read, and not that of earlier bytes'),
  async () => {
    const calls = linuxCalls() as LinuxCalls;
    const sockets = new LinuxSockets(calls);
    const timestamps = createKernelTimestamps(calls, monotonicNowMs);
    const port = await listen(createServer((peer) => peer.on('error', () => {}).end('hello')));
    const read = async (isTimestamped: boolean) => {
      const opener = isTimestamped ? sockets : new LinuxSockets({ ...calls, setsockopt: () => 0 });
      const fd = opener.connect({ host: HOST, port } as TcpInit) as number;
      onTestFinished(() => void calls.close(fd));
      await until('the bytes have arrived', () => sockets.receive(fd, 100, 0) > 0);
      const readMs = monotonicNowMs();
      timestamps.begin();
      return sockets.receivedAtMs(timestamps) - readMs;
    };
    // The kernel turns timestamps on in the background.
    for (let ageMs = 0; ageMs >= 0;) ageMs = await read(true);
    expect(await read(false)).toBeGreaterThanOrEqual(0);
  },
);
