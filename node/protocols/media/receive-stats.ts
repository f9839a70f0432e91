// Per-stream receive statistics: validation and probation (RFC 3550, A.1), expected and lost packets (A.3), jitter
// (A.8), and also duplicates and reordering within a 64-packet window. Streams are rows of a typed array, so a
// packet costs a few loads and stores and no allocation.
//
// It deviates from the RFC's sample code to reflect what was really received: probation packets count once the source
// is validated, duplicates do not count as received, a packet older than the first extends the expected range, loss
// before a restart is kept, and a large jump that fits the time since the last packet is loss.

import type { RtcpReportInputs } from './rtcp-session.ts';
import { copyInto, prefetchRows } from './tables.ts';

/** From A.1: a larger jump forward or backward is a sequence restart, not loss or reordering. */
export const DROPOUT_MAX = 3_000;
export const MISORDER_MAX = 100;
/** Duplicate detection window. Older packets, up to MISORDER_MAX, are too late to use. */
export const WINDOW = 64;
/** A timestamp jump of this size relative to the clock is a discontinuity (a new source behind the same SSRC), not jitter. */
const DISCONTINUITY_MS = 10_000;
/**
 * A silence longer than this many packet times is a gap. The packet time is the smallest timestamp step, because the
 * packets of a video frame share a timestamp. It is at least 20 ms, because shorter gaps are imperceptible.
 */
const GAP_PACKETS = 3;
const PACKET_MS_MIN = 20;
const JITTER_GAIN = 1 / 16;

/** Outcomes of `receive`. */
export const ACCEPTED = 0;
/** On probation. It is counted once the next packet follows in sequence. */
export const ON_PROBATION = 1;
export const DUPLICATE = 2;
/** Too late to distinguish from a duplicate. It counts as lost. */
export const TOO_LATE = 3;
/** Far out of sequence. The next packet decides whether this is a restart. */
export const OUT_OF_RANGE = 4;
/** The second probation packet. Both are accepted, and the stream is valid. */
export const VALIDATED = 5;
/** Accepted as the second packet after a sequence restart. */
export const RESTARTED = 6;
/** This packet replaces the one that was on probation. */
export const PROBATION_FAILED = 7;
/** Accepted out of order. */
export const REORDERED = 8;

/** Receive outcomes that count as rejected packets, with their `kind` tag. */
export const REJECTION_KINDS: ReadonlyMap<number, string> = new Map([
  [TOO_LATE, 'late'],
  [OUT_OF_RANGE, 'sequence'],
  [PROBATION_FAILED, 'probation'],
  [RESTARTED, 'restart'],
]);

const MAX_SEQUENCE = 0;
const CYCLES = 1;
const BAD_SEQUENCE = 2;
const STATE = 3;
const SEEN_LOW = 4;
const SEEN_HIGH = 5;
const LAST_TIMESTAMP = 6;
const MIN_TIMESTAMP_STEP = 7;
const RECEIVED_COUNT = 8;
const REORDERED_COUNT = 9;
const DUPLICATE_COUNT = 10;
const CLOCK_RATE = 11;
const PACKET_RATE = 12;
/** The sequence number of the last packet that announced a pause, or -1. */
const PAUSE_SEQUENCE = 13;
const INTS = 24;

// The end of the same row, as doubles.
const LAST_ARRIVAL = 8;
const JITTER = 9;
/** Extended sequence number of the first packet since the last restart. */
const BASE = 10;
/** Packets expected before the last restart. */
const EXPECTED_BEFORE = 11;
const DOUBLES = 12;

const EMPTY = 0;
const PROBATION = 1;
const VALID = 2;

export class ReceiveTable {
  #ints = new Int32Array(0);
  #doubles = new Float64Array(0);
  /** Length of the gap that the last accepted packet ended, or 0 if there was none. */
  gapMs = 0;
  /** After VALIDATED, the arrival time of the first of the two packets. */
  firstMs = 0;

  /** Resets and initializes a row. */
  open(row: number, clockRateHz: number): void {
    if ((row + 1) * INTS > this.#ints.length) {
      const rows = Math.max(64, 2 ** Math.ceil(Math.log2(row + 1)));
      this.#ints = copyInto(this.#ints, new Int32Array(rows * INTS));
      this.#doubles = new Float64Array(this.#ints.buffer);
    }
    this.#ints.fill(0, row * INTS, (row + 1) * INTS);
    this.#ints[row * INTS + CLOCK_RATE] = clockRateHz;
    this.#ints[row * INTS + BAD_SEQUENCE] = -1;
    this.#ints[row * INTS + PAUSE_SEQUENCE] = -1;
  }

  prefetch(rows: Int32Array, count: number): void {
    prefetchRows(this.#ints, INTS, rows, count);
  }

  /**
   * Processes a packet from this row's source. `hasTiming` is false for packets whose timestamp does not advance
   * (telephone events), which are excluded from jitter and gaps.
   */
  receive(row: number, sequence: number, timestamp: number, atMs: number, hasTiming: boolean): number {
    const ints = this.#ints;
    const at = row * INTS;
    this.gapMs = 0;
    const state = ints[at + STATE] as number;
    if (state !== VALID) return this.#validate(row, state, sequence, timestamp, atMs);
    const ahead = (sequence - (ints[at + MAX_SEQUENCE] as number)) & 0xffff;
    let outcome = ACCEPTED;
    if (ahead === 0) return this.#countDuplicate(at);
    if (ahead < DROPOUT_MAX || this.#fitsOutage(row, ahead, atMs)) {
      if (sequence < (ints[at + MAX_SEQUENCE] as number)) ints[at + CYCLES] = (ints[at + CYCLES] as number) + 1;
      ints[at + MAX_SEQUENCE] = sequence;
      this.#shiftWindow(at, ahead);
    } else if (ahead <= 0x1_0000 - MISORDER_MAX) {
      if (sequence !== ints[at + BAD_SEQUENCE]) {
        ints[at + BAD_SEQUENCE] = (sequence + 1) & 0xffff;
        return OUT_OF_RANGE;
      }
      this.restart(row);
      this.#begin(row, sequence, timestamp, atMs);
      ints[at + STATE] = VALID;
      ints[at + RECEIVED_COUNT] = (ints[at + RECEIVED_COUNT] as number) + 1;
      return RESTARTED;
    } else {
      outcome = this.#receiveOutOfOrder(row, 0x1_0000 - ahead);
      if (outcome !== REORDERED) return outcome;
    }
    ints[at + RECEIVED_COUNT] = (ints[at + RECEIVED_COUNT] as number) + 1;
    if (hasTiming) this.#updateTiming(row, timestamp, atMs);
    return outcome;
  }

  /** Whether the source would have sent about `count` packets since its last one arrived. */
  #fitsOutage(row: number, count: number, atMs: number): boolean {
    const estimate = ((atMs - this.lastArrivalMs(row)) * (this.#ints[row * INTS + PACKET_RATE] as number)) / 1000;
    return count > estimate / 2 && count < estimate * 2;
  }

  /** Sets the usual packet rate, by which a long outage is distinguished from a sequence restart. */
  setPacketRate(row: number, packetsPerSecond: number): void {
    this.#ints[row * INTS + PACKET_RATE] = packetsPerSecond;
  }

  /** Restarts sequence tracking, for a new SSRC or after a hold. The counts are kept. */
  restart(row: number): void {
    this.#doubles[row * DOUBLES + EXPECTED_BEFORE] = this.expected(row);
    this.#ints[row * INTS + STATE] = EMPTY;
  }

  #validate(row: number, state: number, sequence: number, timestamp: number, atMs: number): number {
    const ints = this.#ints;
    const at = row * INTS;
    if (state === PROBATION && sequence === (((ints[at + MAX_SEQUENCE] as number) + 1) & 0xffff)) {
      if (sequence === 0) ints[at + CYCLES] = 1;
      ints[at + MAX_SEQUENCE] = sequence;
      ints[at + SEEN_LOW] = 3;
      ints[at + STATE] = VALID;
      ints[at + RECEIVED_COUNT] = (ints[at + RECEIVED_COUNT] as number) + 2;
      this.firstMs = this.lastArrivalMs(row);
      this.#updateTiming(row, timestamp, atMs);
      return VALIDATED;
    }
    this.#begin(row, sequence, timestamp, atMs);
    ints[at + STATE] = PROBATION;
    return state === PROBATION ? PROBATION_FAILED : ON_PROBATION;
  }

  #begin(row: number, sequence: number, timestamp: number, atMs: number): void {
    const ints = this.#ints;
    const at = row * INTS;
    ints[at + MAX_SEQUENCE] = sequence;
    ints[at + CYCLES] = 0;
    ints[at + BAD_SEQUENCE] = -1;
    ints[at + SEEN_LOW] = 1;
    ints[at + SEEN_HIGH] = 0;
    ints[at + LAST_TIMESTAMP] = timestamp;
    this.#doubles[row * DOUBLES + LAST_ARRIVAL] = atMs;
    this.#doubles[row * DOUBLES + BASE] = sequence;
  }

  #shiftWindow(at: number, distance: number): void {
    const ints = this.#ints;
    const low = ints[at + SEEN_LOW] as number;
    const high = ints[at + SEEN_HIGH] as number;
    if (distance < 32) {
      ints[at + SEEN_HIGH] = (high << distance) | (low >>> (32 - distance));
      ints[at + SEEN_LOW] = (low << distance) | 1;
    } else {
      ints[at + SEEN_HIGH] = distance === 32 ? low : distance < WINDOW ? low << (distance - 32) : 0;
      ints[at + SEEN_LOW] = 1;
    }
  }

  /** Handles a packet `back` positions behind the newest: a reordered packet or a duplicate. */
  #receiveOutOfOrder(row: number, back: number): number {
    const ints = this.#ints;
    const at = row * INTS;
    if (back >= WINDOW) return TOO_LATE;
    const word = at + (back < 32 ? SEEN_LOW : SEEN_HIGH);
    const bit = 1 << (back & 31);
    if (((ints[word] as number) & bit) !== 0) return this.#countDuplicate(at);
    ints[word] = (ints[word] as number) | bit;
    ints[at + REORDERED_COUNT] = (ints[at + REORDERED_COUNT] as number) + 1;
    const extended = this.highestSequence(row) - back;
    const doubles = this.#doubles;
    if (extended < (doubles[row * DOUBLES + BASE] as number)) doubles[row * DOUBLES + BASE] = extended;
    return REORDERED;
  }

  #countDuplicate(at: number): number {
    this.#ints[at + DUPLICATE_COUNT] = (this.#ints[at + DUPLICATE_COUNT] as number) + 1;
    return DUPLICATE;
  }

  /** Updates the jitter from the difference in transit times (A.8), and detects gaps. */
  #updateTiming(row: number, timestamp: number, atMs: number): void {
    const ints = this.#ints;
    const doubles = this.#doubles;
    const at = row * INTS;
    const doublesAt = row * DOUBLES;
    const ticksPerMs = (ints[at + CLOCK_RATE] as number) / 1000;
    const elapsedMs = atMs - (doubles[doublesAt + LAST_ARRIVAL] as number);
    const timestampDelta = (timestamp - (ints[at + LAST_TIMESTAMP] as number)) | 0;
    const difference = Math.abs(elapsedMs * ticksPerMs - timestampDelta);
    if (difference < DISCONTINUITY_MS * ticksPerMs) {
      const jitter = doubles[doublesAt + JITTER] as number;
      doubles[doublesAt + JITTER] = jitter + (difference - jitter) * JITTER_GAIN;
    }
    const step = ints[at + MIN_TIMESTAMP_STEP] as number;
    if (timestampDelta > 0 && (step === 0 || timestampDelta < step)) ints[at + MIN_TIMESTAMP_STEP] = timestampDelta;
    if (step > 0 && elapsedMs > GAP_PACKETS * Math.max(PACKET_MS_MIN, step / ticksPerMs) && !this.#isPaused(at, 1)) this.gapMs = elapsedMs;
    ints[at + LAST_TIMESTAMP] = timestamp;
    doubles[doublesAt + LAST_ARRIVAL] = atMs;
  }

  /** The newest packet was comfort noise or a DTX frame, so the time until its successor is not a gap. */
  markPause(row: number): void {
    this.#ints[row * INTS + PAUSE_SEQUENCE] = this.#ints[row * INTS + MAX_SEQUENCE] as number;
  }

  /** Whether the packet `back` positions behind the newest announced a pause. */
  #isPaused(at: number, back: number): boolean {
    return this.#ints[at + PAUSE_SEQUENCE] === (((this.#ints[at + MAX_SEQUENCE] as number) - back) & 0xffff);
  }

  isValid(row: number): boolean {
    return this.#ints[row * INTS + STATE] === VALID;
  }

  /** Extended highest sequence number since the last restart (6.4.1), or 0 before the first valid packet. */
  highestSequence(row: number): number {
    const at = row * INTS;
    return (this.#ints[at + CYCLES] as number) * 0x1_0000 + (this.#ints[at + MAX_SEQUENCE] as number);
  }

  /** Packets expected, across all restarts. */
  expected(row: number): number {
    const before = this.#doubles[row * DOUBLES + EXPECTED_BEFORE] as number;
    return this.isValid(row) ? before + this.highestSequence(row) - (this.#doubles[row * DOUBLES + BASE] as number) + 1 : before;
  }

  /** Returns the inputs of a report block about `ssrc`, or null if no valid packet has arrived. */
  reception(row: number, ssrc: number): RtcpReportInputs['received'] {
    if (!this.isValid(row)) return null;
    const received = this.received(row) + this.duplicates(row);
    return { ssrc, expected: this.expected(row), received, highestSequence: this.highestSequence(row), jitterTicks: this.jitterTicks(row) };
  }

  /** Packets received, excluding duplicates. */
  received(row: number): number {
    return this.#ints[row * INTS + RECEIVED_COUNT] as number;
  }

  reordered(row: number): number {
    return this.#ints[row * INTS + REORDERED_COUNT] as number;
  }

  duplicates(row: number): number {
    return this.#ints[row * INTS + DUPLICATE_COUNT] as number;
  }

  jitterTicks(row: number): number {
    return this.#doubles[row * DOUBLES + JITTER] as number;
  }

  jitterMs(row: number): number {
    return this.ticksToMs(row, this.jitterTicks(row));
  }

  ticksToMs(row: number, ticks: number): number {
    return (ticks * 1000) / (this.#ints[row * INTS + CLOCK_RATE] as number);
  }

  /** The smallest timestamp step so far, or 0. */
  packetMs(row: number): number {
    return this.ticksToMs(row, this.#ints[row * INTS + MIN_TIMESTAMP_STEP] as number);
  }

  /** RTP timestamp of the packet of `lastArrivalMs`. */
  lastTimestamp(row: number): number {
    return this.#ints[row * INTS + LAST_TIMESTAMP] as number;
  }

  /** Time since the last packet, or 0 if the source is not valid or has announced a pause. */
  silentMs(row: number, nowMs: number): number {
    return this.isValid(row) && !this.#isPaused(row * INTS, 0) ? nowMs - this.lastArrivalMs(row) : 0;
  }

  /** Arrival time of the last packet with timing, accepted or on probation, or 0. */
  lastArrivalMs(row: number): number {
    return this.#doubles[row * DOUBLES + LAST_ARRIVAL] as number;
  }
}
