// Sends and detects DTMF digits as telephone-events (RFC 4733). All packets of an event carry the RTP timestamp of its
// start and an increasing duration, and the final one is sent three times. The detector reports each digit once,
// despite lost, duplicated or late packets. The caller handles RTP headers and timing.

import { assert } from '../../../base/assert.ts';

const DIGITS = '0123456789*#ABCD';
const PAYLOAD_BYTES = 4;
/** A longer event continues in a new segment (section 2.5.1.3). */
const SEGMENT_TICKS = 0xffff;
/** Number of times that the final packet of an event or segment is sent (section 2.5.1.4). */
const END_COUNT = 3;
/** -10 dBm0, the usual level of telephones. */
const VOLUME = 10;

export interface DtmfPacket {
  /** Send time in ms, relative to the start of the first digit. */
  readonly offsetMs: number;
  /** RTP timestamp in ticks, relative to the start of the first digit. */
  readonly timestampOffset: number;
  readonly marker: boolean;
  readonly payload: Uint8Array;
}

export interface DtmfTiming {
  readonly clockRateHz: number;
  /** Duration of each digit. */
  readonly durationMs: number;
  /** Silence between digits. */
  readonly gapMs: number;
  /** Packet interval, the same as for the audio. */
  readonly ptimeMs: number;
}

/** Returns whether the text contains only 0-9, *, # and A-D (or a-d). */
export const isDtmfDigits = (text: string): boolean => /^[0-9*#A-Da-d]*$/.test(text);

/** Returns the packets in send order. `digits` must satisfy `isDtmfDigits`. */
export function dtmfPackets(digits: string, timing: DtmfTiming): DtmfPacket[] {
  assert(isDtmfDigits(digits), `invalid DTMF digits: ${digits}`);
  const packets: DtmfPacket[] = [];
  for (const [index, digit] of [...digits.toUpperCase()].entries()) {
    const startMs = index * (timing.durationMs + timing.gapMs);
    const untilMs = index + 1 < digits.length ? startMs + timing.durationMs + timing.gapMs : Number.POSITIVE_INFINITY;
    for (const packet of eventPackets(DIGITS.indexOf(digit), startMs, timing)) if (packet.offsetMs < untilMs) packets.push(packet);
  }
  return packets;
}

function eventPackets(event: number, startMs: number, { clockRateHz, durationMs, ptimeMs }: DtmfTiming): DtmfPacket[] {
  const ticksOf = (ms: number): number => Math.round((ms * clockRateHz) / 1000);
  const count = Math.max(1, Math.ceil(durationMs / ptimeMs));
  const packets: DtmfPacket[] = [];
  /** Start of the current segment within the event. */
  let segmentTicks = 0;
  const add = (offsetMs: number, ticks: number, isEnd: boolean, repeatCount: number): void => {
    const timestampOffset = ticksOf(startMs) + segmentTicks;
    const payload = Uint8Array.of(event, (isEnd ? 0x80 : 0) | VOLUME, ticks >> 8, ticks & 0xff);
    // The final packet is repeated at the packet interval. A segment's last packet is repeated immediately, because the
    // next segment follows.
    for (let repeat = 0; repeat < repeatCount; repeat++) {
      packets.push({ offsetMs: offsetMs + (isEnd ? repeat * ptimeMs : 0), timestampOffset, marker: packets.length === 0, payload });
    }
  };
  for (let index = 0; index < count; index++) {
    const offsetMs = startMs + index * ptimeMs;
    const ticks = ticksOf(Math.min(durationMs, (index + 1) * ptimeMs));
    while (ticks - segmentTicks > SEGMENT_TICKS) {
      add(offsetMs, SEGMENT_TICKS, false, END_COUNT);
      segmentTicks += SEGMENT_TICKS;
    }
    const isEnd = index === count - 1;
    add(offsetMs, ticks - segmentTicks, isEnd, isEnd ? END_COUNT : 1);
  }
  return packets;
}

export interface DtmfEvent {
  /** One of 0-9 * # A-D. */
  readonly digit: string;
  readonly isEnd: boolean;
  /** Duration so far, in ticks. */
  readonly ticks: number;
}

/** Parses a telephone-event payload. Returns null if it is too short or not a digit (tones, flash). */
export function parseDtmf(payload: Uint8Array): DtmfEvent | null {
  const digit = DIGITS[payload[0] ?? DIGITS.length];
  if (payload.length < PAYLOAD_BYTES || digit === undefined) return null;
  return { digit, isEnd: (payload[1] as number) >= 0x80, ticks: ((payload[2] as number) << 8) | (payload[3] as number) };
}

export interface DtmfDetector {
  /** Handles a packet of the negotiated payload type. Returns false if it is not a digit. */
  readonly packet: (payload: Uint8Array, timestamp: number) => boolean;
  /** Ends the current event, for example when audio resumes or the stream ends, and reports it if it has not been reported. */
  readonly flush: () => void;
}

/** A packet that is older than the current event by more than this is not late: the sender has restarted its timestamps. */
const STALE_SECONDS_MAX = 10;

/** Reports each digit once, when its end or the next event arrives. */
export function createDtmfDetector(clockRateHz: number, onDigit: (digit: string, durationMs: number) => void): DtmfDetector {
  let digit: string | null = null;
  let timestamp = 0;
  let ticks = 0;
  /** Total duration of the earlier segments. */
  let ticksBefore = 0;
  let isReported = true;

  function flush(): void {
    if (isReported || digit === null) return;
    isReported = true;
    onDigit(digit, ((ticksBefore + ticks) * 1000) / clockRateHz);
  }

  /** Begins a new event, or the next segment of the current one. */
  function begin(event: DtmfEvent, at: number): void {
    const isNextSegment = !isReported && event.digit === digit && (at - timestamp) >>> 0 === SEGMENT_TICKS;
    if (isNextSegment) ticksBefore += SEGMENT_TICKS;
    else {
      flush();
      ticksBefore = 0;
      isReported = false;
    }
    digit = event.digit;
    timestamp = at;
    ticks = 0;
  }

  return {
    packet(payload, at) {
      const event = parseDtmf(payload);
      if (event === null) return false;
      const timestampDelta = (at - timestamp) | 0;
      if (digit !== null && timestampDelta < 0 && timestampDelta > -STALE_SECONDS_MAX * clockRateHz) return true;
      if (digit === null || timestampDelta !== 0) begin(event, at);
      ticks = Math.max(ticks, event.ticks);
      if (event.isEnd) flush();
      return true;
    },
    flush,
  };
}
