// Tests the arrival times that the WebSocket clients report. The server shares the event loop, so a client can read only
// after the server's code has returned.

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import { optionsSchema } from '../../../node/endpoints/websocket/options.ts';
import { loadConnectionSettings } from '../../../node/protocols/http/transport/connection-settings.ts';
import { connectorFor } from '../../../node/protocols/websocket/connect.ts';
import { createTimers } from '../../../node/runtime/worker/timers.ts';
import { until } from '../../support/until.ts';

const block = (): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);

it.runIf(process.platform === 'linux').each(['thin', 'prompt', 'ws'] as const)(
  'leaves a blocked event loop out of the times of the %s client',
  async (kind) => {
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0, perMessageDeflate: kind === 'ws' });
    await once(server, 'listening');
    const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const clock = createTimers({ nowMs: () => performance.now(), onFired() {}, onError() {} });
    const options = optionsSchema.parse({ url, compression: kind === 'ws' });
    const link = loadConnectionSettings(options, () => Buffer.alloc(0));
    const opened = Promise.withResolvers<number>();
    const arrivals: { atMs: number; isExact: boolean }[] = [];
    const connection = connectorFor(kind, { options, link, clock, subprotocols: [] })(
      { url, headers: [] },
      {
        onOpen: (_atMs, _response, { delayMs }) => opened.resolve(delayMs),
        onRefused: opened.reject,
        onMessage: (_data, atMs) => void arrivals.push({ atMs, isExact: connection.timing.isExact }),
        onPong() {},
        onClosed() {},
      },
    );
    onTestFinished(() => {
      connection.destroy();
      server.close();
      clock.close();
    });
    block();
    const [peer] = (await once(server, 'connection')) as [WebSocket];
    expect(await opened.promise).toBeGreaterThan(50);

    peer.send('first', { compress: false });
    peer.send('second', { compress: false });
    block();
    const unblockedMs = clock.nowMs();
    await until('both messages have been read', () => arrivals.length === 2);
    expect(arrivals.map(({ atMs, isExact }) => [atMs < unblockedMs, isExact])).toEqual([
      [true, false],
      [true, kind !== 'ws'],
    ]);

    connection.send('compressible '.repeat(1000));
    block();
    await once(peer, 'message');
    expect((connection.timing.heldMs ?? 0) > 50).toBe(kind === 'ws');
  },
);
