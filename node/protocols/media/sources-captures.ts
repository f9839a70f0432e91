// Builds the packet script of a capture: selects the RTP stream that has the configured codec, and replays it with its
// original timing. Whatever is sent differently from how it was captured is described for `validate`.

import { type CapturedRtp, type CapturedStream, readRtpStream } from './codec/pcap-rtp.ts';
import { silentPayloadOf } from './engine/silence.ts';
import { DTMF, followsFormat, hasConstantRate, identifyCodec } from './identify-codec.ts';
import { PAYLOAD_BYTES_MAX, type PacketScript, type ScriptPacket } from './packet-script.ts';
import { type ScriptNote, type ScriptResult, scriptFailure } from './sources-files.ts';

export interface PcapScriptInit {
  readonly bytes: Uint8Array;
  readonly kind: 'audio' | 'video';
  /** SDP codec name. Defaults to the codec of the largest stream. */
  readonly codec?: string;
}

/** The codecs that the endpoint types can send. */
const CLOCK_RATES_HZ: Readonly<Record<PacketScript['kind'], Readonly<Record<string, number>>>> = {
  audio: { PCMU: 8000, PCMA: 8000, G722: 8000, G729: 8000, G7221: 16_000, opus: 48_000 },
  video: { H263: 90_000, H264: 90_000, VP8: 90_000, VP9: 90_000, AV1: 90_000 },
};
/** Maximum difference between a capture's duration and the span of its RTP timestamps. */
const DURATION_MISMATCH_MS_MAX = 60_000;
/** Longer than the gaps of Opus DTX, which need no filling. */
const PAUSE_MS_MIN = 500;
/** Receivers take a gap of this length for an outage. */
const OUTAGE_MS = 1000;
/** Pauses are filled up to the size of the longest WAV file, because a script keeps every packet in memory. */
const FILLED_PACKETS_MAX = 90_000;
/** The packets of a stream show its clock rate within this factor, which separates 48 kHz from 90 kHz. */
const CLOCK_RATE_FACTOR_MAX = 1.4;
const DTMF_HINT = 'send digits with the dtmf step';

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
const ssrcText = ({ ssrc }: CapturedStream): string => `0x${ssrc.toString(16).padStart(8, '0')}`;

/** Returns 2 if the stream has the codec, 1 if it may have it, as an encrypted one may, and otherwise 0. */
function suitabilityOf(stream: CapturedStream, { kind, codec }: PcapScriptInit): number {
  const identified = identifyCodec(stream, codec);
  if (identified !== undefined) return identified === (codec ?? identified) ? 2 : 0;
  if (codec === undefined || hasConstantRate(codec)) return 0;
  const { atMs, ticks } = stream.packets.at(-1) as CapturedRtp;
  const rateHz = CLOCK_RATES_HZ[kind][codec];
  if (rateHz === undefined || atMs < OUTAGE_MS) return 1;
  const speed = (1000 * ticks) / rateHz / atMs;
  return speed > 1 / CLOCK_RATE_FACTOR_MAX && speed < CLOCK_RATE_FACTOR_MAX ? 1 : 0;
}

/** An unidentified stream beside a larger, readable one is not encrypted media, but its retransmissions or error correction. */
const isSideStream = ({ packets }: CapturedStream, others: readonly CapturedStream[], kind: PacketScript['kind']): boolean =>
  others.some((other) => {
    const codec = identifyCodec(other) ?? '';
    return other.packets.length > packets.length && codec in CLOCK_RATES_HZ[kind] && followsFormat(other, codec) === true;
  });

function missingCodecFailure(streams: readonly CapturedStream[], { kind, codec }: PcapScriptInit): ScriptResult {
  const found = [...new Set(streams.map((stream) => identifyCodec(stream) ?? `an unknown codec with payload type ${stream.payloadType}`))];
  const detail = `the capture has no ${codec ?? kind} stream, but ${found.slice(0, 5).join(' and ')}`;
  const sendable = found.find((name) => name in CLOCK_RATES_HZ[kind]);
  if (sendable !== undefined) return scriptFailure('codec', detail, `set codec: ${sendable}`);
  const hasOnlyDigits = found.every((name) => name === DTMF);
  return scriptFailure('codec', detail, hasOnlyDigits ? DTMF_HINT : `use a capture of unencrypted ${kind} in the configured codec`);
}

/** Packets missing from the capture leave no gap in the sequence numbers. */
export function pcapScript(init: PcapScriptInit): ScriptResult {
  const { bytes, kind } = init;
  const result = readRtpStream(bytes, { isVideo: kind === 'video', rankOf: (stream) => suitabilityOf(stream, init) });
  if (!result.ok) return result;
  const { stream, others } = result;
  const suitability = suitabilityOf(stream, init);
  if (suitability === 0 || (suitability === 1 && isSideStream(stream, others, kind))) return missingCodecFailure([stream, ...others], init);
  const codec = init.codec ?? (identifyCodec(stream) as string);
  const clockRateHz = CLOCK_RATES_HZ[kind][codec];
  if (clockRateHz === undefined) return scriptFailure('clock-rate', `the clock rate of ${codec} is unknown`);
  const oversized = stream.packets.find(({ payload }) => payload.length > PAYLOAD_BYTES_MAX);
  if (oversized !== undefined)
    return scriptFailure('too-large', `a payload has ${oversized.payload.length} bytes; the maximum is ${PAYLOAD_BYTES_MAX}`);
  const stepTicks = medianStepOf(stream);
  const last = stream.packets.at(-1) as CapturedRtp;
  // The cycle follows the timestamps, so that a receiver sees no drift between cycles, unless packets are due later.
  const cycleTicks = Math.max(last.ticks, 0) + stepTicks;
  const ticksMs = (cycleTicks * 1000) / clockRateHz;
  if (stepTicks === 0 || Math.abs(ticksMs - last.atMs) > DURATION_MISMATCH_MS_MAX)
    return scriptFailure('stands-still', 'the RTP timestamps do not advance, or do not match the duration of the capture');
  const packets = stream.packets.map(({ atMs, ticks, marker, payload }) => ({ dueMs: atMs, timestamp: ticks, marker, payload }));
  const captured: PacketScript = { kind, codec, clockRateHz, packets, cycleMs: Math.max(ticksMs, last.atMs + 1), cycleTicks };
  const script = kind === 'audio' ? withPausesFilled(captured, stepTicks) : captured;
  const filledMs = ((script.packets.length - packets.length) * stepTicks * 1000) / clockRateHz;
  return { ok: true, script, notes: [...selectionNotes(stream, others, codec), ...timingNotes(script, filledMs)] };
}

/** Returns 0 if the timestamps never advance. */
function medianStepOf({ packets }: CapturedStream): number {
  const steps = packets.map(({ ticks }, index) => ticks - (packets[index - 1]?.ticks ?? ticks)).filter((step) => step > 0);
  return steps.sort((a, b) => a - b)[steps.length >> 1] ?? 0;
}

/** The comfort noise or DTMF of a pause is not replayed, and a receiver would blame the target for a gap without it. */
function withPausesFilled(script: PacketScript, stepTicks: number): PacketScript {
  const stepMs = (stepTicks * 1000) / script.clockRateHz;
  const fullPacket = script.packets.reduce((largest, each) => (each.payload.length > largest.payload.length ? each : largest));
  const payload = silentPayloadOf({ ...script, packets: [fullPacket], cycleMs: stepMs });
  const packets: ScriptPacket[] = [];
  for (const [index, packet] of script.packets.entries()) {
    packets.push(packet);
    const next = script.packets[index + 1] ?? packet;
    const gapMs = next.dueMs - packet.dueMs;
    const steps = Math.min(Math.floor((next.timestamp - packet.timestamp) / stepTicks), Math.ceil(gapMs / stepMs));
    for (let step = 1; gapMs >= PAUSE_MS_MIN && step < steps && packets.length < FILLED_PACKETS_MAX; step++)
      packets.push({ dueMs: packet.dueMs + step * stepMs, timestamp: packet.timestamp + step * stepTicks, marker: false, payload });
  }
  return { ...script, packets };
}

function selectionNotes(stream: CapturedStream, others: readonly CapturedStream[], codec: string): ScriptNote[] {
  const notes: ScriptNote[] = [];
  const sourceCount = new Set([stream, ...others].map(({ ssrc }) => ssrc)).size;
  if (sourceCount > 1) {
    const rival = others.find((other) => other.ssrc !== stream.ssrc && identifyCodec(other, codec) === codec);
    notes.push({
      detail: `of ${sourceCount} RTP streams, the ${codec} stream with SSRC ${ssrcText(stream)} and ${stream.packets.length} packets is sent`,
      hint: rival && `to send another, export it from Wireshark with a filter such as rtp.ssrc == ${ssrcText(rival)}`,
    });
  }
  if (others.some((other) => other.ssrc === stream.ssrc && identifyCodec(other) === DTMF))
    notes.push({ detail: 'the DTMF digits of the capture are not replayed', hint: DTMF_HINT });
  if (followsFormat(stream, codec) === false)
    notes.push({
      detail: `the payloads do not look like ${codec}, so the target may be unable to decode them`,
      hint: 'check the codec, and capture a call without SRTP',
    });
  return notes;
}

function timingNotes({ packets, cycleMs, cycleTicks, clockRateHz }: PacketScript, filledMs: number): ScriptNote[] {
  const notes: ScriptNote[] = [];
  const hint = 'cut the capture to a continuous part, for example with editcap';
  if (filledMs > 0) notes.push({ detail: `${seconds(filledMs)} of pauses are sent as encoded silence, without comfort noise` });
  const gapMs = packets.reduce((longest, { dueMs }, index) => Math.max(longest, (packets[index + 1]?.dueMs ?? cycleMs) - dueMs), 0);
  const lagMs = cycleMs - (cycleTicks * 1000) / clockRateHz;
  if (gapMs > OUTAGE_MS) notes.push({ detail: `each loop has ${seconds(gapMs)} without packets, which can count as an outage`, hint });
  else if (lagMs > OUTAGE_MS)
    notes.push({ detail: `the timestamps fall behind by ${seconds(lagMs)}, which can count as late media`, hint });
  return notes;
}
