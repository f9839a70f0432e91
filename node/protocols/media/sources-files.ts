// Builds packet scripts from files: a WAV file as G.711, raw codec frames, or the RTP of a capture with its original
// timing. Each function takes the file's bytes and returns a script or an actionable error. A file is one cycle, and
// loops with continuous RTP timestamps for as long as the stream lasts.

import { encodeG711, type G711Law } from './codec/g711.ts';
import { type CapturedRtp, type CapturedStream, type RtpStreamFilter, readRtpStream } from './codec/pcap-rtp.ts';
import { readWav, SPEECH_RATE_HZ } from './codec/wav.ts';
import { PAYLOAD_BYTES_MAX, type PacketScript } from './packet-script.ts';
import { audioClockHz } from './sources.ts';

export type ScriptResult =
  | { readonly ok: true; readonly script: PacketScript }
  /** `kind` is a stable code: a WavFailureKind, a CaptureFailureKind, 'codec', 'clock-rate', 'too-large', 'too-short' or 'stands-still'. */
  | { readonly ok: false; readonly failure: { readonly kind: string; readonly detail: string } };

const fail = (kind: string, detail: string): ScriptResult => ({ ok: false, failure: { kind, detail } });

/** Splits a WAV file into packets of `ptimeMs`. The last is padded with silence. */
export function wavScript({ bytes, codec, ptimeMs }: { bytes: Uint8Array; codec: G711Law; ptimeMs: number }): ScriptResult {
  const wav = readWav(bytes);
  if (!wav.ok) return wav;
  const ticks = Math.round((SPEECH_RATE_HZ * ptimeMs) / 1000);
  const padded = new Int16Array(Math.ceil(wav.samples.length / ticks) * ticks);
  padded.set(wav.samples);
  return { ok: true, script: speechScript(codec, encodeG711(codec, padded), ticks, ptimeMs) };
}

export interface FramesInit {
  readonly bytes: Uint8Array;
  readonly codec: 'G722' | 'G7221' | 'G729';
  readonly ptimeMs: number;
  readonly packetBytes: number;
}

/** Any bytes are valid raw frames, so these files would be sent as noise. A shorter signature could occur in real frames. */
const CONTAINERS: readonly (readonly [RegExp, string])[] = [
  [/^RIFF/, 'a WAV'],
  [/^ID3[^ -\xff]/, 'an MP3'],
  [/^fLaC/, 'a FLAC'],
  [/^OggS/, 'an Ogg'],
  [/^.{4}ftyp/s, 'an MP4'],
  [/^.E\xdf\xa3/s, 'a Matroska'],
];

/** Packetizes raw frames of a constant-rate codec, without a container. A partial packet at the end is dropped. */
export function framesScript({ bytes, codec, ptimeMs, packetBytes }: FramesInit): ScriptResult {
  const start = Buffer.from(bytes.subarray(0, 8)).toString('latin1');
  const format = CONTAINERS.find(([pattern]) => pattern.test(start))?.[1];
  if (format !== undefined)
    return fail('codec', `this is ${format} file, but ${codec} needs raw frames: ffmpeg -i talk.wav -ar 16000 -f g722 talk.g722`);
  if (bytes.length < packetBytes) return fail('too-short', `the file has ${bytes.length} bytes, but one packet needs ${packetBytes}`);
  return { ok: true, script: speechScript(codec, bytes, packetBytes, ptimeMs) };
}

function speechScript(codec: G711Law | FramesInit['codec'], encoded: Uint8Array, packetBytes: number, ptimeMs: number): PacketScript {
  const clockRateHz = audioClockHz(codec);
  const ticks = Math.round((clockRateHz * ptimeMs) / 1000);
  const packets = Array.from({ length: Math.floor(encoded.length / packetBytes) }, (_, index) => ({
    dueMs: index * ptimeMs,
    timestamp: index * ticks,
    // A talkspurt begins with each cycle (RFC 3551, 4.1).
    marker: index === 0,
    payload: encoded.subarray(index * packetBytes, (index + 1) * packetBytes),
  }));
  const cycle = { cycleMs: packets.length * ptimeMs, cycleTicks: packets.length * ticks };
  return { kind: 'audio', codec, clockRateHz, packets, ...cycle };
}

export interface PcapScriptInit {
  readonly bytes: Uint8Array;
  readonly kind: 'audio' | 'video';
  /** SDP codec name, which a capture does not contain. Defaults to the codec of the static payload type. */
  readonly codec?: string;
  readonly clockRateHz?: number;
  /** Selects the stream. If several match, the one with the most packets is used. */
  readonly choice?: RtpStreamFilter;
}

const STATIC_CODECS: ReadonlyMap<number, string> = new Map([
  [0, 'PCMU'],
  [8, 'PCMA'],
  [9, 'G722'],
  [18, 'G729'],
]);
/** Clock rates of the codecs that the endpoint types offer. */
const CLOCK_RATES: ReadonlyMap<string, number> = new Map([
  ['PCMU', 8000],
  ['PCMA', 8000],
  ['G722', 8000],
  ['G729', 8000],
  ['OPUS', 48_000],
  ['H264', 90_000],
  ['VP8', 90_000],
]);

/** Replays a capture's RTP with its original timing. Packets missing from the capture leave no gap in the sequence numbers. */
export function pcapScript({ bytes, kind, codec, clockRateHz, choice }: PcapScriptInit): ScriptResult {
  const result = readRtpStream(bytes, { ...choice, isVideo: kind === 'video' });
  if (!result.ok) return result;
  const { payloadType, packets } = result.stream;
  const staticCodec = STATIC_CODECS.get(payloadType);
  if (codec !== undefined && staticCodec !== undefined && staticCodec !== codec)
    return fail('codec', `payload type ${payloadType} is ${staticCodec}: use codec: ${staticCodec}`);
  const name = codec ?? staticCodec;
  if (name === undefined) return fail('codec', `payload type ${payloadType} is dynamic: specify its codec`);
  const rateHz = clockRateHz ?? CLOCK_RATES.get(name.toUpperCase());
  if (rateHz === undefined) return fail('clock-rate', `specify the clock rate of ${name}`);
  const oversized = packets.find(({ payload }) => payload.length > PAYLOAD_BYTES_MAX);
  if (oversized !== undefined)
    return fail('too-large', `a payload has ${oversized.payload.length} bytes; the maximum is ${PAYLOAD_BYTES_MAX}`);
  const cycle = cycleOf(result.stream, rateHz);
  if (cycle === null) return fail('stands-still', 'the RTP timestamps do not advance, or do not match the duration of the capture');
  const script = packets.map(({ atMs, ticks, marker, payload }) => ({ dueMs: atMs, timestamp: ticks, marker, payload }));
  return { ok: true, script: { kind, codec: name, clockRateHz: rateHz, packets: script, ...cycle } };
}

/** Maximum difference between a capture's duration and the span of its RTP timestamps. */
const DURATION_MISMATCH_MS_MAX = 60_000;

/**
 * The cycle ends one median step after the last packet. Its length follows the timestamps, so that a receiver sees no
 * drift between cycles, unless packets are due later than that.
 */
function cycleOf({ packets }: CapturedStream, clockRateHz: number): Pick<PacketScript, 'cycleMs' | 'cycleTicks'> | null {
  const last = packets.at(-1) as CapturedRtp;
  const steps = packets.map(({ ticks }, index) => ticks - (packets[index - 1]?.ticks ?? ticks)).filter((step) => step > 0);
  const medianStep = steps.sort((a, b) => a - b)[steps.length >> 1];
  if (medianStep === undefined) return null;
  const cycleTicks = Math.max(last.ticks, 0) + medianStep;
  const ticksMs = (cycleTicks * 1000) / clockRateHz;
  if (Math.abs(ticksMs - last.atMs) > DURATION_MISMATCH_MS_MAX) return null;
  return { cycleMs: Math.max(ticksMs, last.atMs + 1), cycleTicks };
}
