// Selects the active speakers of a meeting. The packets of up to three speakers per media kind are forwarded to all
// other participants, with only the payload type rewritten (an RTP translator, RFC 3550, section 7). A speaker keeps
// its slot until it falls silent, so the cost of a meeting is linear in its size.

import { formatsOutOf, type StreamPlan, type TargetMediaStream } from './media-stream.ts';
import type { VideoRing } from './video-ring.ts';

const SPEAKERS_MAX = 3;
const SILENCE_MS = 400;

interface Speaker {
  stream: TargetMediaStream;
  lastAtMs: number;
}

export class MeetingMedia {
  readonly streams = new Set<TargetMediaStream>();
  readonly speakers: Record<StreamPlan['kind'], Speaker[]> = { audio: [], video: [], content: [] };
  /** Null unless the meeting switches video. */
  readonly ring: VideoRing | null;

  constructor(ring: VideoRing | null) {
    this.ring = ring;
  }

  leave(stream: TargetMediaStream): void {
    this.streams.delete(stream);
    this.ring?.remove(stream);
    const { kind } = stream.plan;
    this.speakers[kind] = this.speakers[kind].filter((speaker) => speaker.stream !== stream);
  }

  /** Returns whether the stream holds or acquires a speaker slot. */
  tryAcquireSpeakerSlot(stream: TargetMediaStream, nowMs: number): boolean {
    const speakers = this.speakers[stream.plan.kind];
    let slot = speakers.find((speaker) => speaker.stream === stream);
    if (slot === undefined && speakers.length < SPEAKERS_MAX) {
      speakers.push({ stream, lastAtMs: nowMs });
      return true;
    }
    slot ??= speakers.find(({ lastAtMs }) => nowMs - lastAtMs > SILENCE_MS);
    if (slot === undefined) return false;
    slot.stream = stream;
    slot.lastAtMs = nowMs;
    return true;
  }
}

/** Returns the receiver's payload type for the sender's format, or undefined if the receiver did not negotiate it. */
export function payloadTypeFor(receiver: TargetMediaStream, sender: TargetMediaStream, payloadType: number): number | undefined {
  const format = sender.plan.formats.get(payloadType);
  if (format === undefined) return undefined;
  const receiverFormat = formatsOutOf(receiver).get(payloadType);
  if (receiverFormat?.name === format.name && receiverFormat.clockRateHz === format.clockRateHz) return payloadType;
  for (const [candidate, { name, clockRateHz }] of formatsOutOf(receiver)) {
    if (name === format.name && clockRateHz === format.clockRateHz) return candidate;
  }
  return undefined;
}
