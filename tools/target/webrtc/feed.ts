// One sound or video on its way through the server: payloads with their numbers, whoever made them. It keeps the latest
// for who asks again, and turns the wishes of many for a key frame into few requests. Video is passed on a frame at a
// time: each follower has a socket of its own, and packets in a row on one socket cost one system call.

import type { MediaKind } from '../../../node/webrtc/types.ts';
import { PICTURE_FORMATS } from '../../../node/wire/pictures/formats.ts';
import type { TargetOptions } from '../options.ts';

export const TICKS_PER_MS = { audio: 48, video: 90 } as const;
/** What fits an Ethernet frame. */
export const PAYLOAD_BYTES_MAX = 1_460;
/** A second of 2 Mbit/s, in 0.4 MB for each publisher. */
export const PACKETS_KEPT = 256;
const BURST_PACKETS = 16;
const KEY_GAP_MS_MIN = 300;

export interface Packet {
  /** Beyond 16 bits. */
  sequence: number;
  timestamp: number;
  hasMarker: boolean;
  /** A decoder can begin here. */
  isEntry: boolean;
  /** The payload is bytes[start, end). */
  readonly bytes: Buffer;
  start: number;
  end: number;
}

export interface Follower {
  pass(packet: Packet, atMs: number): void;
}

export type Feeds = Partial<Record<MediaKind, Feed>>;

export class Feed {
  readonly followers = new Set<Follower>();
  readonly #codec: TargetOptions['webrtcCodec'] | null;
  readonly #kept: Packet[] = [];
  readonly #burst: Packet[] = [];
  #burstCount = 0;
  #isKeyWanted = false;
  #keyAskedMs = Number.NEGATIVE_INFINITY;

  constructor(kind: MediaKind, { webrtcCodec }: TargetOptions) {
    this.#codec = kind === 'video' ? webrtcCodec : null;
  }

  /** The packet to write a payload into, from 0, and to `publish`. */
  claim(sequence: number, timestamp: number, hasMarker: boolean): Packet {
    const slot = this.#codec === null ? 0 : sequence % PACKETS_KEPT;
    this.#kept[slot] ??= { sequence, timestamp, hasMarker, isEntry: false, bytes: Buffer.alloc(PAYLOAD_BYTES_MAX), start: 0, end: 0 };
    const packet = this.#kept[slot];
    packet.sequence = sequence;
    packet.timestamp = timestamp;
    packet.hasMarker = hasMarker;
    return packet;
  }

  publish(packet: Packet, end: number, atMs: number): void {
    packet.isEntry = this.#codec === null || PICTURE_FORMATS[this.#codec].keyHeight(packet.bytes, 0, end) >= 0;
    if (packet.isEntry) this.#isKeyWanted = false;
    packet.start = this.#codec === 'VP8' ? Math.min(end, dropVp8Numbers(packet.bytes)) : 0;
    packet.end = end;
    this.#burst[this.#burstCount++] = packet;
    if (this.#codec !== null && !packet.hasMarker && this.#burstCount < BURST_PACKETS) return;
    for (const follower of this.followers)
      for (let index = 0; index < this.#burstCount; index++) follower.pass(this.#burst[index] as Packet, atMs);
    this.#burstCount = 0;
  }

  find(sequence: number): Packet | undefined {
    const packet = this.#kept[sequence % PACKETS_KEPT];
    return packet?.sequence === sequence ? packet : undefined;
  }

  wantKeyFrame(): void {
    this.#isKeyWanted = this.#codec !== null;
  }

  /** True: a key frame is to be asked for, or made, now. */
  takeKeyWish(nowMs: number): boolean {
    if (!this.#isKeyWanted || nowMs - this.#keyAskedMs < KEY_GAP_MS_MIN) return false;
    this.#keyAskedMs = nowMs;
    return true;
  }
}

/**
 * Cuts the descriptor (RFC 7741, 4.2) down to its first byte, and returns where that now is. The numbers in the rest would
 * jump when a viewer goes over to another feed, and a browser would take the new pictures for old ones.
 */
function dropVp8Numbers(bytes: Buffer): number {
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
