// The fault proxy on real sockets, and its faults through a scout's executor with real watchdogs.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { localHostRuntime } from '../../../node/app/faults/host-environment.ts';
import { healHost, openHostFaultExecutor } from '../../../node/app/faults/host-faults.ts';
import { openHostProxies } from '../../../node/app/faults/host-proxies.ts';
import { proxyArgs, proxyOption } from '../../../node/app/faults/proxy-flag.ts';
import { handleMoveFastPath } from '../../../node/base/fast-paths/socket-handle.ts';
import { policyViolationOf } from '../../../node/faults/scout/fault-policy.ts';
import { FaultProxy } from '../../../node/faults/scout/proxy/fault-proxy.ts';
import { faultType } from '../../../node/faults/types/proxy.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { faultOf, inject, scoutFileOf } from '../../support/faults/fault-harness.ts';
import { linux } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

const HOST = '127.0.0.1';

async function startUpstream(serve: (socket: Socket) => void = (socket) => socket.pipe(socket)) {
  const upstream = { host: HOST, port: await freePort() };
  const server = createServer({ allowHalfOpen: true }, (socket) => serve(socket.on('error', () => undefined))).listen(upstream);
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return { server, upstream, listen: { host: HOST, port: await freePort() } };
}

async function startProxy(serve?: (socket: Socket) => void) {
  const { server, ...definition } = await startUpstream(serve);
  const messages: string[] = [];
  const proxy = new FaultProxy('store', definition, localHostRuntime().clock, (message) => messages.push(message));
  await proxy.listen();
  onTestFinished(() => proxy.close());
  const add = (options: object) => {
    const fault = { hits: 0, heal: (): void => undefined };
    const { percentage, ...effects } = faultType.options.parse({ name: 'store', ...options });
    fault.heal = proxy.add({ effects: { ...effects, share: percentage }, seed: 1, onHit: () => fault.hits++ });
    return fault;
  };
  return { proxy, server, messages, add, open: () => connect(definition.listen).on('error', () => undefined) };
}

/** Resolves to the next data, or to the code of the error. */
const ask = (socket: Socket, text = 'ping'): Promise<string> => {
  socket.write(text);
  return once(socket, 'data').then(String, ({ code }) => code);
};

describe.each(['fast path', 'fallback'])('on its %s, the proxy', (mode) => {
  beforeEach(() => {
    if (mode === 'fast path') return;
    const spy = vi.spyOn(handleMoveFastPath, 'get').mockReturnValue(null);
    return () => spy.mockRestore();
  });

  it.each([null, { delay: '5ms', jitter: '5ms', direction: 'both' }])('carries data intact after a half-close, with %j', async (fault) => {
    const { proxy, open, add } = await startProxy(async (socket) => {
      const chunks: Buffer[] = [];
      await once(
        socket.on('data', (chunk: Buffer) => chunks.push(chunk)),
        'end',
      );
      socket.end(Buffer.concat(chunks));
    });
    if (fault !== null) add(fault);
    const sent = [randomBytes(12e6), randomBytes(12e6)];
    const received = await Promise.all(sent.map((bytes) => buffer(open().end(bytes))));
    expect(received.map((bytes, index) => sent[index]?.equals(bytes))).toEqual([true, true]);
    await until('the connections are released', () => proxy.openConnections === 0);
    expect(proxy.totals).toEqual({ accepted: 2, unreachable: 0, dropped: 0, upstream: 24e6, downstream: 24e6 });
  });

  it('stops reading from a hung connection, and delivers everything when healed', async () => {
    const { proxy, open, add } = await startProxy();
    const fault = add({ hang: true, direction: 'upstream' });
    const sent = randomBytes(4e6);
    const received = buffer(open().end(sent));
    await until('the backlog is full', () => proxy.totals.upstream >= 60_000);
    expect(proxy.totals.upstream).toBeLessThanOrEqual(128 * 1024);
    fault.heal();
    expect([(await received).equals(sent), fault.hits]).toEqual([true, 1]);
  });

  it('resets a percentage of the open connections', async () => {
    const { open, add } = await startProxy();
    const sockets = Array.from({ length: 4 }, open);
    await Promise.all(sockets.map((socket) => ask(socket)));
    const fault = add({ resetAfter: '0s', percentage: '50%' });
    const results = await Promise.all(sockets.map((socket) => ask(socket)));
    expect([results.filter((result) => result === 'ping').length, fault.hits]).toEqual([2, 2]);
  });

  it('refuses only new connections, and closes after an amount of data', async () => {
    const { open, add } = await startProxy();
    const socket = open();
    await ask(socket);
    const refusal = add({ refuse: true });
    expect(await once(open().resume(), 'error')).toMatchObject([{ code: 'ECONNRESET' }]);
    const limit = add({ closeAfter: '3B' });
    expect(await ask(socket)).toBe('pin');
    await once(socket, 'close');
    expect([refusal.hits, limit.hits]).toEqual([1, 1]);
  });

  it('passes on a reset, and counts and names an unreachable upstream', async () => {
    const { proxy, server, messages, open } = await startProxy((socket) => socket.once('data', () => socket.resetAndDestroy()));
    expect(await ask(open())).toBe('ECONNRESET');
    server.close();
    await once(open().resume(), 'error');
    expect(proxy.totals.unreachable).toBe(1);
    expect(messages).toEqual([expect.stringMatching(/^the proxy store cannot reach 127.0.0.1:\d+: connect ECONNREFUSED/)]);
  });
});

it('counts no hits until an upstream that has only been unreachable is reached', async () => {
  const { proxy, server, open, add } = await startProxy();
  const refusedHits = async (): Promise<number> => {
    const fault = add({ refuse: true });
    await once(open().resume(), 'error');
    fault.heal();
    return fault.hits;
  };
  server.close();
  await once(open().resume(), 'error');
  expect(await refusedHits()).toBe(0);
  await once(server.listen(proxy.definition.upstream), 'listening');
  expect([await ask(open()), await refusedHits()]).toEqual(['ping', 1]);
});

it.skipIf(linux.isMissing)(linux.title('applies, counts and heals faults through the journal'), async () => {
  const { listen, upstream } = await startUpstream();
  const journal = mkdtempSync(join(tmpdir(), 'quilt-proxy-'));
  const proxies = { store: { listen: listen.port, upstream: `${HOST}:${upstream.port}` } };
  const file = scoutFileOf({ proxies, allow: { faults: ['proxy'], proxies: ['store'] } });
  const opened = await openHostProxies(file, journal, expect.unreachable);
  const executor = openHostFaultExecutor(file, journal);
  onTestFinished(async () => {
    await executor.close();
    if (opened.ok) opened.value.close();
    rmSync(journal, { recursive: true });
  });
  expect(await openHostProxies(file, journal, expect.unreachable)).toMatchObject({
    problems: [{ message: expect.stringContaining('EADDRINUSE') }],
  });
  const request = 'GET / HTTP/1.1\r\n\r\n';
  const socket = connect(listen).on('error', () => undefined);
  const injection = inject(executor, faultOf('proxy', { name: 'store', status: 503 }));
  expect(await injection.first).toMatchObject({ is: 'applied' });
  await until('the proxy answers', async () =>
    (
      await ask(
        connect(listen).on('error', () => undefined),
        request,
      )
    ).startsWith('HTTP/1.1 503'),
  );
  await healHost(journal);
  expect(await injection.last).toMatchObject({ is: 'healed', hits: { unit: 'requests', count: 1 } });
  await until('the proxy has dropped the fault', () => readdirSync(join(journal, 'proxies')).length === 0);
  expect(await ask(socket, request)).toBe(request);
});

it('takes addresses only from the host, which must also allow the proxy', () => {
  const file = scoutFileOf({ proxies: { store: { listen: 1234, upstream: 'db:1' } }, allow: { faults: 'all' } });
  const violationOf = (options: object) => policyViolationOf(file, faultOf('proxy', { hang: true, ...options }), faultType);
  expect(file.proxies.store?.listen).toEqual({ host: HOST, port: 1234 });
  expect(violationOf({ name: 'store' })).toBe('scout.yaml does not allow the proxy store: add it to allow.proxies');
  expect(violationOf({ name: 'other' })).toMatch(/^this scout has no proxy other/);
  expect(faultType.options.safeParse({ name: 'store', hang: true, upstream: 'db:2' }).success).toBe(false);
});

it('parses --proxy', () => {
  const parse = (text: string) => proxyArgs(proxyOption().parseArg?.(text, {}) ?? {})[1];
  expect(['a=1234:db:5', 'a=[::]:1234:[::1]:5'].map(parse)).toEqual(['a=127.0.0.1:1234:db:5', 'a=[::]:1234:[::1]:5']);
  expect(() => parse('a=1234:5')).toThrow('expected NAME=[ADDRESS:]PORT:HOST:PORT');
  expect(() => parse('a=1234:localhost:1234')).toThrow('forward to itself');
});
