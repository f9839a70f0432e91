// Switches the video of a meeting's callers, as a switching MCU does (RFC 7667, 3.6.2). Each caller sees the previous caller
// that sends video in its codec, or itself if there is no other. A viewer gets one continuous stream under the bridge's
// SSRC, which changes its source only at a keyframe.

import { read16, read32, write16, write32 } from '../../base/binary/big-endian.ts';
import { RECEIVED_VIDEO_FORMATS } from '../../protocols/media/codec/video/formats.ts';
import { formatsOutOf, type StreamFormat, type TargetMediaStream } from './media-stream.ts';

/** A sender that is silent for this long loses its viewers. It has muted its camera, or its machine is gone. */
const SILENCE_MS = 500;
/** The viewers are assigned this often, rather than for each packet. */
const ASSIGN_EVERY_MS = 250;
const TICKS_PER_MS = 90;

interface Place {
  readonly stream: TargetMediaStream;
  lastPacketMs: number;
  viewers: Place[];
  /** The sender that this caller should see. `shown` becomes the same with that sender's next keyframe. */
  source: Place | null;
  shown: Place | null;
  sequenceOffset: number;
  timestampOffset: number;
  highestSequence: number;
}

export interface RingOutput {
  /** `bytes` is valid only during the call. */
  relay(sender: TargetMediaStream, viewer: TargetMediaStream, bytes: Uint8Array): void;
  requestKeyframe(sender: TargetMediaStream): void;
}

const codecOf = (formats: ReadonlyMap<number, StreamFormat>): string => formats.values().next().value?.name ?? '';

/** In a codec whose keyframes are not recognized, a viewer can begin with any packet. */
function startsKeyframe({ plan }: TargetMediaStream, bytes: Uint8Array, headerBytes: number): boolean {
  const format = RECEIVED_VIDEO_FORMATS[codecOf(plan.formats)];
  return format === undefined || format.keyHeight(bytes, headerBytes, bytes.length) >= 0;
}

export class VideoRing {
  readonly #places = new Map<TargetMediaStream, Place>();
  readonly #output: RingOutput;
  #assignedMs = Number.NEGATIVE_INFINITY;

  constructor(output: RingOutput) {
    this.#output = output;
  }

  add(stream: TargetMediaStream): void {
    if (this.#places.has(stream)) return;
    const numbering = { sequenceOffset: 0, timestampOffset: 0, highestSequence: stream.ssrc & 0xffff };
    this.#places.set(stream, { stream, lastPacketMs: Number.NEGATIVE_INFINITY, viewers: [], source: null, shown: null, ...numbering });
  }

  remove(stream: TargetMediaStream): void {
    if (this.#places.delete(stream)) this.#assignedMs = Number.NEGATIVE_INFINITY;
  }

  sourceOf(viewer: TargetMediaStream): TargetMediaStream | undefined {
    return this.#places.get(viewer)?.source?.stream;
  }

  /** Sends a packet to the sender's viewers. It rewrites the header in `bytes`. */
  forward(stream: TargetMediaStream, bytes: Uint8Array, headerBytes: number, nowMs: number): void {
    const sender = this.#places.get(stream);
    if (sender === undefined) return;
    const wasSilent = nowMs - sender.lastPacketMs > SILENCE_MS;
    sender.lastPacketMs = nowMs;
    const isAssigning = wasSilent || nowMs - this.#assignedMs >= ASSIGN_EVERY_MS;
    if (isAssigning) this.#assign(nowMs);
    const sequence = read16(bytes, 2);
    const timestamp = read32(bytes, 4);
    for (const viewer of sender.viewers) {
      if (viewer.shown !== sender && !startsKeyframe(stream, bytes, headerBytes)) continue;
      viewer.stream.ownRtp ??= { sinceMs: nowMs, ticksPerMs: TICKS_PER_MS, packets: 0, octets: 0 };
      const sent = viewer.stream.ownRtp;
      if (viewer.shown !== sender) {
        viewer.shown = sender;
        viewer.sequenceOffset = viewer.highestSequence + 1 - sequence;
        viewer.timestampOffset = Math.ceil((nowMs - sent.sinceMs) * TICKS_PER_MS) - timestamp;
      }
      // An offset keeps the gaps of the sender's losses, which the viewer must notice.
      const ownSequence = (sequence + viewer.sequenceOffset) & 0xffff;
      const isNewest = ((ownSequence - viewer.highestSequence) & 0xffff) < 0x8000;
      if (isNewest) viewer.highestSequence = ownSequence;
      write16(bytes, 2, ownSequence);
      write32(bytes, 4, (timestamp + viewer.timestampOffset) >>> 0);
      write32(bytes, 8, viewer.stream.ssrc);
      sent.packets += 1;
      sent.octets += bytes.length - headerBytes;
      this.#output.relay(stream, viewer.stream, bytes);
    }
    if (isAssigning) this.#requestKeyframes();
  }

  #assign(nowMs: number): void {
    this.#assignedMs = nowMs;
    const isSending = (place: Place): boolean => nowMs - place.lastPacketMs <= SILENCE_MS;
    // The first caller sees the last sender, which closes the ring.
    const previousByCodec = new Map<string, Place>();
    for (const place of this.#places.values()) {
      place.viewers = [];
      if (isSending(place)) previousByCodec.set(codecOf(place.stream.plan.formats), place);
    }
    for (const place of this.#places.values()) {
      const { stream } = place;
      place.source = (stream.plan.sends && previousByCodec.get(codecOf(formatsOutOf(stream)))) || null;
      place.source?.viewers.push(place);
      if (place.shown !== place.source) place.shown = null;
      if (isSending(place)) previousByCodec.set(codecOf(stream.plan.formats), place);
    }
  }

  #requestKeyframes(): void {
    for (const { stream, viewers } of this.#places.values()) {
      if (viewers.some(({ shown }) => shown === null)) this.#output.requestKeyframe(stream);
    }
  }
}
