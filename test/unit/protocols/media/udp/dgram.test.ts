// Tests the buffer sizes of `node:dgram` sockets on a system that rejects large ones, as macOS before 14.4 does.

import { Socket } from 'node:dgram';
import { afterEach, expect, it, vi } from 'vitest';
import { DgramNetwork } from '../../../../../node/protocols/media/udp/dgram.ts';

afterEach(() => vi.restoreAllMocks());

/** Opens a socket where buffers above `bytesMax` fail, and returns the sizes that were accepted. */
async function acceptedSizes(bytesMax: number): Promise<number[]> {
  const accepted: number[] = [];
  for (const method of ['setRecvBufferSize', 'setSendBufferSize'] as const) {
    vi.spyOn(Socket.prototype, method).mockImplementation((bytes) => {
      if (bytes > bytesMax) throw new Error('ENOBUFS');
      accepted.push(bytes);
    });
  }
  const network = new DgramNetwork(() => 0);
  await network.open({ host: '127.0.0.1', port: 0, onPacket: () => {} }).finally(() => network.close());
  return accepted;
}

it('halves the buffers until the system accepts them', async () => {
  expect(await acceptedSizes(3_000_000)).toEqual([2 * 1024 * 1024, 2 * 1024 * 1024]);
});

it('opens the socket with the default buffers if no size is accepted', async () => {
  expect(await acceptedSizes(0)).toEqual([]);
});
