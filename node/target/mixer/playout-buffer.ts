// The fixed jitter buffer of one speaker. It places samples by their RTP timestamps, so that packets of any duration
// and order are played correctly, and lost or late packets leave silence.

import { SAMPLES_PER_MS } from './codecs.ts';

const DELAY_SAMPLES = 60 * SAMPLES_PER_MS;
const DELAY_SAMPLES_MAX = 200 * SAMPLES_PER_MS;
/** About two seconds, so that the packets that queue up while the process is stalled still fit. */
const CAPACITY_SAMPLES = 16_384;
/** The buffer follows a sender whose packets have been early or late for this long. A single burst changes nothing. */
const RESYNC_MS = 200;

export class PlayoutBuffer {
  readonly #ring = new Int16Array(CAPACITY_SAMPLES);
  readonly #ticksPerSample: number;
  #readIndex = 0;
  /** The RTP timestamp of the next sample to be read, or null before the first packet. */
  #readTimestamp: number | null = null;
  #offScheduleSinceMs: number | null = null;

  constructor(ticksPerSample: number) {
    this.#ticksPerSample = ticksPerSample;
  }

  write(samples: Int16Array, timestamp: number, nowMs: number): void {
    const lead = this.#schedule(timestamp, nowMs);
    const end = Math.min(samples.length, CAPACITY_SAMPLES - lead);
    for (let index = Math.max(0, -lead); index < end; index++)
      this.#ring[(this.#readIndex + lead + index) % CAPACITY_SAMPLES] = samples[index]!;
  }

  /** Moves the next samples into `frame`, and returns their energy. */
  read(frame: Int16Array): number {
    let energy = 0;
    for (let index = 0; index < frame.length; index++) {
      const sample = this.#ring[this.#readIndex]!;
      this.#ring[this.#readIndex] = 0;
      this.#readIndex = (this.#readIndex + 1) % CAPACITY_SAMPLES;
      frame[index] = sample;
      energy += sample * sample;
    }
    if (this.#readTimestamp !== null) this.#readTimestamp += frame.length * this.#ticksPerSample;
    return energy;
  }

  /** Returns the number of samples that are played before this timestamp, which is negative for a late packet. */
  #schedule(timestamp: number, nowMs: number): number {
    if (this.#readTimestamp !== null) {
      const lead = Math.round(((timestamp - this.#readTimestamp) | 0) / this.#ticksPerSample);
      const isOnSchedule = lead >= 0 && lead <= DELAY_SAMPLES_MAX;
      this.#offScheduleSinceMs = isOnSchedule ? null : (this.#offScheduleSinceMs ?? nowMs);
      const offScheduleMs = nowMs - (this.#offScheduleSinceMs ?? nowMs);
      if (Math.abs(lead) < CAPACITY_SAMPLES && offScheduleMs < RESYNC_MS) return lead;
    }
    this.#readTimestamp = timestamp - DELAY_SAMPLES * this.#ticksPerSample;
    this.#offScheduleSinceMs = null;
    return DELAY_SAMPLES;
  }
}
