// Plays a G.711 tone to every joined caller while sipMedia is 'tone'. One timer serves all streams. Packets are scheduled
// from each stream's start time, so a late timer catches up without drift.

import { encodeG711, type G711Law } from '../../protocols/media/codec/g711.ts';
import type { TargetService } from '../service.ts';
import type { ImpairedRtpSender } from './impairment.ts';
import { formatsOutOf, type TargetMediaStream } from './media-stream.ts';
import { ownAudioPacket } from './own-audio.ts';

const PEAK = 8_000;
/** The 160 samples at 8 kHz are exactly eight periods of 400 Hz, so repeating one payload produces no clicks. */
const samples = Int16Array.from({ length: 160 }, (_, index) => Math.round(PEAK * Math.sin((2 * Math.PI * 400 * index) / 8_000)));
const laws: readonly G711Law[] = ['PCMU', 'PCMA'];

/** Payloads by SDP codec name. Other codecs get no tone. */
export const TONES: ReadonlyMap<string, Uint8Array> = new Map(laws.map((law) => [law, encodeG711(law, samples)]));

const PACKET_MS = 20;
/** Maximum number of packets to catch up. After a longer pause, older packets are skipped. */
const BURST_MAX = 5;

/** Returns a function that stops the tones. */
export function startTones(
  service: TargetService,
  sender: ImpairedRtpSender,
  joinedStreams: () => Iterable<TargetMediaStream>,
): () => void {
  function play(stream: TargetMediaStream, nowMs: number): void {
    const [format] = formatsOutOf(stream).values();
    const payload = format === undefined ? undefined : TONES.get(format.name);
    if (payload === undefined) return;
    stream.tone ??= { sinceMs: nowMs, next: 0 };
    const { tone } = stream;
    const dueCount = Math.floor((nowMs - tone.sinceMs) / PACKET_MS) + 1;
    const from = Math.max(tone.next, dueCount - BURST_MAX);
    tone.next = dueCount;
    if (!stream.plan.sends) return;
    for (let number = from; number < dueCount; number += 1)
      sender.send(stream, ownAudioPacket(stream, payload, tone.sinceMs + number * PACKET_MS));
  }

  return service.clock.every(PACKET_MS, () => {
    if (service.settings.sipMedia !== 'tone') return;
    const nowMs = service.clock.nowMs();
    for (const stream of joinedStreams()) play(stream, nowMs);
  });
}
