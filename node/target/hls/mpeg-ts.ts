// Builds MPEG transport stream segments (ISO/IEC 13818-1). Each part starts with the tables and a key frame, each
// further frame takes one packet, and null packets pad to the bitrate. Timestamps and continuity counters follow from
// the segment number, so any segment can be built independently.

import { keyFrame, parameterSets, repeatFrame } from './h264-frames.ts';
import { audioFrameAt, bytesUntil, partsPerSegment, type Rendition, type Segmentation, SILENCE, TS_PACKET_BYTES } from './renditions.ts';

const PAT_PID = 0;
const PMT_PID = 0x100;
const VIDEO_PID = 0x101;
const AUDIO_PID = 0x102;
const PAYLOAD_BYTES = TS_PACKET_BYTES - 4;

/** Duration of a video frame and of an audio frame, in 90 kHz ticks. */
const FRAME_TICKS = 3_600;
const AUDIO_TICKS = 1_920;
/** Time between a frame's arrival at the decoder and its presentation. */
const DELAY_TICKS = 45_000;

const NULL_PACKET = Buffer.concat([Buffer.from([0x47, 0x1f, 0xff, 0x10])], TS_PACKET_BYTES).fill(0xff, 4);
const START_CODE = Buffer.from([0, 0, 0, 1]);
const DELIMITER = Buffer.from([0, 0, 0, 1, 0x09, 0xf0]);

/** CRC-32/MPEG-2, Annex A. */
function withChecksum(section: readonly number[]): Buffer {
  let crc = 0xffffffff;
  for (const byte of section) {
    crc ^= byte << 24;
    for (let bit = 0; bit < 8; bit += 1) crc = crc < 0 ? (crc << 1) ^ 0x04c11db7 : crc << 1;
  }
  // The first byte is the pointer field: the section starts immediately.
  return Buffer.from([0, ...section, crc >>> 24, (crc >>> 16) & 0xff, (crc >>> 8) & 0xff, crc & 0xff]);
}

const PAT = withChecksum([0, 0xb0, 13, 0, 1, 0xc1, 0, 0, 0, 1, 0xe0 | (PMT_PID >> 8), PMT_PID & 0xff]);

function programMapOf(hasVideo: boolean): Buffer {
  const stream = (type: number, pid: number): number[] => [type, 0xe0 | (pid >> 8), pid & 0xff, 0xf0, 0];
  const streams = [...(hasVideo ? stream(0x1b, VIDEO_PID) : []), ...stream(0x0f, AUDIO_PID)];
  const clock = hasVideo ? VIDEO_PID : AUDIO_PID;
  return withChecksum([2, 0xb0, 13 + streams.length, 0, 1, 0xc1, 0, 0, 0xe0 | (clock >> 8), clock & 0xff, 0xf0, 0, ...streams]);
}

/** Builds a PES packet with a 33-bit presentation timestamp (section 2.4.3.6). */
function pesPacket(streamId: number, ticks: number, payload: readonly Buffer[]): Buffer {
  const high = Math.floor(ticks / 2 ** 30) & 7;
  const low = ticks % 2 ** 30;
  const bytes = payload.reduce((sum, { length }) => sum + length, 8);
  // The length of a video packet may be unspecified, as it is in most streams.
  const length = streamId === 0xe0 ? 0 : bytes;
  const pts = [0x21 | (high << 1), low >> 22, ((low >> 14) & 0xfe) | 1, (low >> 7) & 0xff, ((low << 1) & 0xfe) | 1];
  return Buffer.concat([Buffer.from([0, 0, 1, streamId, length >> 8, length & 0xff, 0x80, 0x80, 5, ...pts]), ...payload]);
}

/** An audio frame with an ADTS header. */
const AUDIO_FRAME = ((): Buffer => {
  const length = SILENCE.length + 7;
  return Buffer.concat([Buffer.from([0xff, 0xf1, 0x4c, 0x80, length >> 3, ((length & 7) << 5) | 0x1f, 0xfc]), SILENCE]);
})();

class TsPacketWriter {
  readonly bytes: Buffer;
  readonly counters = new Map<number, number>();
  #offset = 0;

  constructor(size: number) {
    this.bytes = Buffer.alloc(size, NULL_PACKET);
  }

  /** Skips to this position. The buffer is prefilled with null packets. */
  padTo(position: number): void {
    this.#offset = Math.max(this.#offset, position);
  }

  #writeHeader(pid: number, isStart: boolean, hasPayload: boolean): number {
    const counter = this.counters.get(pid) ?? 0;
    if (hasPayload) this.counters.set(pid, (counter + 1) & 15);
    const at = this.#offset;
    this.bytes[at + 1] = (isStart ? 0x40 : 0) | (pid >> 8);
    this.bytes[at + 2] = pid & 0xff;
    this.bytes[at + 3] = hasPayload ? 0x10 | counter : 0x20 | ((counter + 15) & 15);
    this.#offset += TS_PACKET_BYTES;
    return at + 4;
  }

  /** Writes an adaptation field of `bytes` bytes in total, with a PCR if one is given. */
  #writeAdaptationField(at: number, bytes: number, clockTicks: number | null, isKey = false): void {
    this.bytes[at - 1]! |= 0x20;
    this.bytes[at] = bytes - 1;
    if (bytes === 1) return;
    this.bytes[at + 1] = (clockTicks === null ? 0 : 0x10) | (isKey ? 0x40 : 0);
    if (clockTicks === null) return;
    this.bytes.writeUInt32BE(Math.floor(clockTicks / 2) >>> 0, at + 2);
    this.bytes[at + 6] = ((clockTicks % 2) << 7) | 0x7e;
    this.bytes[at + 7] = 0;
  }

  /** Writes a packet with only a PCR. */
  clock(pid: number, ticks: number): void {
    this.#writeAdaptationField(this.#writeHeader(pid, false, false), PAYLOAD_BYTES, ticks);
  }

  /** Splits `payload` into packets, using at least `count` of them. */
  write(pid: number, payload: Buffer, { clockTicks = null as number | null, isKey = false, count = 1 } = {}): void {
    let sent = 0;
    for (let remainingPackets = count; sent < payload.length; remainingPackets -= 1) {
      const isStart = sent === 0;
      const clockBytes = isStart && clockTicks !== null ? 8 : 0;
      const chunkBytes = Math.min(PAYLOAD_BYTES - clockBytes, payload.length - sent - Math.max(0, remainingPackets - 1));
      const at = this.#writeHeader(pid, isStart, true);
      if (chunkBytes < PAYLOAD_BYTES)
        this.#writeAdaptationField(at, PAYLOAD_BYTES - chunkBytes, isStart ? clockTicks : null, isStart && isKey);
      payload.copy(this.bytes, at + PAYLOAD_BYTES - chunkBytes, sent, sent + chunkBytes);
      sent += chunkBytes;
    }
  }
}

function writeAudio(packets: TsPacketWriter, firstFrame: number, endFrame: number): void {
  const first = audioFrameAt(firstFrame);
  const count = audioFrameAt(endFrame) - first;
  // The packet count must not depend on one frame more or less, or the continuity counters of later segments would be
  // wrong.
  const maxBytes = AUDIO_FRAME.length * Math.ceil(((endFrame - firstFrame) * FRAME_TICKS) / AUDIO_TICKS) + 14;
  const frames = new Array<Buffer>(count).fill(AUDIO_FRAME);
  const packet = pesPacket(0xc0, (first * AUDIO_TICKS + DELAY_TICKS) % 2 ** 33, frames);
  packets.write(AUDIO_PID, packet, { count: Math.ceil(maxBytes / PAYLOAD_BYTES) });
}

function writeSegment(packets: TsPacketWriter, rendition: Rendition, segmentation: Segmentation, number: number): void {
  const { video } = rendition;
  const [sequence, parameters] = video === null ? [] : parameterSets(video);
  const first = number * segmentation.segmentFrames;
  for (let frame = 0; frame < segmentation.segmentFrames; frame += 1) {
    const inPart = frame % segmentation.partFrames;
    const ticks = ((first + frame) * FRAME_TICKS) % 2 ** 33;
    if (inPart === 0) {
      packets.write(PAT_PID, PAT);
      packets.write(PMT_PID, programMapOf(video !== null));
    }
    if (video === null) packets.clock(AUDIO_PID, ticks);
    else {
      const parity = (number * partsPerSegment(segmentation) + frame / segmentation.partFrames) & 1;
      const units =
        inPart === 0
          ? [START_CODE, sequence!, START_CODE, parameters!, START_CODE, keyFrame(video, parity)]
          : [START_CODE, repeatFrame(video, inPart)];
      const payload = pesPacket(0xe0, (ticks + DELAY_TICKS) % 2 ** 33, [DELIMITER, ...units]);
      packets.write(VIDEO_PID, payload, { clockTicks: ticks, isKey: inPart === 0 });
    }
    if (inPart === 0) writeAudio(packets, first + frame, first + Math.min(frame + segmentation.partFrames, segmentation.segmentFrames));
    packets.padTo(bytesUntil(rendition, frame + 1));
  }
}

/** Builds segment `number` of a stream that starts at segment 0. Parts end at the offsets given by `bytesUntil`. */
export function transportSegment(rendition: Rendition, segmentation: Segmentation, number: number): Buffer {
  const size = bytesUntil(rendition, segmentation.segmentFrames);
  const packets = new TsPacketWriter(size);
  // All segments have the same number of packets per PID, so the counters after one segment determine those of all others.
  const firstSegment = new TsPacketWriter(size);
  writeSegment(firstSegment, rendition, segmentation, 0);
  for (const [pid, counter] of firstSegment.counters) packets.counters.set(pid, ((number % 16) * counter) & 15);
  writeSegment(packets, rendition, segmentation, number);
  return packets.bytes;
}
