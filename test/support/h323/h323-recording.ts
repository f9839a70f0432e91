// Records the traffic of an H.323 stack at its sockets and decodes it with a single tshark run, which needs no capture
// privileges. Q.931 and RAS are written with their well-known ports. H.245 keeps its actual port, so tshark decodes it
// only if its address was signaled correctly.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { H323Address, Tcp } from '../../../node/protocols/h323/types.ts';
import type { UdpNetwork } from '../../../node/protocols/media/udp/udp.ts';
import { createTpktReader, frameTpkt, type Layer } from './h323-peer.ts';

export interface RecordedH323Message {
  readonly story: string;
  readonly layer: Layer;
  readonly isSent: boolean;
  readonly peer: H323Address;
  readonly bytes: Uint8Array;
}

export interface DecodedH323Message extends RecordedH323Message {
  /** Values by tshark field name. Multiple values are comma-separated. */
  readonly fields: Readonly<Record<string, string>>;
}

const Q931_DISCRIMINATOR = 8;
/** Big-endian, version 2.4, link type raw IP. */
const PCAP_HEADER = Buffer.from('a1b2c3d40002000400000000000000000000ffff00000065', 'hex');

/** Wraps `tcp` to record outgoing connections. */
export function recordingTcp(tcp: Tcp, story: string, messages: RecordedH323Message[]): Tcp {
  return {
    listen: (port, onPipe) => tcp.listen(port, onPipe),
    connect(peer, reader) {
      const recorder = (isSent: boolean) =>
        createTpktReader((bytes) =>
          messages.push({ story, layer: bytes[0] === Q931_DISCRIMINATOR ? 'q931' : 'h245', isSent, peer, bytes }),
        );
      const [sent, received] = [recorder(true), recorder(false)];
      const pipe = tcp.connect(peer, {
        onOpen: (protocol) => reader.onOpen?.(protocol),
        onEnd: (error) => reader.onEnd(error),
        onBytes(bytes, atMs) {
          received(bytes);
          reader.onBytes(bytes, atMs);
        },
      });
      const write = pipe.write.bind(pipe);
      pipe.write = (bytes) => {
        sent(bytes as Buffer);
        write(bytes);
      };
      return pipe;
    },
  };
}

export function recordingUdp(network: UdpNetwork, story: string, messages: RecordedH323Message[]): UdpNetwork {
  const record = (isSent: boolean, peer: H323Address, bytes: Uint8Array) =>
    messages.push({ story, layer: 'ras', isSent, peer, bytes: Buffer.from(bytes) });
  return {
    kind: network.kind,
    address: (host, port) => network.address(host, port),
    counters: () => network.counters(),
    close: () => network.close(),
    async open(init) {
      const socket = await network.open({
        ...init,
        onPacket(bytes, from, atMs) {
          record(false, from, bytes);
          init.onPacket(bytes, from, atMs);
        },
      });
      return {
        local: socket.local,
        flush: () => socket.flush(),
        close: () => socket.close(),
        send(bytes, to) {
          record(true, to, Buffer.from(bytes));
          socket.send(bytes, to);
        },
      };
    },
  };
}

const uint16 = (value: number): number[] => [value >> 8, value & 0xff];

/** Builds a pcap record. Checksums and sequence numbers are omitted because tshark runs with TCP analysis disabled. */
function packetOf({ layer, isSent, peer, bytes }: RecordedH323Message, localPort: number): Buffer {
  const ends = [
    { host: '127.0.0.1', port: localPort },
    { host: peer.host, port: { q931: 1720, ras: 1719, h245: peer.port }[layer] },
  ];
  if (!isSent) ends.reverse();
  const hosts = ends.flatMap(({ host }) => host.split('.').map(Number));
  const ports = ends.flatMap(({ port }) => uint16(port));
  const segment =
    layer === 'ras'
      ? [...ports, ...uint16(8 + bytes.length), 0, 0, ...bytes]
      : [...ports, ...Buffer.from('00000001000000015018ffff00000000', 'hex'), ...frameTpkt(bytes)];
  const length = uint16(20 + segment.length);
  const ip = [0x45, 0, ...length, 0, 0, 0, 0, 64, layer === 'ras' ? 17 : 6, 0, 0, ...hosts];
  return Buffer.from([...Buffer.alloc(8), 0, 0, ...length, 0, 0, ...length, ...ip, ...segment]);
}

export function decodeWithTshark(messages: readonly RecordedH323Message[], fields: readonly string[]): DecodedH323Message[] {
  const stories = [...new Set(messages.map(({ story }) => story))];
  const folder = mkdtempSync(join(tmpdir(), 'quilt-tshark-'));
  try {
    const file = join(folder, 'calls.pcap');
    writeFileSync(file, Buffer.concat([PCAP_HEADER, ...messages.map((each) => packetOf(each, 61_000 + stories.indexOf(each.story)))]));
    const options = ['tcp.analyze_sequence_numbers:FALSE', 'tcp.desegment_tcp_streams:FALSE'].flatMap((option) => ['-o', option]);
    const flags = ['-n', '-r', file, ...options, '-T', 'fields', ...fields.flatMap((field) => ['-e', field])];
    const rows = execFileSync('tshark', flags, { encoding: 'utf8', stdio: 'pipe' }).split('\n');
    return messages.map((message, index) => {
      const values = rows[index]!.split('\t');
      return { ...message, fields: Object.fromEntries(fields.map((field, column) => [field, values[column]!])) };
    });
  } finally {
    rmSync(folder, { recursive: true });
  }
}
