// Receiving in batches: recvmmsg into slots at fixed places, with the kernel's receive time and its count of packets
// dropped at a full buffer read from fixed places of the control data.

import { createArena, writePointer } from './arena.ts';
import { createStamps } from './kernel-stamps.ts';
import type { AddressTable } from './udp-addresses.ts';
import type { LinuxCalls } from './udp-linux-calls.ts';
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
} from './udp-linux-layout.ts';
import { readSockaddr } from './udp-linux-sockaddr.ts';

export interface ReceiverInit {
  readonly calls: LinuxCalls;
  readonly addresses: AddressTable;
  readonly nowMs: () => number;
  /** Packets a call, and bytes each may have. */
  readonly slots: number;
  readonly slotBytes: number;
  /** Addresses that nobody asked for: made (signalling answers anyone), or left unknown (media takes none). */
  readonly unknownSenders: 'add' | 'leave';
}

export interface Receiver {
  readonly bytes: Uint8Array;
  /** Fills the slots from a socket; returns how many, 0 when there is nothing. */
  receive(fd: number): number;
  offsetAt(slot: number): number;
  /** Negative when the packet was longer than a slot. */
  lengthAt(slot: number): number;
  /** Index of the sender's address, -1 when unknown. */
  fromAt(slot: number): number;
  /** The same for the packet at an offset, and made where it is unknown; -1 when the table is full. */
  addSender(offset: number): number;
  /** Clock time. */
  receivedAtMs(slot: number): number;
  /** The socket's drop counter as of this packet; -1 when the kernel did not say (none yet). */
  dropsAt(slot: number): number;
}

export function createReceiver({ calls, addresses, nowMs, slots, slotBytes, unknownSenders }: ReceiverInit): Receiver {
  const iovsAt = slots * MMSGHDR_BYTES;
  const namesAt = iovsAt + slots * IOVEC_BYTES;
  const controlsAt = namesAt + slots * SOCKADDR_BYTES;
  const bytesAt = controlsAt + slots * CONTROL_BYTES;
  const arena = createArena(calls, bytesAt + slots * slotBytes);
  const { words } = arena;
  const base = arena.addressOf(0);
  const stamps = createStamps(calls, nowMs);
  const look = unknownSenders === 'add' ? addresses.add : addresses.find;
  /** Slots whose lengths the kernel has overwritten. */
  let used = slots;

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
    receive(fd) {
      for (let slot = 0; slot < used; slot++) {
        words[slot * MMSGHDR_WORDS + MSG_NAMELEN] = SOCKADDR_IN6_BYTES;
        words[slot * MMSGHDR_WORDS + MSG_CONTROLLEN] = CONTROL_BYTES;
      }
      // A socket that cannot be read (an ICMP error came back) has nothing to say here: the next call goes on behind
      // it.
      used = Math.max(0, calls.recvmmsg(fd, base, slots, MSG_DONTWAIT, 0));
      if (used > 0) stamps.begin();
      return used;
    },
    offsetAt: (slot) => bytesAt + slot * slotBytes,
    lengthAt(slot) {
      const header = slot * MMSGHDR_WORDS;
      const length = words[header + MSG_LEN] as number;
      return ((words[header + MSG_FLAGS] as number) & MSG_TRUNC) === 0 ? length : -length;
    },
    fromAt: (slot) => readSockaddr(arena, namesAt + slot * SOCKADDR_BYTES, look),
    addSender: (offset) => readSockaddr(arena, namesAt + ((offset - bytesAt) / slotBytes) * SOCKADDR_BYTES, addresses.add),
    receivedAtMs: (slot) => stamps.receivedAtMs(words, (controlsAt + slot * CONTROL_BYTES) / 4 + TIMESTAMP_CMSG_WORD),
    dropsAt(slot) {
      const length = words[slot * MMSGHDR_WORDS + MSG_CONTROLLEN] as number;
      const at = (controlsAt + slot * CONTROL_BYTES) / 4 + DROPS_CMSG_WORD;
      if (length <= DROPS_CMSG_WORD * 4 || words[at + CMSG_TYPE] !== SO_RXQ_OVFL) return -1;
      return (words[at + CMSG_DATA] as number) >>> 0;
    },
  };
}
