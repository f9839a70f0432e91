// Receives packets in batches with recvmmsg, into fixed slots. The kernel's receive time and drop count are read from
// fixed offsets in the control data.

import { Buffer } from 'node:buffer';
import { createArena, writePointer } from '../../native/arena.ts';
import { createKernelTimestamps } from '../../native/kernel-timestamps.ts';
import type { LinuxCalls } from '../../native/linux-calls.ts';
import {
  CMSG_DATA,
  CMSG_TYPE,
  CONTROL_BYTES,
  DROPS_CMSG_WORD,
  IOV_LEN,
  IOVEC_BYTES,
  MMSGHDR_BYTES,
  MMSGHDR_WORDS,
  MSG_CONTROL,
  MSG_CONTROLLEN,
  MSG_DONTWAIT,
  MSG_FLAGS,
  MSG_IOV,
  MSG_IOVLEN,
  MSG_LEN,
  MSG_NAME,
  MSG_NAMELEN,
  MSG_TRUNC,
  SO_RXQ_OVFL,
  SOCKADDR_BYTES,
  SOCKADDR_IN6_BYTES,
  TIMESTAMP_CMSG_WORD,
} from '../../native/linux-layout.ts';
import type { AddressTable } from './addresses.ts';
import { readSockaddr } from './linux-sockaddr.ts';

export interface BatchReceiverInit {
  readonly calls: LinuxCalls;
  readonly addresses: AddressTable;
  readonly nowMs: () => number;
  /** Packets per call, and the maximum size of each. */
  readonly slots: number;
  readonly slotBytes: number;
  /** Whether unknown senders are added to the address table (signaling responds to anyone) or left unknown (media does not). */
  readonly unknownSenders: 'add' | 'leave';
}

export type BatchReceiver = ReturnType<typeof createBatchReceiver>;

export function createBatchReceiver({ calls, addresses, nowMs, slots, slotBytes, unknownSenders }: BatchReceiverInit) {
  const iovsAt = slots * MMSGHDR_BYTES;
  const namesAt = iovsAt + slots * IOVEC_BYTES;
  const controlsAt = namesAt + slots * SOCKADDR_BYTES;
  const bytesAt = controlsAt + slots * CONTROL_BYTES;
  const arena = createArena(calls, bytesAt + slots * slotBytes);
  const { words } = arena;
  const { buffer } = words;
  const base = arena.addressOf(0);
  const timestamps = createKernelTimestamps(calls, nowMs);
  const lookup = unknownSenders === 'add' ? addresses.add : addresses.find;
  /** Number of slots whose length fields the kernel has overwritten. */
  let usedSlots = slots;

  for (let slot = 0; slot < slots; slot++) {
    const header = slot * MMSGHDR_WORDS;
    const iov = iovsAt + slot * IOVEC_BYTES;
    writePointer(words, header + MSG_NAME, arena.addressOf(namesAt + slot * SOCKADDR_BYTES));
    writePointer(words, header + MSG_IOV, arena.addressOf(iov));
    words[header + MSG_IOVLEN] = 1;
    writePointer(words, header + MSG_CONTROL, arena.addressOf(controlsAt + slot * CONTROL_BYTES));
    writePointer(words, iov / 4, arena.addressOf(bytesAt + slot * slotBytes));
    words[iov / 4 + IOV_LEN] = slotBytes;
  }

  return {
    bytes: arena.bytes,
    /** When the latest batch was read. A packet without a usable timestamp has this as its receive time. */
    readMs: Number.NaN,
    /** Fills the slots from a socket and returns the number of packets. */
    receive(fd: number): number {
      for (let slot = 0; slot < usedSlots; slot++) {
        words[slot * MMSGHDR_WORDS + MSG_NAMELEN] = SOCKADDR_IN6_BYTES;
        words[slot * MMSGHDR_WORDS + MSG_CONTROLLEN] = CONTROL_BYTES;
      }
      // A read error (a pending ICMP error) counts as no packets. The next call continues after it.
      usedSlots = Math.max(0, calls.recvmmsg(fd, base, slots, MSG_DONTWAIT, 0));
      if (usedSlots > 0) this.readMs = timestamps.begin();
      return usedSlots;
    },
    offsetAt: (slot: number): number => bytesAt + slot * slotBytes,
    /** Returns a view of a packet that fits its slot. */
    packetAt: (slot: number): Buffer => Buffer.from(buffer, bytesAt + slot * slotBytes, words[slot * MMSGHDR_WORDS + MSG_LEN]),
    /** Negative if the packet was longer than a slot. */
    lengthAt(slot: number): number {
      const header = slot * MMSGHDR_WORDS;
      const length = words[header + MSG_LEN] as number;
      return ((words[header + MSG_FLAGS] as number) & MSG_TRUNC) === 0 ? length : -length;
    },
    /** Returns the index of the sender's address, or -1 if it is unknown. */
    fromAt: (slot: number): number => readSockaddr(arena, namesAt + slot * SOCKADDR_BYTES, lookup),
    /** Like `fromAt` for the packet at an offset, but adds an unknown sender. Returns -1 if the table is full. */
    addSender: (offset: number): number => readSockaddr(arena, namesAt + ((offset - bytesAt) / slotBytes) * SOCKADDR_BYTES, addresses.add),
    /** Receive time on the worker's clock. */
    receivedAtMs: (slot: number): number => timestamps.receivedAtMs(words, (controlsAt + slot * CONTROL_BYTES) / 4 + TIMESTAMP_CMSG_WORD),
    /** Returns the socket's drop counter as of this packet, or -1 if there have been no drops. */
    dropsAt(slot: number): number {
      const length = words[slot * MMSGHDR_WORDS + MSG_CONTROLLEN] as number;
      const at = (controlsAt + slot * CONTROL_BYTES) / 4 + DROPS_CMSG_WORD;
      if (length <= DROPS_CMSG_WORD * 4 || words[at + CMSG_TYPE] !== SO_RXQ_OVFL) return -1;
      return (words[at + CMSG_DATA] as number) >>> 0;
    },
  };
}
