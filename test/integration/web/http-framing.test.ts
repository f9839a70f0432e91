// Tests where the HTTP/1.1 client ends a response, against servers that send more than it expects, or send it early.

import { once } from 'node:events';
import { readSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { HttpClient } from '../../../node/protocols/http/client.ts';
import type { BodyReader, ReadExchange } from '../../../node/protocols/http/exchange.ts';
import { loadConnectionSettings } from '../../../node/protocols/http/transport/connection-settings.ts';
import { createHttpTransport } from '../../../node/protocols/http/transport/transport.ts';
import { createTimers } from '../../../node/runtime/worker/timers.ts';

interface SendOptions {
  readonly body?: Buffer;
  readonly reader?: BodyReader;
}

/** Returns a function that sends a request over one shared connection, and resolves to its outcome, status and body size. */
async function serve(onRequest: (socket: Socket, text: string) => void): Promise<(options?: SendOptions) => Promise<string>> {
  const server = createServer((socket) =>
    socket.on('error', () => {}).on('data', (bytes) => onRequest(socket, bytes.toString('latin1', 0, 1024))),
  ).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const transport = createHttpTransport({
    clock: createTimers({ nowMs: monotonicNowMs, onFired: () => {}, onError: () => {} }),
    admitTarget: () => {},
    timeoutMs: 5000,
    link: loadConnectionSettings({}, () => Buffer.alloc(0)),
    metrics: null,
    connections: 'shared',
    connectionsMax: 1,
    keepAlive: true,
  });
  onTestFinished(() => transport.close().then(() => void server.close()));
  return async ({ body, reader } = {}) => {
    const client = new HttpClient({ transport, cookies: null, observer: null });
    const request = { origin, path: '/', method: body === undefined ? 'GET' : 'POST', headers: [], body };
    const options = { timeoutMs: 5000, redirectsMax: 0, body: 'count' } as const;
    const { ended, status, bodyBytes } = await client.send(request, monotonicNowMs(), options, reader);
    return `${ended} ${status} ${bodyBytes}`;
  };
}

const withLength = (bytes: number, fields = ''): string =>
  `HTTP/1.1 200 OK\r\n${fields}content-length: ${bytes}\r\n\r\n${'x'.repeat(bytes)}`;
const chunked = (bytes: number, chunks: number): string =>
  `HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n${`${bytes.toString(16)}\r\n${'x'.repeat(bytes)}\r\n`.repeat(chunks)}0\r\n\r\n`;

describe.each([
  ['a short body', withLength(2), 2],
  ['a body that is long enough to be discarded', withLength(30_000), 30_000],
  ['a chunked body', chunked(20_000, 2), 40_000],
  ['a response that closes the connection', withLength(2, 'connection: close\r\n'), 2],
])('%s', (_, response, bytes) => {
  const answered = `answered 200 ${bytes}`;

  it('does not pass extra bytes on to the next request', async () => {
    const send = await serve((socket) => socket.write(`${response}\r\n`));
    expect([await send(), await send()]).toEqual([answered, answered]);
  });

  it('does not pass extra bytes on to a queued request (RFC 9112, 6.3)', async () => {
    const send = await serve((socket) => socket.write(`${response}HTTP/1.1 204 No Content\r\n\r\n`));
    expect(await Promise.all([send(), send()])).toEqual([answered, answered]);
  });

  it('is read in the turn of the event loop in which it has arrived', async () => {
    let outcome = 'pending';
    const written = Promise.withResolvers<void>();
    const send = await serve((socket) => socket.write(response, () => written.resolve()));
    void send().then((result) => (outcome = result));
    await written.promise;
    // The first one ends the turn of the write.
    await setImmediate();
    await setImmediate();
    // Lets the other promise jobs of this turn finish.
    await new Promise((resolve) => process.nextTick(resolve));
    expect(outcome).toBe(answered);
  });
});

it('does not pass the rest of an aborted response on to a queued request', async () => {
  const send = await serve((socket) => socket.write(chunked(5, 3)));
  let exchange: ReadExchange;
  const reader: BodyReader = {
    open(opened) {
      exchange = opened;
    },
    write: () => exchange.finish('answered', null),
    end: () => {},
    review: () => {},
    close: () => {},
  };
  expect(await Promise.all([send({ reader }), send()])).toEqual(['answered 200 5', 'answered 200 15']);
});

it('asks for the idle timeout of a server such as Apache httpd, and reuses a connection only well within it', async () => {
  const sockets: Socket[] = [];
  const send = await serve((socket, text) => {
    sockets.push(socket);
    socket.write(withLength(2, text.includes('\r\nconnection: keep-alive\r\n') ? 'Keep-Alive: timeout=1, max=100\r\n' : ''));
  });
  await Promise.all([send(), send()]);
  await setTimeout(600);
  await send();
  expect(sockets.map((socket) => sockets.indexOf(socket))).toEqual([0, 0, 2]);
});

it('reports the response of a server that rejects an upload and resets the connection', async () => {
  const send = await serve(async (socket) => {
    socket.pause();
    await setTimeout(50);
    // Within one turn, the client's socket becomes writable, then readable, and then fails.
    const { fd } = (socket as unknown as { _handle: { fd: number } })._handle;
    const buffer = Buffer.alloc(1_000_000);
    expect(() => {
      while (readSync(fd, buffer) > 0);
    }).toThrow('EAGAIN');
    socket.write('HTTP/1.1 413 Content Too Large\r\ncontent-length: 0\r\n\r\n');
    socket.resetAndDestroy();
  });
  expect(await send({ body: Buffer.alloc(32_000_000) })).toBe('answered 413 0');
});
