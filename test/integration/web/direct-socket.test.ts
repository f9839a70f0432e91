// Tests direct system calls on TCP sockets against a server on loopback.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, Socket } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { DirectSocket, type SocketPoller, socketPoller } from '../../../node/protocols/tcp/direct-socket.ts';
import { needFor } from '../../support/prerequisites.ts';

/** `discardable` is given the number of bytes received so far. */
async function open(discardable: (offset: number) => number = () => 0) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const chunks: Buffer[] = [];
  const received = (): Buffer => Buffer.concat(chunks);
  const listener = {
    onBytes: (bytes: Buffer) => void chunks.push(Buffer.from(bytes)),
    discardableBytes: () => discardable(received().length),
    onPeerEnd: vi.fn(),
  };
  const [direct, [peer]] = await Promise.all([
    new Promise((resolve) => socket.once('connect', () => resolve(socketPoller()?.takeOver(socket, listener)))),
    once(server, 'connection'),
  ]);
  onTestFinished(() => {
    socket.destroy();
    peer.destroy();
    server.close();
  });
  return { socket, direct: direct as DirectSocket, peer: peer as Socket, received, onPeerEnd: listener.onPeerEnd };
}

const systemCalls = needFor(socketPoller() === null ? 'needs Linux and the addon of koffi' : '');
describe.skipIf(systemCalls.isMissing)(systemCalls.title('a direct socket'), () => {
  it('receives all bytes in order, and then the end', async () => {
    const { direct, peer, received, onPeerEnd } = await open();
    const sent = Buffer.alloc(1_000_000, 'abcdefg');
    peer.end(sent);
    await vi.waitFor(() => expect(onPeerEnd).toHaveBeenCalledOnce(), 10_000);
    expect([received().equals(sent), direct.bytesRead]).toEqual([true, sent.length]);
  });

  it('counts discardable bytes without copying them, and reads what follows', async () => {
    const bodyEnd = 600_000;
    const { direct, peer, received, onPeerEnd } = await open((offset) => (offset === 0 ? 0 : Math.max(0, bodyEnd - offset)));
    peer.end(`${'head'.padEnd(100_000)}secret`.padEnd(bodyEnd).concat('next'));
    await vi.waitFor(() => expect(onPeerEnd).toHaveBeenCalled(), 10_000);
    const text = received().toString('latin1');
    expect([text.slice(0, 4), text.includes('secret'), text.slice(bodyEnd)]).toEqual(['head', false, 'next']);
    expect(direct.bytesRead).toBe(bodyEnd + 4);
  });

  it.each([0, Number.POSITIVE_INFINITY])('reads up to 8 MiB in one turn, as Node does: %d discardable', (discardable) => {
    const poller = { receive: (_: number, bytesMax: number) => bytesMax, received: () => Buffer.alloc(0) } as unknown as SocketPoller;
    const listener = { onBytes: () => {}, discardableBytes: () => discardable, onPeerEnd: () => {} };
    const direct = new DirectSocket(poller, new Socket(), 0, listener);
    direct.onReady();
    expect(Math.ceil(direct.bytesRead / 2 ** 20)).toBe(8);
  });

  it('keeps writes in order when the kernel does not accept them at once', async () => {
    const { socket, direct, peer } = await open();
    let sent = '';
    for (let index = 0, queued = 0; queued < 3; index++, queued += Number(socket.writableLength > 0)) {
      const text = `${index}\xe9`.padEnd(10_001, '.');
      direct.write(text);
      sent += text;
    }
    let received = '';
    peer.setEncoding('latin1').on('data', (text) => (received += text));
    await vi.waitFor(() => expect(received.length).toBe(sent.length), 10_000);
    expect([received === sent, direct.bytesWritten]).toEqual([true, sent.length]);
  });

  it.each(['read', 'write'])('reports a reset as Node does: %s', async (syscall) => {
    const { socket, direct, peer } = await open();
    peer.resetAndDestroy();
    if (syscall === 'write') direct.write('x');
    expect((await once(socket, 'error'))[0]).toMatchObject({ code: 'ECONNRESET', syscall, message: `${syscall} ECONNRESET` });
  });
});
