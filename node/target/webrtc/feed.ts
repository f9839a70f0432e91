// One audio or video stream inside the server: numbered payloads from a publisher or the test stream. It keeps recent
// packets for retransmission, and coalesces the key frame requests of its subscribers. Video is forwarded a frame at a
// time, because each subscriber has its own socket and consecutive packets on one socket need only one system call.

import { VIDEO_PAYLOAD_FORMATS } from '../../protocols/media/codec/video/formats.ts';
import type { RtcMediaKind } from '../../protocols/webrtc/types.ts';
import type { TargetOptions } from '../options.ts';

export const TICKS_PER_MS = { audio: 48, video: 90 } as const;
/** The largest payload that fits in an Ethernet frame. */
export const FEED_PAYLOAD_BYTES_MAX = 1_460;
/** One second at 2 Mbit/s, which takes 0.4 MB per publisher. */
export const PACKET_HISTORY_SIZE = 256;
const BURST_PACKETS = 16;
const KEY_GAP_MS_MIN = 300;

export class FeedPacket {
  /** Extended sequence number, not limited to 16 bits. */
  sequence = 0;
  timestamp = 0;
  hasMarker = false;
  /** True if a decoder can start at this packet. */
  isEntry = false;
  /** The payload is bytes[start, end). */
  readonly bytes = Buffer.alloc(FEED_PAYLOAD_BYTES_MAX);
  start = 0;
  end = 0;
}

export interface FeedSubscriber {
  pass(packet: FeedPacket, atMs: number): void;
}

export type MediaFeeds = Partial<Record<RtcMediaKind, MediaFeed>>;

export class MediaFeed {
  readonly subscribers = new Set<FeedSubscriber>();
  readonly #codec: TargetOptions['webrtcCodec'] | null;
  readonly #history: FeedPacket[] = [];
  readonly #burst: FeedPacket[] = [];
  #burstCount = 0;
  #isKeyWanted = false;
  #keyRequestedMs = Number.NEGATIVE_INFINITY;

  constructor(kind: RtcMediaKind, { webrtcCodec }: TargetOptions) {
    this.#codec = kind === 'video' ? webrtcCodec : null;
  }

  /** Returns a packet buffer. Write the payload at offset 0 and then call `publish`. */
  claim(sequence: number, timestamp: number, hasMarker: boolean): FeedPacket {
    const slot = this.#codec === null ? 0 : sequence % PACKET_HISTORY_SIZE;
    this.#history[slot] ??= new FeedPacket();
    const packet = this.#history[slot];
    packet.sequence = sequence;
    packet.timestamp = timestamp;
    packet.hasMarker = hasMarker;
    return packet;
  }

  publish(packet: FeedPacket, end: number, atMs: number): void {
    packet.isEntry = this.#codec === null || VIDEO_PAYLOAD_FORMATS[this.#codec].keyHeight(packet.bytes, 0, end) >= 0;
    if (packet.isEntry) this.#isKeyWanted = false;
    packet.start = this.#codec === 'VP8' ? Math.min(end, stripVp8PictureIds(packet.bytes)) : 0;
    packet.end = end;
    this.#burst[this.#burstCount++] = packet;
    if (this.#codec !== null && !packet.hasMarker && this.#burstCount < BURST_PACKETS) return;
    for (const subscriber of this.subscribers)
      for (let index = 0; index < this.#burstCount; index++) subscriber.pass(this.#burst[index] as FeedPacket, atMs);
    this.#burstCount = 0;
  }

  find(sequence: number): FeedPacket | undefined {
    const packet = this.#history[sequence % PACKET_HISTORY_SIZE];
    return packet?.sequence === sequence ? packet : undefined;
  }

  wantKeyFrame(): void {
    this.#isKeyWanted = this.#codec !== null;
  }

  /** Returns true if a key frame should be requested or generated now. */
  takeKeyFrameRequest(nowMs: number): boolean {
    if (!this.#isKeyWanted || nowMs - this.#keyRequestedMs < KEY_GAP_MS_MIN) return false;
    this.#keyRequestedMs = nowMs;
    return true;
  }
}

/**
 * Truncates the VP8 payload descriptor (RFC 7741, 4.2) to its first byte, and returns that byte's new offset. The
 * picture IDs in the rest would jump when a viewer switches feeds, and a browser would discard the new frames as old.
 */
function stripVp8PictureIds(bytes: Buffer): number {
  const first = bytes.readUInt8(0);
  if (first < 0x80) return 0;
  const present = bytes.readUInt8(1);
  const pictureIdBytes = present & 0x80 ? 1 + (bytes.readUInt8(2) >> 7) : 0;
  const baseNumberBytes = present & 0x40 ? 1 : 0;
  const layerBytes = present & 0x30 ? 1 : 0;
  const start = 1 + pictureIdBytes + baseNumberBytes + layerBytes;
  bytes[start] = first & 0x7f;
  return start;
}
