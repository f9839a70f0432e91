// Tests on real sockets that a stalled generator adds nothing to a latency, or reports how much it may have added (P8).
// The process stalls once while its connection opens, and once when the server has written the response.

import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { createSecureServer, type Http2ServerResponse } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { ImpairedLink } from '../../../node/api/impaired-link.ts';
import { impairmentOf } from '../../../node/plan/impairment.ts';
import { HttpClient } from '../../../node/protocols/http/client.ts';
import { loadConnectionSettings } from '../../../node/protocols/http/transport/connection-settings.ts';
import { createHttpTransport } from '../../../node/protocols/http/transport/transport.ts';
import { linuxCalls, systemCallsFastPath } from '../../../node/protocols/native/linux-calls.ts';
import { LinuxSockets } from '../../../node/protocols/tcp/linux-sockets.ts';
import { createTimers } from '../../../node/runtime/worker/timers.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { needFor } from '../../support/prerequisites.ts';

const STALL_MS = 200;
/** The kernel's timestamps are converted between two clocks. */
const CONVERSION_MS = 0.1;
const systemCalls = needFor(linuxCalls() === null ? 'needs Linux and the addon of koffi' : '');
const certificate = selfSigned('localhost');

const stall = (ms = STALL_MS) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

afterEach(() => void vi.restoreAllMocks());

async function request({ scheme = 'http', http2 = false, delayMs = 0, bytes = 2, isClosed = false, isDeadlinePassed = false }) {
  let skippedMs = 0;
  const nowMs = () => monotonicNowMs() + skippedMs;
  const clock = createTimers({ nowMs, onFired() {}, onError: (error) => expect.fail(String(error)), monitorsStalls: true });
  let onResponded = () => {};
  const serve: RequestListener = async (_, response) => {
    const { socket, stream } = response as unknown as Http2ServerResponse;
    // An HTTP/2 response would wait for trailers before it ends.
    stream?.respond();
    (stream ?? response).end(Buffer.alloc(bytes));
    // HTTP/2 writes in a later turn, and the client reads after the immediates.
    await setImmediate();
    onResponded();
    if (isClosed) socket?.destroy();
  };
  const server = scheme === 'http' ? createServer(serve) : createSecureServer({ ...certificate, allowHTTP1: true }, serve as never);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const link = loadConnectionSettings({ insecureTls: true, http2 }, () => expect.unreachable());
  const timeoutMs = 60_000;
  const connections = { connections: 'per-endpoint', connectionsMax: 1, keepAlive: true } as const;
  const transport = createHttpTransport({ ...connections, clock, link, timeoutMs, admitTarget() {}, metrics: null });
  const tcpLink = delayMs > 0 ? new ImpairedLink(clock, 1) : undefined;
  tcpLink?.set([impairmentOf({ delay: delayMs })]);
  const client = new HttpClient({ transport, cookies: null, observer: null, network: { tcpLink } });
  onTestFinished(async () => {
    client.release();
    await transport.close();
    clock.close();
    server.close();
  });
  const origin = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const options = { timeoutMs, redirectsMax: 0, body: 'count' } as const;
  const send = () => client.send({ origin, path: '/', method: 'GET', headers: [], body: undefined }, nowMs(), options);
  let respondedMs = Number.NaN;
  onResponded = () => {
    respondedMs = nowMs();
    stall();
    if (isDeadlinePassed) skippedMs = timeoutMs;
  };
  const pending = send();
  stall();
  const response = await pending;
  // A link's delay passes during a stall, and a response is still on the link when the server has written it.
  const targetMsMax = respondedMs - response.dueMs - STALL_MS + 2 * delayMs + CONVERSION_MS;
  return { response, targetMsMax };
}

describe.skipIf(systemCalls.isMissing)(systemCalls.title('with kernel timestamps'), () => {
  it.each([{}, { scheme: 'https' }, { scheme: 'https', http2: true }, { delayMs: 20 }, { scheme: 'https', delayMs: 20 }])(
    'leaves both stalls out of the latency: %j',
    async (options) => {
      const { response, targetMsMax } = await request(options);
      const roundTrips = options.scheme === 'https' ? 3 : 2;
      expect(response.status).toBe(200);
      // Any HTTP/2 response may have been merged with later frames.
      if (!options.http2) expect(response.uncertaintyMs).toBe(0);
      expect(response.latencyMs).toBeLessThanOrEqual(targetMsMax);
      expect(response.latencyMs).toBeGreaterThan(roundTrips * 2 * (options.delayMs ?? 0));
    },
  );

  it('takes the time of the read if segments were reordered, because the last one did not complete the response', async () => {
    vi.spyOn(LinuxSockets.prototype, 'reorderedCount').mockReturnValue(1);
    const { response } = await request({});
    expect(Math.min(response.latencyMs, response.uncertaintyMs)).toBeGreaterThanOrEqual(STALL_MS);
  });
});

it.each([
  ['the portable back end', {}, true],
  ['a response that a FIN follows', { isClosed: true }, false],
  ['HTTP/2 over an impaired link', { scheme: 'https', http2: true, delayMs: 20 }, false],
  ['an impaired link on the portable back end', { delayMs: 20 }, true],
  ['a response that is read after its timeout', { isDeadlinePassed: true }, true],
])('reports the stalls as uncertainty for %s', async (_, options, isPortable) => {
  if (isPortable) vi.spyOn(systemCallsFastPath, 'get').mockReturnValue(null);
  const { response, targetMsMax } = await request(options);
  expect(response.ended).toBe('answered');
  expect(response.latencyMs - response.uncertaintyMs).toBeLessThanOrEqual(targetMsMax);
});

it('reports a stall as uncertainty for a body that has waited for its reads', async () => {
  const { response } = await request({ bytes: 64 * 2 ** 20 });
  expect(response.uncertaintyMs).toBeGreaterThanOrEqual(STALL_MS);
});
