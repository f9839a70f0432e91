// Schedules each stream's outgoing packets. Due times are absolute (start + cycle * length + packet offset), so they
// never drift, and the packets of one pass are grouped by socket for batching. Packets more than 200 ms late are
// skipped and counted instead of sent in a burst; they consume timestamps but no sequence numbers, so the receiver sees
// no loss. The pacer does no I/O: time is passed in, and packets go to a callback.

import type { Camera } from './camera.ts';
import { KEY_GAP_MS_MIN, nextKeyIndex } from './codec/video/key-frames.ts';
import { IndexedTimerWheel } from './engine/wheel.ts';
import { type PacketScript, scriptBitsPerSecond } from './packet-script.ts';
import { copyInto, prefetchRows } from './tables.ts';

/**
 * The pacer catches up after a shorter stall, as a phone's operating system would. Catching up after a longer one would
 * cause an unrealistic burst.
 */
export const SKIP_MS = 200;
/** The taint reason for skipped media. Windows store it and reports publish it, so it cannot change. */
export const SKIPPED_MEDIA_TAINT = `media left out: it was more than ${SKIP_MS} ms late`;
/** How far ahead the wheel is searched for the next due time. */
const HORIZON_MS = 20;
const NONE = -1;
/**
 * The engine's passes run on this grid, and its streams start on it. It divides the usual packet times, so every audio
 * packet is due exactly at a pass. A coarser grid would save wake-ups, but would send larger bursts and later video.
 */
export const GRID_MS = 2;

export const alignToGrid = (ms: number): number => Math.ceil(ms / GRID_MS) * GRID_MS;

// Each stream is one row of 64 bytes, with integers in the first half and doubles in the second. With thousands of
// streams, cache misses dominate the cost.
const START = 4;
const CYCLE = 5;
const QUIET_UNTIL = 6;
/** When the last requested keyframe was due. */
const REQUESTED_KEY = 7;
const DOUBLES = 8;
/** Index of the next packet in the script. */
const INDEX = 0;
/** The next sequence number. */
const SEQUENCE = 1;
/** RTP timestamp at the start time. */
const TIMESTAMP = 2;
const GROUP = 3;
const NEXT_OF_GROUP = 4;
/** The stream's camera chooses each group of pictures. */
const IS_MARKED = 6;
const IS_DIVERTED = 7;
/** The index at which the stream leaves the script's order: the end of the cycle, or the frame that a keyframe replaces. */
const END = 5;
const INTS = 16;

/** A script converted to typed arrays. `source` stores the payloads by packet index. */
export interface CompiledScript<Source> {
  readonly script: PacketScript;
  readonly source: Source;
  /** Bitrate on the wire. */
  readonly bitsPerSecond: number;
  readonly count: number;
  readonly cycleMs: number;
  readonly cycleTicks: number;
  readonly dueMs: Float64Array;
  readonly ticks: Float64Array;
  /** 0x80 for packets with the marker bit, otherwise 0. */
  readonly markers: Uint8Array;
}

/** Throws if the script is empty, or if its due times decrease or exceed the cycle. */
export function compileScript<Source>(script: PacketScript, source: Source): CompiledScript<Source> {
  const { packets, cycleMs, cycleTicks } = script;
  const dueMs = Float64Array.from(packets, (packet) => packet.dueMs);
  const isOrdered = dueMs.every((due, index) => due >= (dueMs[index - 1] ?? 0) && due <= cycleMs);
  if (packets.length === 0 || !(cycleMs > 0) || !isOrdered)
    throw new RangeError(`script ${script.codec}: due times must increase within a cycle`);
  return {
    script,
    source,
    cycleMs,
    cycleTicks,
    dueMs,
    bitsPerSecond: scriptBitsPerSecond(script),
    count: packets.length,
    ticks: Float64Array.from(packets, ({ timestamp }) => timestamp),
    markers: Uint8Array.from(packets, ({ marker }) => (marker ? 0x80 : 0)),
  };
}

/** Returns the index after the frames of a group of pictures that begin within `lengthMs` of its keyframe. */
function endOfGroup({ script, count, dueMs, markers }: CompiledScript<unknown>, group: number, lengthMs: number): number {
  const start = script.keyIndexes?.[group] as number;
  const limit = script.keyIndexes?.[group + 1] ?? count;
  const untilMs = (dueMs[start] as number) + lengthMs;
  let end = start + 1;
  while (end < limit && (markers[end - 1] === 0 || (dueMs[end] as number) < untilMs)) end++;
  return end;
}

export interface PacerOutput<Source> {
  /** Announces the streams that have packets due. */
  prefetch?(streams: Int32Array, count: number): void;
  /** Sends a script packet that is due. `timestamp` is a signed 32-bit value, and `sequence` is modulo 2^16. */
  packet(stream: number, compiled: CompiledScript<Source>, packet: number, sequence: number, timestamp: number, lateMs: number): void;
  /** Takes the place of `packet` while the stream is diverted. No sequence number has been used. */
  diverted?(stream: number, packet: number, timestamp: number, dueMs: number): void;
  /** Called at the time requested through `wakeAt`. */
  wake(stream: number, nowMs: number): void;
  /** Reports packets that were skipped because they were too late. */
  skipped(count: number): void;
}

export interface PacedStream<Source> {
  readonly compiled: CompiledScript<Source> | null;
  /** A small integer that identifies the socket. Streams of one group are sent together. */
  readonly group: number;
  readonly startMs: number;
  readonly firstSequence: number;
  readonly firstTimestamp: number;
  /** Index of the packet that is due at `startMs`. Default: 0. */
  readonly firstPacket?: number | undefined;
  /** Chooses the order in which a marked script is played. */
  readonly camera?: Camera | undefined;
}

export class Pacer<Source> {
  readonly #output: PacerOutput<Source>;
  /** Two entries per stream: one for its script and one for `wakeAt`. */
  readonly #wheel: IndexedTimerWheel;
  readonly #scripts: (CompiledScript<Source> | null)[] = [];
  readonly #cameras = new Map<number, Camera>();
  #doubles = new Float64Array(0);
  #ints = new Int32Array(0);
  #dueStreams = new Int32Array(0);
  #dueCount = 0;
  #groupHead = new Int32Array(0);
  readonly #dueGroups: number[] = [];
  #nowMs: number;

  constructor(nowMs: number, output: PacerOutput<Source>) {
    this.#wheel = new IndexedTimerWheel(nowMs);
    this.#output = output;
    this.#nowMs = nowMs;
  }

  open(stream: number, { compiled, group, startMs, firstSequence, firstTimestamp, firstPacket = 0, camera }: PacedStream<Source>): void {
    if ((stream + 1) * INTS > this.#ints.length) this.#growStreams(stream + 1);
    if (group >= this.#groupHead.length) this.#groupHead = copyInto(this.#groupHead, new Int32Array(Math.max(16, group * 2)).fill(NONE));
    this.#scripts[stream] = compiled;
    const cycleStartMs = startMs - (compiled?.dueMs[firstPacket] ?? 0);
    const cycleTimestamp = firstTimestamp - (firstPacket === 0 ? 0 : (compiled?.ticks[firstPacket] ?? 0));
    this.#doubles.set([cycleStartMs, 0, Number.NEGATIVE_INFINITY, Number.NEGATIVE_INFINITY], stream * DOUBLES + START);
    // The row may have belonged to a stream that has closed.
    this.setDiverted(stream, false);
    this.#ints.set([firstPacket, firstSequence, cycleTimestamp, group, NONE, compiled?.count ?? 0], stream * INTS);
    const isMarked = camera !== undefined && compiled?.script.isMarked === true;
    this.#ints[stream * INTS + IS_MARKED] = Number(isMarked);
    if (isMarked) {
      this.#cameras.set(stream, camera);
      this.#skipToKeyframe(stream, compiled, firstPacket);
    }
    if (compiled !== null) this.#wheel.insert(stream * 2, this.#dueMs(stream, compiled));
  }

  close(stream: number): void {
    this.#wheel.remove(stream * 2);
    this.#wheel.remove(stream * 2 + 1);
    this.#scripts[stream] = null;
    this.#cameras.delete(stream);
  }

  /** Pauses or resumes a stream. The script resumes where it would be at `nowMs`, and video with a keyframe. */
  setSending(stream: number, isSending: boolean, nowMs: number): void {
    const compiled = this.#scripts[stream];
    if (compiled === null || compiled === undefined || isSending === this.#wheel.has(stream * 2)) return;
    if (!isSending) return this.#wheel.remove(stream * 2);
    this.#seek(stream, compiled, nowMs);
    this.#resumeWithKeyframe(stream, compiled);
    this.#wheel.insert(stream * 2, this.#dueMs(stream, compiled));
  }

  /**
   * Makes the next frame a keyframe (key-frames.ts), or a later one if the previous request was answered only recently.
   * The current frame is completed first. Has no effect while paused, or on marked video, whose next keyframe is always near.
   */
  requestKeyframe(stream: number): void {
    const compiled = this.#scripts[stream];
    const keyIndexes = compiled?.script.keyIndexes;
    if (!compiled || keyIndexes === undefined || !this.#wheel.has(stream * 2) || this.#cameras.has(stream)) return;
    const { count, dueMs, markers } = compiled;
    const index = this.#ints[stream * INTS + INDEX] as number;
    const keyIndex = nextKeyIndex(keyIndexes, index);
    if (keyIndex === index) return;
    const waitMs = (this.#doubles[stream * DOUBLES + REQUESTED_KEY] as number) + KEY_GAP_MS_MIN - this.#dueMs(stream, compiled);
    const earliestMs = (dueMs[index] as number) + waitMs;
    const keyAt = keyIndex === 0 ? count : keyIndex;
    let end = index;
    while (end < keyAt && (markers[end - 1] === 0 || (dueMs[end] as number) < earliestMs)) end++;
    if (end === index) this.#skipToKeyframe(stream, compiled, end);
    else this.#ints[stream * INTS + END] = end;
  }

  /** A decoder cannot continue after frames that were never sent, and sees no loss that would make it ask for a keyframe. */
  #resumeWithKeyframe(stream: number, compiled: CompiledScript<Source>): void {
    if (compiled.script.keyIndexes === undefined) return;
    let frame = this.#ints[stream * INTS + INDEX] as number;
    while (compiled.markers[frame - 1] === 0) frame++;
    this.#skipToKeyframe(stream, compiled, frame);
  }

  /** Gives the next keyframe the due time and the timestamp of the frame at index `from`, which may be the end of the cycle. */
  #skipToKeyframe(stream: number, compiled: CompiledScript<Source>, from: number): void {
    const { script, ticks, dueMs, cycleMs, cycleTicks, count } = compiled;
    const keyIndexes = script.keyIndexes as readonly number[];
    const at = stream * INTS;
    const cycle = this.#doubles[stream * DOUBLES + CYCLE] as number;
    const keyMs = (this.#doubles[stream * DOUBLES + START] as number) + cycle * cycleMs + (dueMs[from] ?? cycleMs);
    const group = this.#cameras.get(stream)?.takeGroup(keyMs);
    const to = group === undefined ? nextKeyIndex(keyIndexes, from) : (keyIndexes[group.index] as number);
    const skippedTicks = (ticks[to] as number) - (ticks[from] ?? cycleTicks);
    this.#doubles[stream * DOUBLES + START] = keyMs - (dueMs[to] as number);
    this.#doubles[stream * DOUBLES + CYCLE] = 0;
    this.#doubles[stream * DOUBLES + REQUESTED_KEY] = keyMs;
    this.#ints[at + INDEX] = to;
    this.#ints[at + END] = group === undefined ? count : endOfGroup(compiled, group.index, group.untilMs - keyMs);
    this.#ints[at + TIMESTAMP] = (this.#ints[at + TIMESTAMP] as number) + Math.round(cycle * cycleTicks) - skippedTicks;
  }

  /** Suppresses script packets due before `untilMs`, because RFC 4733 events replace the audio. */
  setQuiet(stream: number, untilMs: number): void {
    this.#doubles[stream * DOUBLES + QUIET_UNTIL] = untilMs;
  }

  /** Passes the stream's packets to `output.diverted`, which may replace or omit them. */
  setDiverted(stream: number, isDiverted: boolean): void {
    this.#ints[stream * INTS + IS_DIVERTED] = isDiverted ? 1 : 0;
  }

  /** Calls `output.wake` once at `atMs`, unless that is Infinity. */
  wakeAt(stream: number, atMs: number): void {
    if (atMs < Number.POSITIVE_INFINITY) this.#wheel.insert(stream * 2 + 1, atMs);
  }

  /** Returns the index of the script packet that is due next. */
  nextPacket(stream: number): number {
    return this.#ints[stream * INTS + INDEX] as number;
  }

  /** Returns when that packet is due, which is in the past while the stream is paused or has no script. */
  nextDueMs(stream: number): number {
    const compiled = this.#scripts[stream];
    return compiled ? this.#dueMs(stream, compiled) : Number.NEGATIVE_INFINITY;
  }

  /** Allocates the next sequence number. */
  takeSequence(stream: number): number {
    const at = stream * INTS + SEQUENCE;
    const sequence = this.#ints[at] as number;
    this.#ints[at] = (sequence + 1) & 0xffff;
    return sequence;
  }

  /** Returns the RTP timestamp for a clock time, as a signed 32-bit value. */
  timestampAt(stream: number, atMs: number, clockRateHz: number): number {
    const ticks = Math.round(((atMs - (this.#doubles[stream * DOUBLES + START] as number)) * clockRateHz) / 1000);
    return ((this.#ints[stream * INTS + TIMESTAMP] as number) + ticks) | 0;
  }

  /** Sends the packets that are due. Returns the next due time, or Infinity. */
  advance(nowMs: number): number {
    this.#nowMs = nowMs;
    this.#dueCount = 0;
    this.#wheel.advance(nowMs, this.#collect);
    const groupCount = this.#groupDueStreams();
    for (let at = 0; at < groupCount; at++) {
      const group = this.#dueGroups[at] as number;
      let stream = this.#groupHead[group] as number;
      this.#groupHead[group] = NONE;
      while (stream !== NONE) {
        const next = this.#ints[stream * INTS + NEXT_OF_GROUP] as number;
        this.#send(stream, nowMs);
        stream = next;
      }
    }
    return this.#wheel.quietUntilMs(HORIZON_MS);
  }

  readonly #collect = (entry: number): void => {
    if ((entry & 1) === 1) this.#output.wake(entry >> 1, this.#nowMs);
    else this.#dueStreams[this.#dueCount++] = entry >> 1;
  };

  /** Returns the number of groups in `#dueGroups`. */
  #groupDueStreams(): number {
    let groupCount = 0;
    prefetchRows(this.#ints, INTS, this.#dueStreams, this.#dueCount);
    this.#output.prefetch?.(this.#dueStreams, this.#dueCount);
    for (let index = 0; index < this.#dueCount; index++) {
      const stream = this.#dueStreams[index] as number;
      if (this.#scripts[stream] === null) continue;
      const group = this.#ints[stream * INTS + GROUP] as number;
      const head = this.#groupHead[group] as number;
      if (head === NONE) this.#dueGroups[groupCount++] = group;
      this.#ints[stream * INTS + NEXT_OF_GROUP] = head;
      this.#groupHead[group] = stream;
    }
    return groupCount;
  }

  #send(stream: number, nowMs: number): void {
    const compiled = this.#scripts[stream];
    // Another packet's callback closed the stream during this pass.
    if (compiled === null || compiled === undefined) return;
    if (nowMs - this.#dueMs(stream, compiled) > SKIP_MS) this.#skipLate(stream, compiled, nowMs);
    this.#sendUntil(stream, compiled, nowMs, nowMs);
    this.#wheel.insert(stream * 2, this.#dueMs(stream, compiled));
  }

  /** A video frame that has begun is completed, because a part of it would not decode. */
  #skipLate(stream: number, compiled: CompiledScript<Source>, nowMs: number): void {
    const hasFrames = compiled.script.keyIndexes !== undefined;
    while (hasFrames && compiled.markers[(this.#ints[stream * INTS + INDEX] as number) - 1] === 0)
      this.#sendUntil(stream, compiled, this.#dueMs(stream, compiled), nowMs);
    if (nowMs - this.#dueMs(stream, compiled) <= SKIP_MS) return;
    const firstSkipped = this.#ordinal(stream, compiled);
    this.#seek(stream, compiled, nowMs - SKIP_MS);
    this.#output.skipped(this.#ordinal(stream, compiled) - firstSkipped);
    this.#resumeWithKeyframe(stream, compiled);
  }

  #sendUntil(stream: number, compiled: CompiledScript<Source>, untilMs: number, nowMs: number): void {
    const ints = this.#ints;
    const doubles = this.#doubles;
    const at = stream * INTS;
    for (let dueMs = this.#dueMs(stream, compiled); dueMs <= untilMs; dueMs = this.#dueMs(stream, compiled)) {
      const index = ints[at + INDEX] as number;
      const cycle = doubles[stream * DOUBLES + CYCLE] as number;
      const timestamp =
        ((ints[at + TIMESTAMP] as number) + Math.round(cycle * compiled.cycleTicks) + (compiled.ticks[index] as number)) | 0;
      if (index + 1 < (ints[at + END] as number)) ints[at + INDEX] = index + 1;
      else if (index + 1 < compiled.count || ints[at + IS_MARKED] === 1) this.#skipToKeyframe(stream, compiled, index + 1);
      else {
        ints[at + INDEX] = 0;
        doubles[stream * DOUBLES + CYCLE] = cycle + 1;
      }
      if (dueMs >= (doubles[stream * DOUBLES + QUIET_UNTIL] as number)) {
        if (ints[at + IS_DIVERTED] === 1) this.#output.diverted?.(stream, index, timestamp, dueMs);
        else this.#output.packet(stream, compiled, index, this.takeSequence(stream), timestamp, nowMs - dueMs);
      }
    }
  }

  #dueMs(stream: number, { cycleMs, dueMs }: CompiledScript<Source>): number {
    const at = stream * DOUBLES;
    const startMs = (this.#doubles[at + START] as number) + (this.#doubles[at + CYCLE] as number) * cycleMs;
    return startMs + (dueMs[this.#ints[stream * INTS + INDEX] as number] as number);
  }

  #ordinal(stream: number, { count }: CompiledScript<Source>): number {
    return (this.#doubles[stream * DOUBLES + CYCLE] as number) * count + (this.#ints[stream * INTS + INDEX] as number);
  }

  /** Seeks to the first packet due at or after `atMs`. */
  #seek(stream: number, { count, cycleMs, dueMs }: CompiledScript<Source>, atMs: number): void {
    const sinceMs = Math.max(0, atMs - (this.#doubles[stream * DOUBLES + START] as number));
    const cycle = Math.floor(sinceMs / cycleMs);
    let index = 0;
    for (let end = count; index < end;) {
      const middle = (index + end) >> 1;
      if ((dueMs[middle] as number) < sinceMs - cycle * cycleMs) index = middle + 1;
      else end = middle;
    }
    this.#doubles[stream * DOUBLES + CYCLE] = index === count ? cycle + 1 : cycle;
    this.#ints[stream * INTS + INDEX] = index % count;
  }

  #growStreams(count: number): void {
    const size = Math.max(64, 2 ** Math.ceil(Math.log2(count)));
    this.#ints = copyInto(this.#ints, new Int32Array(size * INTS));
    this.#doubles = new Float64Array(this.#ints.buffer);
    this.#dueStreams = copyInto(this.#dueStreams, new Int32Array(size));
  }
}
