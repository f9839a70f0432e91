// Keeps each table address as a sockaddr at a fixed memory location, so that a send sets its destination by writing a
// pointer. It also converts a sockaddr written by the kernel to a table index.

import { type Arena, createArena, highWord, lowWord } from '../../native/arena.ts';
import type { LinuxCalls } from '../../native/linux-calls.ts';
import { AF_INET, AF_INET6, SOCKADDR_BYTES, SOCKADDR_IN_BYTES, SOCKADDR_IN6_BYTES } from '../../native/linux-layout.ts';
import { copyInto } from '../tables.ts';
import type { AddressTable } from './addresses.ts';

const CHUNK_ADDRESSES = 1024;

export type SockaddrTable = ReturnType<typeof createSockaddrTable>;

export function createSockaddrTable(calls: LinuxCalls, addresses: AddressTable) {
  const chunks: Arena[] = [];
  let low = new Int32Array(CHUNK_ADDRESSES);
  let high = new Int32Array(CHUNK_ADDRESSES);
  /** 0 until the sockaddr is written. */
  let length = new Uint8Array(CHUNK_ADDRESSES);
  addresses.onReuse((index) => length.fill(0, index, index + 1));

  function fill(index: number): void {
    const chunkIndex = Math.floor(index / CHUNK_ADDRESSES);
    while (chunks.length <= chunkIndex) chunks.push(createArena(calls, CHUNK_ADDRESSES * SOCKADDR_BYTES));
    if (index >= length.length) {
      const size = chunks.length * CHUNK_ADDRESSES * 2;
      low = copyInto(low, new Int32Array(size));
      high = copyInto(high, new Int32Array(size));
      length = copyInto(length, new Uint8Array(size));
    }
    const chunk = chunks[chunkIndex] as Arena;
    const at = (index % CHUNK_ADDRESSES) * SOCKADDR_BYTES;
    length[index] = writeSockaddr(chunk, at, addresses, index);
    const address = chunk.addressOf(at);
    low[index] = lowWord(address);
    high[index] = highWord(address);
  }

  return {
    /** Writes msg_name and msg_namelen of the message header at word `at`. */
    writeName(words: Int32Array, at: number, index: number): void {
      if (!((length[index] as number) > 0)) fill(index);
      words[at] = low[index] as number;
      words[at + 1] = high[index] as number;
      words[at + 2] = length[index] as number;
    },
  };
}

/** Writes a sockaddr at a byte offset and returns its length. */
export function writeSockaddr(arena: Arena, at: number, addresses: AddressTable, index: number): number {
  const { view } = arena;
  const { family, port } = addresses.at(index);
  const words = addresses.words(index);
  view.setUint16(at, family === 4 ? AF_INET : AF_INET6, true);
  view.setUint16(at + 2, port);
  if (family === 4) {
    view.setInt32(at + 4, words[0]);
    return SOCKADDR_IN_BYTES;
  }
  // Clears the flow label, where an IPv4 address may have been stored.
  view.setInt32(at + 4, 0);
  for (const [part, word] of words.entries()) view.setInt32(at + 8 + part * 4, word);
  return SOCKADDR_IN6_BYTES;
}

/** Reads the sockaddr at a byte offset and returns its index through `lookup` (the table's `find` or `add`), or -1 if it is unknown. */
export function readSockaddr(arena: Arena, at: number, lookup: AddressTable['find']): number {
  const { words, view } = arena;
  // Family and port share one word: the family is little-endian, the port big-endian.
  const head = words[at >> 2] as number;
  const port = ((head >>> 8) & 0xff00) | (head >>> 24);
  if ((head & 0xffff) === AF_INET) return lookup(4, port, view.getInt32(at + 4), 0, 0, 0);
  return lookup(6, port, view.getInt32(at + 8), view.getInt32(at + 12), view.getInt32(at + 16), view.getInt32(at + 20));
}
