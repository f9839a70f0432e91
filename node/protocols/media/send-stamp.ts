// Carries a packet's send time in the filler at the end of its payload, so that a receiver in the same run can measure
// the end-to-end delay through a server that forwards payloads, whatever it does to the RTP header.
//
// A stamp is a marker, the time since T0, and a hash of that time and the run's ID. Transcoded payloads, foreign ones
// and those of another run therefore give no value. The stamp replaces only the low four bits of each byte and spares
// the last byte: a G.711 sample stays in its segment, and H.264 keeps its stop bit and gains no start code. VP9 and AV1
// cannot carry one, because their padding must be zero.

import { hashInts, hashString } from '../../base/rng.ts';

/** The filler that a payload must end with to carry a stamp. */
export const STAMP_BYTES = 20;
/** Gives every quality interval at least two values. A stamped packet costs more to send than a stored one. */
export const STAMP_INTERVAL_MS = 2_000;
export const NO_DELAY = -1;

const MARKER = 0xb4d;
const MARKER_DIGITS = 3;
const WORD_DIGITS = 8;
/** The time wraps after five days, which the subtraction allows for. */
const TICKS_PER_MS = 10;
/** An older packet is a recording that is being played back. */
const DELAY_MS_MAX = 60_000;

/** Returns whether the payload in bytes[start, end) has the marker of a stamp. It is cheap enough for every packet. */
export function hasStampMarker(bytes: Uint8Array, start: number, end: number): boolean {
  const at = end - STAMP_BYTES;
  return at >= start && ((bytes[at] as number) & 0x0f) === MARKER >> 8 && readDigits(bytes, at, MARKER_DIGITS) === MARKER;
}

export class SendStamps {
  readonly #runKey: number;
  readonly #runStartMs: number;

  /** `runStartMs` is T0 in the time of the clock that the methods are given. */
  constructor(runId: string | undefined, runStartMs: number) {
    this.#runKey = hashString(runId ?? '');
    this.#runStartMs = runStartMs;
  }

  /** Stamps the payload that ends at `end`. Its last STAMP_BYTES must be filler. */
  write(bytes: Uint8Array, end: number, sentMs: number): void {
    const at = end - STAMP_BYTES;
    const ticks = this.#ticksAt(sentMs);
    writeDigits(bytes, at, MARKER_DIGITS, MARKER);
    writeDigits(bytes, at + MARKER_DIGITS, WORD_DIGITS, ticks);
    writeDigits(bytes, at + MARKER_DIGITS + WORD_DIGITS, WORD_DIGITS, hashInts(this.#runKey, ticks));
  }

  /** Returns the ms since the payload in bytes[start, end) was sent, or NO_DELAY if it has no stamp of this run. */
  delayMs(bytes: Uint8Array, start: number, end: number, arrivalMs: number): number {
    if (!hasStampMarker(bytes, start, end)) return NO_DELAY;
    const at = end - STAMP_BYTES + MARKER_DIGITS;
    const ticks = readDigits(bytes, at, WORD_DIGITS);
    if (readDigits(bytes, at + WORD_DIGITS, WORD_DIGITS) >>> 0 !== hashInts(this.#runKey, ticks)) return NO_DELAY;
    const delayMs = ((this.#ticksAt(arrivalMs) - ticks) | 0) / TICKS_PER_MS;
    // The error of swarm time can make a short delay negative.
    return Math.abs(delayMs) > DELAY_MS_MAX ? NO_DELAY : Math.max(0, delayMs);
  }

  #ticksAt(atMs: number): number {
    return Math.round((atMs - this.#runStartMs) * TICKS_PER_MS) | 0;
  }
}

function writeDigits(bytes: Uint8Array, at: number, count: number, value: number): void {
  for (let index = 0; index < count; index++)
    bytes[at + index] = ((bytes[at + index] as number) & 0xf0) | ((value >>> (4 * (count - 1 - index))) & 0x0f);
}

function readDigits(bytes: Uint8Array, at: number, count: number): number {
  let value = 0;
  for (let index = 0; index < count; index++) value = (value << 4) | ((bytes[at + index] as number) & 0x0f);
  return value;
}
