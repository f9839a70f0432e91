// Builds packet scripts from audio files: a WAV file as G.711, or raw codec frames. Each function takes the file's bytes and
// returns a script or an actionable error. A file is one cycle, and loops with continuous RTP timestamps for as long as the
// stream lasts.

import { missingFfmpegHint } from './clip/conversion.ts';
import { encodeG711, type G711Law } from './codec/g711.ts';
import { readWav, SPEECH_RATE_HZ } from './codec/wav.ts';
import { CAPTURE_FORMAT, containerOf, foreignFormatOf, rawCodecOf } from './file-format.ts';
import type { PacketScript } from './packet-script.ts';
import { audioClockHz } from './sources.ts';
import type { TelephonyCodec } from './stream-options.ts';

export interface ScriptNote {
  readonly detail: string;
  readonly hint?: string | undefined;
}

export type ScriptResult =
  | { readonly ok: true; readonly script: PacketScript; readonly notes?: readonly ScriptNote[] }
  /** `kind` is a stable code: a WavFailureKind, a CaptureFailureKind, 'codec', 'clock-rate', 'too-large', 'too-short' or 'stands-still'. */
  | { readonly ok: false; readonly failure: ScriptNote & { readonly kind: string } };

export const scriptFailure = (kind: string, detail: string, hint?: string): ScriptResult => ({
  ok: false,
  failure: { kind, detail, hint },
});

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
  /** Its extension may name the format. */
  readonly file?: string;
  readonly bytes: Uint8Array;
  readonly codec: TelephonyCodec;
  readonly ptimeMs: number;
  readonly packetBytes: number;
}

/** Packetizes raw frames of a constant-rate codec, without a container. A partial packet at the end is dropped. */
export function framesScript({ file = '', bytes, codec, ptimeMs, packetBytes }: FramesInit): ScriptResult {
  const format = foreignFormatOf(file, bytes, codec);
  if (format !== undefined) return scriptFailure('codec', `this is ${format}, but ${codec} needs raw frames`);
  if (bytes.length < packetBytes)
    return scriptFailure('too-short', `the file has ${bytes.length} bytes, but one packet needs ${packetBytes}`);
  return { ok: true, script: speechScript(codec, bytes, packetBytes, ptimeMs) };
}

/** G.711 is read from a WAV file, unless the file's name says that it is raw. */
function readAudioFile(init: Required<FramesInit>): ScriptResult {
  const { file, bytes, codec, ptimeMs } = init;
  const format = foreignFormatOf(file, bytes, codec);
  if ((codec !== 'PCMU' && codec !== 'PCMA') || (format === undefined && rawCodecOf(file) === codec)) return framesScript(init);
  const result = wavScript({ bytes, codec, ptimeMs });
  if (result.ok || result.failure.kind !== 'not-wav' || format === undefined) return result;
  return scriptFailure('not-wav', `this is ${format}, but ${codec} needs a plain WAV file or raw frames`);
}

const CONVERTIBLE_KINDS = ['codec', 'not-wav', 'encoding', 'channels', 'rate'];

/** `head` is the beginning of the file. */
export function needsConversion(file: string, head: Uint8Array, codec: TelephonyCodec): boolean {
  const result = readAudioFile({ file, bytes: head, codec, ptimeMs: 20, packetBytes: 160 });
  return !result.ok && CONVERTIBLE_KINDS.includes(result.failure.kind) && head.length > 0 && containerOf(head) !== CAPTURE_FORMAT;
}

function remedyFor({ file, bytes, codec }: Required<FramesInit>, kind: string): string {
  if (containerOf(bytes) === CAPTURE_FORMAT) return 'use the key pcap instead of file';
  if (kind === 'too-long') return 'use a shorter file, which is sent in a loop';
  if (bytes.length === 0 || !CONVERTIBLE_KINDS.includes(kind)) return 'specify a complete file with audio';
  if (codec !== 'G729' && codec !== 'G7221') return missingFfmpegHint(file, codec);
  return `ffmpeg cannot encode ${codec}, so use raw frames from another encoder, a capture (pcap), or another codec`;
}

/** Reads a file of the scenario. A failure has a hint for this file and codec. */
export function audioFileScript(init: Required<FramesInit>): ScriptResult {
  const result = readAudioFile(init);
  return result.ok ? result : scriptFailure(result.failure.kind, result.failure.detail, remedyFor(init, result.failure.kind));
}

function speechScript(codec: TelephonyCodec, encoded: Uint8Array, packetBytes: number, ptimeMs: number): PacketScript {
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
