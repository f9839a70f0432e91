// Builds capture files byte by byte: RTP over UDP, IP and Ethernet, in pcap and pcapng with all byte orders and
// timestamp resolutions.

export const concat = (...parts: readonly Uint8Array[]): Uint8Array => Uint8Array.from(Buffer.concat(parts));
export const hex = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text.replaceAll(' ', ''), 'hex'));
export const u16 = (value: number): Uint8Array => Uint8Array.of((value >> 8) & 0xff, value & 0xff);
export const u32 = (value: number): Uint8Array => concat(u16(value >>> 16), u16(value));

export interface RtpPacketFields {
  readonly sequence: number;
  readonly timestamp?: number;
  readonly ssrc?: number;
  readonly type?: number;
  readonly body?: Uint8Array;
}
export const rtp = ({
  sequence,
  timestamp = sequence * 160,
  ssrc = 7,
  type = 0,
  body = Uint8Array.of(sequence),
}: RtpPacketFields): Uint8Array => concat(Uint8Array.of(0x80, type), u16(sequence), u32(timestamp), u32(ssrc), body);
export const udp = (payload: Uint8Array, source = 4000, destination = 5000): Uint8Array =>
  concat(u16(source), u16(destination), u16(8 + payload.length), u16(0), payload);
export const ipv4 = (payload: Uint8Array, { fragment = 0x4000, protocol = 17 } = {}): Uint8Array =>
  concat(
    hex('4500'),
    u16(20 + payload.length),
    u16(1),
    u16(fragment),
    Uint8Array.of(64, protocol),
    u16(0),
    hex('7f000001 7f000001'),
    payload,
  );
export const ipv6 = (payload: Uint8Array, next = 17): Uint8Array =>
  concat(hex('60000000'), u16(payload.length), Uint8Array.of(next, 64), new Uint8Array(32), payload);
export const ethernet = (ip: Uint8Array, type = '0800'): Uint8Array => concat(new Uint8Array(12), hex(type), ip);

export interface Frame {
  readonly seconds: number;
  readonly fraction: number;
  readonly bytes: Uint8Array;
}
export function buildPcap(frames: readonly Frame[], { magic = 0xa1b2c3d4, isLittle = true, linkType = 1, cut = 0 } = {}): Uint8Array {
  const word = (value: number): Uint8Array => (isLittle ? u32(value).reverse() : u32(value));
  const halfWord = (value: number): Uint8Array => (isLittle ? u16(value).reverse() : u16(value));
  const header = concat(word(magic), halfWord(2), halfWord(4), new Uint8Array(8), word(65_535), word(linkType));
  return concat(
    header,
    ...frames.map(({ seconds, fraction, bytes }) =>
      concat(word(seconds), word(fraction), word(bytes.length), word(bytes.length + cut), bytes),
    ),
  );
}
export function buildPcapng(frames: readonly Frame[], { isLittle = true, resolution = 6 } = {}): Uint8Array {
  const word = (value: number): Uint8Array => (isLittle ? u32(value).reverse() : u32(value));
  const halfWord = (value: number): Uint8Array => (isLittle ? u16(value).reverse() : u16(value));
  const block = (type: number, body: Uint8Array): Uint8Array => {
    const padded = concat(body, new Uint8Array(-body.length & 3));
    return concat(word(type), word(12 + padded.length), padded, word(12 + padded.length));
  };
  const ticks = (seconds: number, fraction: number): bigint => BigInt(seconds) * 10n ** BigInt(resolution) + BigInt(fraction);
  return concat(
    block(0x0a0d0d0a, concat(word(0x1a2b3c4d), halfWord(1), halfWord(0), word(0xffff_ffff), word(0xffff_ffff))),
    block(
      1,
      concat(
        halfWord(1),
        halfWord(0),
        word(0),
        halfWord(2),
        halfWord(3),
        hex('61626300'),
        halfWord(9),
        halfWord(1),
        Uint8Array.of(resolution, 0, 0, 0),
        word(0),
      ),
    ),
    block(5, new Uint8Array(12)),
    ...frames.map(({ seconds, fraction, bytes }) => {
      const time = ticks(seconds, fraction);
      const words = concat(word(0), word(Number(time >> 32n)), word(Number(time & 0xffff_ffffn)), word(bytes.length), word(bytes.length));
      return block(6, concat(words, bytes));
    }),
  );
}

/** Returns one frame per sequence number, 20 ms apart, starting at 1,000 s. */
export const callFrames = (
  sequences: readonly number[],
  wrap = (packet: Uint8Array) => ethernet(ipv4(udp(packet))),
  unit = 1000,
): Frame[] => sequences.map((sequence, index) => ({ seconds: 1000, fraction: index * 20 * unit, bytes: wrap(rtp({ sequence })) }));
