// Tests the SockJS channels of the embedded target with sockjs-client.

import SockJS from 'sockjs-client';
import { expect, it, onTestFinished } from 'vitest';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { until } from '../../support/until.ts';

async function start(options: Parameters<typeof startTarget>[0] = {}): Promise<Target> {
  const target = await startTarget({ serviceTimeMs: 0, serviceTimeJitterMs: 0, sip: 'off', ...options });
  onTestFinished(async () => void (await target.stop()));
  return target;
}

async function connect(url: string, transport: string) {
  const socket = new SockJS(url, null, { transports: [transport], timeout: 20_000 });
  const received: string[] = [];
  socket.onmessage = ({ data }) => received.push(data);
  const closeCode = new Promise((resolve) => socket.addEventListener('close', ({ code }) => resolve(code)));
  await new Promise((resolve) => socket.addEventListener('open', resolve));
  return { socket, received, closeCode };
}

it('relays messages between the transports of one channel, and counts them', async () => {
  const target = await start();
  const members = await Promise.all(
    ['websocket', 'xhr-streaming', 'xhr-polling'].map((name) => connect(`${target.url}/sockjs/a%20b`, name)),
  );
  const outsider = await connect(`${target.url}/sockjs/other`, 'xhr-streaming');
  // The long message ends a streaming response.
  const messages = ['x'.repeat(140_000), 'a "line"\nand é\0', ''];
  for (const [index, message] of messages.entries()) {
    members[index]!.socket.send(message);
    await until('all members have the message', () => members.every(({ received }) => received.length > index));
  }
  for (const { received } of members) expect(received).toEqual(messages);
  expect(outsider.received).toEqual([]);
  expect(target.stats().messages).toMatchObject({ in: 3, out: 9 });

  await until('three requests wait for frames', () => target.stats().requests.active === 3);
  for (const { socket } of members) socket.close();
  await until('the members have left', () => target.stats().sockets.active === 1);
  expect(await target.stop()).toEqual({ requestsCut: 0, socketsCut: 0 });
  expect(await outsider.closeCode).toBe(1001);
});

it('refuses unknown sessions, broken payloads and second receivers, and drops a client that stops polling', async () => {
  const target = await start({ bufferedBytesMax: 2048 });
  const post = (path: string, body?: string) => fetch(`${target.url}/sockjs/lobby/000/${path}`, { method: 'POST', body });
  expect((await post('idle/xhr_send', '["a"]')).status).toBe(404);
  expect(await (await post('idle/xhr')).text()).toBe('o\n');
  expect((await post('idle/xhr_send', '[1]')).status).toBe(500);
  expect((await post('idle/xhr_send', JSON.stringify(['x'.repeat(3000), 'y']))).status).toBe(204);
  expect(target.stats().sockets).toMatchObject({ active: 0, slowDropped: 1 });

  const stream = await post('busy/xhr_streaming');
  expect(await (await post('busy/xhr')).text()).toBe('c[2010,"Another connection still open"]\n');
  await stream.body?.cancel();
});
