// Tests capture files built byte by byte: both container formats in all byte orders and timestamp resolutions, every
// link type, IPv4 and IPv6. The right RTP stream must be extracted in order and without duplicates, or the reason must
// be reported.

import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { readPcap } from '../../../../../node/protocols/media/codec/pcap.ts';
import { type RtpStreamPreference, readRtpStream } from '../../../../../node/protocols/media/codec/pcap-rtp.ts';
import { datagramOf } from '../../../../../node/protocols/media/codec/pcap-udp.ts';
import {
  buildPcap,
  buildPcapng,
  callFrames,
  concat,
  ethernet,
  type Frame,
  hex,
  ipv4,
  ipv6,
  rtp,
  u16,
  u32,
  udp,
} from '../../../../support/media/captures.ts';

function stream(bytes: Uint8Array, filter?: RtpStreamPreference) {
  const result = readRtpStream(bytes, filter);
  if (!result.ok) throw new Error(`${result.failure.kind}: ${result.failure.detail}`);
  return result.stream;
}
const failureOf = (bytes: Uint8Array, filter?: RtpStreamPreference): string => {
  const result = readRtpStream(bytes, filter);
  return result.ok ? 'read' : result.failure.kind;
};

describe('containers', () => {
  it.each([
    ['pcap, little-endian, us', buildPcap(callFrames([1, 2, 3]))],
    ['pcap, big-endian, us', buildPcap(callFrames([1, 2, 3]), { isLittle: false })],
    ['pcap, little-endian, ns', buildPcap(callFrames([1, 2, 3], undefined, 1_000_000), { magic: 0xa1b23c4d })],
    ['pcap, big-endian, ns', buildPcap(callFrames([1, 2, 3], undefined, 1_000_000), { magic: 0xa1b23c4d, isLittle: false })],
    ['pcap, gzipped', gzipSync(buildPcap(callFrames([1, 2, 3])))],
    ['pcap with a snap length that cut no media', buildPcap(callFrames([1, 2, 3]), { cut: 9 })],
    ['pcapng, little-endian, us', buildPcapng(callFrames([1, 2, 3]))],
    ['pcapng, big-endian, ns', buildPcapng(callFrames([1, 2, 3], undefined, 1_000_000), { isLittle: false, resolution: 9 })],
  ])('%s', (_, bytes) => {
    const { packets } = stream(bytes);
    expect(packets.map(({ atMs, ticks, payload }) => [Math.round(atMs * 1000) / 1000, ticks, ...payload])).toEqual([
      [0, 0, 1],
      [20, 160, 2],
      [40, 320, 3],
    ]);
  });

  it.each([buildPcap(callFrames([1, 2, 3])), buildPcapng(callFrames([1, 2, 3]))])(
    'returns the packets before the end of a truncated file',
    (bytes) => {
      expect(stream(bytes.subarray(0, bytes.length - 5)).packets).toHaveLength(2);
    },
  );

  it.each([
    ['not-pcap', new Uint8Array(0)],
    ['not-pcap', new Uint8Array(100)],
    ['version', concat(buildPcap([]).subarray(0, 4), Uint8Array.of(9, 0), buildPcap([]).subarray(6))],
    [
      'snapped',
      buildPcap(
        callFrames([1, 2], (packet) => ethernet(ipv4(udp(packet))).subarray(0, -1)),
        { cut: 1 },
      ),
    ],
    ['garbage', concat(buildPcap([]), new Uint8Array(8), hex('ffffff7f ffffff7f'))],
    ['garbage', concat(buildPcapng([]), hex('06000000 01000000 00000000'))],
    ['garbage', concat(buildPcapng([]).subarray(0, 28), hex('06000000 0c000000 0c000000'))],
    ['no-udp', buildPcap([])],
    ['no-udp', buildPcap(callFrames([1, 2], (packet) => ethernet(ipv4(udp(packet), { protocol: 6 }))))],
    ['link-type', buildPcap(callFrames([1, 2]), { linkType: 105 })],
    ['no-rtp', buildPcap(callFrames([1]))],
    ['no-rtp', buildPcap(callFrames([1, 2], () => ethernet(ipv4(udp(new Uint8Array(50))))))],
  ])('fails with %s', (kind, bytes) => {
    expect(failureOf(bytes)).toBe(kind);
  });
});

describe('frames', () => {
  const packet = udp(Uint8Array.of(42));
  it.each([
    ['Ethernet', 1, ethernet(ipv4(packet))],
    ['two VLAN tags', 1, ethernet(concat(hex('0001 8100 0002 0800'), ipv4(packet)), '88a8')],
    ['BSD loopback', 0, concat(hex('02000000'), ipv4(packet))],
    ['raw IP', 101, ipv4(packet)],
    ['raw IPv6', 229, ipv6(packet)],
    ['IPv6 with options', 101, ipv6(concat(hex('3c00 0104 0000 0000 1100 0104 0000 0000'), packet), 0)],
    ['Linux cooked', 113, concat(new Uint8Array(14), hex('0800'), ipv4(packet))],
    ['Linux cooked 2', 276, concat(hex('86dd'), new Uint8Array(18), ipv6(packet))],
    ['Ethernet padding', 1, concat(ethernet(ipv4(packet)), new Uint8Array(17))],
  ])('%s', (_, linkType, bytes) => {
    const datagram = datagramOf({ atMs: 1, linkType, bytes });
    expect(datagram).toEqual({ atMs: 1, sourcePort: 4000, destinationPort: 5000, payload: Uint8Array.of(42) });
    for (let length = 0; length < 28; length++) expect(datagramOf({ atMs: 1, linkType, bytes: bytes.subarray(0, length) })).toBeNull();
  });

  it.each([
    ['a first fragment', ipv4(packet, { fragment: 0x2000 })],
    ['a later fragment', ipv4(packet, { fragment: 0x0010 })],
    ['TCP', ipv4(packet, { protocol: 6 })],
    ['IPv6 fragments', ipv6(concat(hex('1100 0001 0000 0000'), packet), 44)],
    ['a UDP length beyond the packet', ipv4(concat(u16(1), u16(2), u16(50), u16(0)))],
    ['a UDP length below its header', ipv4(concat(u16(1), u16(2), u16(7), u16(0)))],
  ])('%s is not a datagram', (_, bytes) => {
    expect(datagramOf({ atMs: 0, linkType: 101, bytes })).toBeNull();
  });
});

describe('the stream', () => {
  const frames = (packets: readonly Uint8Array[], ports: readonly [number, number] = [4000, 5000]): Frame[] =>
    packets.map((packet, index) => ({ seconds: 5, fraction: index * 20_000, bytes: ethernet(ipv4(udp(packet, ...ports))) }));

  it('is ordered by sequence number across the wraparound, without duplicates', () => {
    const order = [65_534, 0, 65_535, 65_535, 2, 1];
    const packets = order.map((sequence) => rtp({ sequence, timestamp: 160 * (sequence < 1000 ? sequence + 65_536 : sequence) }));
    const { packets: read } = stream(buildPcap(frames(packets)));
    expect(read.map(({ ticks }) => ticks / 160)).toEqual([0, 1, 2, 3, 4]);
    expect(read.map(({ atMs }) => atMs)).toEqual(read.map(({ atMs }) => atMs).toSorted((a, b) => a - b));
  });

  it('is the one with the most packets, or the requested one', () => {
    const few = frames(
      [1, 2].map((sequence) => rtp({ sequence, ssrc: 8, type: 96 })),
      [6000, 6002],
    );
    const many = frames([1, 2, 3].map((sequence) => rtp({ sequence })));
    const bytes = buildPcap([...few, ...many, ...frames([rtp({ sequence: 9, type: 101 }), rtp({ sequence: 10, type: 101 })])]);
    expect(stream(bytes)).toMatchObject({ ssrc: 7, payloadType: 0 });
    expect(stream(bytes, { rankOf: ({ ssrc }) => ssrc })).toMatchObject({ ssrc: 8, payloadType: 96 });
    expect(stream(bytes, { rankOf: ({ payloadType }) => payloadType })).toMatchObject({ ssrc: 7, payloadType: 101 });
  });

  it('has payloads without CSRCs, extension and padding, and no RTCP', () => {
    const withExtras = (sequence: number) =>
      concat(hex('b1e0'), u16(sequence), u32(0), u32(7), u32(99), hex('bede0001 11223344'), hex('aabb 00 02'));
    const report = concat(hex('80c80006'), new Uint8Array(24));
    const { packets, payloadType } = stream(buildPcap(frames([report, withExtras(1), report, withExtras(2), report])));
    expect([payloadType, packets.map(({ payload, marker }) => [Buffer.from(payload).toString('hex'), marker])]).toEqual([
      96,
      [
        ['aabb', true],
        ['aabb', true],
      ],
    ]);
  });

  it('skips RTP whose extension or padding is longer than the packet', () => {
    const bad = [
      concat(hex('90000001'), u32(0), u32(7), hex('bede00ff')),
      concat(hex('a0000001'), u32(0), u32(7), hex('ff')),
      hex('80000001 00'),
    ];
    expect(failureOf(buildPcap(frames([...bad, ...bad])))).toBe('no-rtp');
  });

  it('is also available as the raw frames of the container', () => {
    expect(readPcap(buildPcap(callFrames([1, 2])))).toMatchObject({
      ok: true,
      frames: [{ linkType: 1, atMs: 1_000_000 }, { atMs: 1_000_020 }],
    });
  });
});
