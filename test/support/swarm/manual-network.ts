// An in-memory packet network for driving the packet engine deterministically. Tests inject packets, advance the time
// and count what is sent.

import type { NetworkTask, PacketNetwork, PacketSink } from '../../../node/protocols/media/packet-batch.ts';
import { createAddressTable } from '../../../node/protocols/media/udp/addresses.ts';
import type { NetAddress } from '../../../node/protocols/media/udp/udp.ts';

export interface ManualNetwork extends PacketNetwork {
  /** Delivers a packet from `from` to the socket with this local port. */
  readonly receive: (localPort: number, bytes: Uint8Array, from: NetAddress, atMs: number) => void;
  readonly pass: (nowMs: number) => void;
  /** Number of packets sent, both RTP and others. */
  readonly sentCount: () => number;
}

const PACKET_BYTES_MAX = 2_048;
/** Offset of the packet in the buffer. It is nonzero to expose code that reads from offset 0. */
const OFFSET = 64;

export function createManualNetwork(): ManualNetwork {
  const addresses = createAddressTable();
  const received = new Uint8Array(OFFSET + PACKET_BYTES_MAX);
  const tags = new Map<number, number>();
  const tasks = new Set<NetworkTask>();
  let sink: PacketSink | null = null;
  let nextPort = 10_000;
  let sentCount = 0;
  const count = (): void => {
    sentCount += 1;
  };
  return {
    kind: 'dgram',
    received,
    address: addresses.intern,
    addressAt: addresses.at,
    senderAt: () => null,
    counters: () => ({ packetsSent: sentCount, packetsReceived: 0, sendFailures: new Map(), receiveDrops: 0 }),
    setSink(newSink) {
      sink = newSink;
    },
    open() {
      throw new Error('only the engine uses this network');
    },
    async openPackets({ host, port, tag }) {
      const local = addresses.intern(host, port === 0 ? nextPort++ : port);
      tags.set(local.port, tag);
      return { local, push: count, send: count, drops: () => 0, close: () => void tags.delete(local.port) };
    },
    storePayloads(payloads) {
      const offsets = new Uint32Array(payloads.length + 1);
      for (const [index, { length }] of payloads.entries()) offsets[index + 1] = (offsets[index] as number) + length;
      const bytes = new Uint8Array(offsets.at(-1) as number);
      for (const [index, payload] of payloads.entries()) bytes.set(payload, offsets[index]);
      return { bytes, offsets, addressLow: new Int32Array(payloads.length), addressHigh: new Int32Array(payloads.length) };
    },
    addTask(task) {
      tasks.add(task);
      return () => void tasks.delete(task);
    },
    setReceiveDelay() {},
    wake() {},
    runPass() {},
    close() {},
    receive(localPort, bytes, from, atMs) {
      const fits = bytes.length <= PACKET_BYTES_MAX;
      received.set(fits ? bytes : bytes.subarray(0, PACKET_BYTES_MAX), OFFSET);
      sink?.packet(tags.get(localPort) as number, OFFSET, fits ? bytes.length : -PACKET_BYTES_MAX, from.index, atMs);
    },
    pass(nowMs) {
      for (const task of tasks) task(nowMs);
    },
    sentCount: () => sentCount,
  };
}
