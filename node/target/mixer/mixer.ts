// The audio mixer (RFC 3550, section 7) that SIP, H.323 and WebRTC participants share. Each hears the three loudest
// speakers of its meeting, except itself. The setting mixFault breaks the content of the mix, while its packets keep
// flowing on time.

import type { TargetClock } from '../clock.ts';
import type { TargetSettings } from '../options.ts';
import { drawAt, RANDOM_STREAMS } from '../random.ts';
import { MixerChannel, type MixerChannelInit } from './channel.ts';
import { MIX_FRAME_MS, MIX_FRAME_SAMPLES, SAMPLES_PER_MS } from './codecs.ts';

type MixFault = TargetSettings['mixFault'];

const SPEAKERS_MAX = 3;
/** The timer's period, which bounds the jitter of the outgoing packets. */
const TICK_MS = 5;
/** After a longer stall, the older frames are skipped, so that an overloaded mixer still reads its sockets. */
const CATCH_UP_MS_MAX = 1_000;
const LATE_FRAMES = 2_000 / MIX_FRAME_MS;
const CHOPPY_LOSS_RATE = 0.2;
const MUSIC = { notesHz: [262, 330, 392, 330], noteMs: 500, peak: 6_000 };

function writeMusic(frame: Int16Array, frameMs: number): void {
  const noteHz = MUSIC.notesHz[Math.floor(frameMs / MUSIC.noteMs) % MUSIC.notesHz.length]!;
  for (let index = 0; index < frame.length; index++) {
    const seconds = (frameMs + index / SAMPLES_PER_MS) / 1000;
    frame[index] = MUSIC.peak * Math.sin(2 * Math.PI * noteHz * seconds);
  }
}

function writeSum(frame: Int16Array, speakers: readonly MixerChannel[]): void {
  for (let index = 0; index < frame.length; index++) {
    let sum = 0;
    for (const speaker of speakers) sum += speaker.frame[index]!;
    frame[index] = Math.max(-0x8000, Math.min(0x7fff, sum));
  }
}

export class AudioMixer {
  readonly #clock: TargetClock;
  readonly #seed: number;
  readonly #currentFault: () => MixFault;
  /** The channels of each meeting, in order of arrival. */
  readonly #meetings = new Map<string, readonly MixerChannel[]>();
  readonly #mix = new Int16Array(MIX_FRAME_SAMPLES);
  #stopTimer: (() => void) | null = null;
  #drawCount = 0;

  constructor(clock: TargetClock, seed: number, currentFault: () => MixFault) {
    this.#clock = clock;
    this.#seed = seed;
    this.#currentFault = currentFault;
  }

  join(init: MixerChannelInit): MixerChannel {
    const channel = new MixerChannel(init);
    this.#meetings.set(init.meetingId, [...(this.#meetings.get(init.meetingId) ?? []), channel]);
    this.#stopTimer ??= this.#startTimer();
    return channel;
  }

  leave(channel: MixerChannel): void {
    void channel.close();
    const remaining = this.#meetings.get(channel.meetingId)?.filter((each) => each !== channel) ?? [];
    if (remaining.length > 0) this.#meetings.set(channel.meetingId, remaining);
    else this.#meetings.delete(channel.meetingId);
    if (this.#meetings.size > 0) return;
    this.#stopTimer?.();
    this.#stopTimer = null;
  }

  #startTimer(): () => void {
    let previousTickMs = this.#clock.nowMs();
    let frameMs = Math.ceil(previousTickMs);
    return this.#clock.every(TICK_MS, () => {
      // The sockets have been read since the previous tick. After a stall, newer packets may still be waiting in them.
      const untilMs = previousTickMs;
      previousTickMs = this.#clock.nowMs();
      frameMs = Math.max(frameMs, Math.ceil(untilMs - CATCH_UP_MS_MAX));
      for (; frameMs <= untilMs; frameMs += MIX_FRAME_MS) this.#mixFrame(frameMs);
    });
  }

  #mixFrame(frameMs: number): void {
    const fault = this.#currentFault();
    const meetings = [...this.#meetings.values()];
    if (fault === 'music') writeMusic(this.#mix, frameMs);
    for (const room of fault === 'shared-room' ? [meetings.flat()] : meetings) {
      for (const channel of room) channel.readFrame();
      const speakers = room
        .filter((channel, position) => channel.energy > 0 && !this.#drops(fault, position))
        .sort((one, other) => other.energy - one.energy)
        .slice(0, SPEAKERS_MAX);
      for (const listener of room) {
        const audible = fault === 'echo' ? speakers : speakers.filter((speaker) => speaker !== listener);
        if (fault !== 'music') writeSum(this.#mix, audible);
        listener.play(this.#mix, frameMs, fault === 'late' ? LATE_FRAMES : 0);
      }
    }
  }

  #drops(fault: MixFault, position: number): boolean {
    if (fault === 'choppy') return drawAt(this.#seed, RANDOM_STREAMS.mixLoss, this.#drawCount++) < CHOPPY_LOSS_RATE;
    return fault === 'silence' || (fault === 'missing-speaker' && position === 0);
  }
}
