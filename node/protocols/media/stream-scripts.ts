// Turns a stream's options (stream-options.ts) into the codecs and payload types offered in SDP, and a packet script
// for each codec that may be negotiated. Errors name the file concerned.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { derivedPath } from '../../api/user-code.ts';
import type { Problem, Result } from '../../base/errors.ts';
import { ETHERNET_BYTES } from '../../plan/traffic.ts';
import { loadClip } from './clip/load.ts';
import { BUILTIN_CLIP } from './clip/options.ts';
import type { Clip, ClipSummary } from './clip/types.ts';
import {
  PAYLOAD_BYTES_MAX,
  type PacketScript,
  scriptBitsPerSecond,
  scriptPacketsPerSecond,
  VIDEO_PACKET_BYTES,
  WIRE_OVERHEAD_BYTES,
} from './packet-script.ts';
import type { SdpCodec } from './sdp/sdp.ts';
import { patternScript, profileScript, videoScript } from './sources.ts';
import { pcapScript } from './sources-captures.ts';
import { clipBitsPerSecond, clipPacketsPerSecond, clipScript } from './sources-clips.ts';
import { audioFileScript, framesScript, type ScriptResult } from './sources-files.ts';
import {
  type AudioCodec,
  type AudioOptions,
  clipOfStream,
  type FileVideoOptions,
  type StreamOptions,
  type TelephonyCodec,
  type VideoCodec,
  type VideoOptions,
} from './stream-options.ts';

/** Static payload types follow RFC 3551. Dynamic ones follow most browsers and phones. */
const CODECS: Readonly<Record<AudioCodec | VideoCodec, SdpCodec>> = {
  PCMU: { payloadType: 0, name: 'PCMU', clockRateHz: 8000 },
  PCMA: { payloadType: 8, name: 'PCMA', clockRateHz: 8000 },
  G722: { payloadType: 9, name: 'G722', clockRateHz: 8000 },
  G7221: { payloadType: 102, name: 'G7221', clockRateHz: 16_000, fmtp: 'bitrate=32000' },
  G729: { payloadType: 18, name: 'G729', clockRateHz: 8000 },
  opus: { payloadType: 111, name: 'opus', clockRateHz: 48_000, channels: 2, fmtp: 'useinbandfec=1' },
  VP8: { payloadType: 96, name: 'VP8', clockRateHz: 90_000 },
  VP9: { payloadType: 98, name: 'VP9', clockRateHz: 90_000 },
  AV1: { payloadType: 99, name: 'AV1', clockRateHz: 90_000 },
  H263: { payloadType: 34, name: 'H263', clockRateHz: 90_000 },
  H264: { payloadType: 97, name: 'H264', clockRateHz: 90_000 },
};
const SINGLE_NAL_UNIT_TYPE = 100;
/** Constrained Baseline, level 3.1. */
const SYNTHETIC_PROFILE_LEVEL_ID = '42e01f';

const PROFILE_CODEC = { 'audio-80k': CODECS.PCMU, 'video-150k': CODECS.VP8 } as const;
const OPUS_BPS = 32_000;
/** For the constant-rate codecs. */
const BYTES_PER_MS = { PCMU: 8, PCMA: 8, G722: 8, G7221: 4, G729: 1 } as const;
/** Frame duration. A packet contains whole frames. */
const FRAME_MS = { PCMU: 1, PCMA: 1, G722: 1, G7221: 20, G729: 10, opus: 10 } as const;
const OPUS_MS_MAX = 120;
/** Tolerance by which the smallest possible frames may exceed the configured bitrate. */
const BITRATE_EXCESS_MAX = 0.01;
/** A capture's packet rate is unknown until it is read, so that of 20 ms audio is assumed. */
const CAPTURE_PACKETS_PER_S = 50;

type EnabledStreamOptions = Exclude<StreamOptions, false>;
/** The options of a stream that sends no clip. */
export type GeneratedOptions = Exclude<EnabledStreamOptions, FileVideoOptions>;
const isVideo = (configured: AudioOptions | VideoOptions): configured is VideoOptions => 'framesPerSecond' in configured;

const wantsPictureIds = (configured: EnabledStreamOptions): boolean => (configured as VideoOptions).pictureIds === true;
const endpointFilesOf = (configured: EnabledStreamOptions): AudioOptions['byEndpoint'] => (configured as AudioOptions).byEndpoint;

/** Returns the stream's clip, or else its options. */
function sourceOf(configured: EnabledStreamOptions): { clip: ClipSummary; options?: never } | { clip?: never; options: GeneratedOptions } {
  const clip = clipOfStream(configured);
  return clip === undefined ? { options: configured as GeneratedOptions } : { clip };
}

/** Returns the codecs in order of preference, without duplicates. */
export function codecsOf(configured: EnabledStreamOptions): readonly SdpCodec[] {
  const { clip, options } = sourceOf(configured);
  if (clip !== undefined) return [CODECS[clip.codec]];
  if (typeof options === 'string') return [PROFILE_CODEC[options]];
  const names = [options.codec, ...(options.accept ?? [])];
  return [...new Set(names)].map((name) => CODECS[name]);
}

/** Returns the formats to offer in SDP. H.264 has one for each packetization mode (RFC 6184, 8.2.2). */
export function sdpCodecsOf(configured: EnabledStreamOptions): readonly SdpCodec[] {
  const id = clipOfStream(configured)?.profileLevelId ?? SYNTHETIC_PROFILE_LEVEL_ID;
  const inMode = (mode: number, payloadType: number): SdpCodec => ({
    ...CODECS.H264,
    payloadType,
    fmtp: `packetization-mode=${mode};profile-level-id=${id}`,
  });
  return codecsOf(configured).flatMap((codec) =>
    codec === CODECS.H264 ? [inMode(1, codec.payloadType), inMode(0, SINGLE_NAL_UNIT_TYPE)] : codec,
  );
}

/**
 * Returns a script for each codec of `codecsOf`, keyed by upper-case name. A capture yields only its own codec. Throws
 * a descriptive error for a bad file.
 */
export function scriptsOf(configured: GeneratedOptions, readFile: (path: string) => Uint8Array): ReadonlyMap<string, PacketScript> {
  const scripts = new Map<string, PacketScript>();
  for (const { name } of codecsOf(configured)) {
    const script = typeof configured === 'string' ? profileScript(configured) : scriptOf(configured, name as keyof typeof CODECS, readFile);
    if (script !== null) scripts.set(name.toUpperCase(), script);
  }
  return scripts;
}

/**
 * Returns the script for a codec of `codecsOf`, the packet time that the peer requests (a=ptime) and the H.264
 * packetization mode. Synthetic H.264 is valid in both modes.
 */
export type ScriptSelector = (
  codec: string,
  packetTimeMs: number | null,
  isSingleNalUnit?: boolean,
  endpointIndex?: number,
) => PacketScript | null;

/** Returns the selector of a stream whose files are in the run's bundle. Throws a descriptive error for a bad one. */
export function loadScripts(configured: EnabledStreamOptions, scenarioFolder: string): ScriptSelector {
  const selectors = endpointFilesOf(configured)?.map((each) => loadScripts(each, scenarioFolder));
  if (selectors !== undefined)
    return (codec, packetTimeMs, _isSingleNalUnit, endpointIndex = 0) =>
      (selectors[endpointIndex % selectors.length] as ScriptSelector)(codec, packetTimeMs);
  const { clip, options } = sourceOf(configured);
  if (clip !== undefined) return createClipSelector(loadClip(clip, scenarioFolder), wantsPictureIds(configured));
  return createScriptSelector(options, (path) => readFileSync(join(scenarioFolder, path)));
}

function createClipSelector(clip: Clip, hasPictureIds: boolean): ScriptSelector {
  const script = clipScript(clip, false, hasPictureIds);
  const singleNalUnitScript = clip.codec === 'H264' ? clipScript(clip, true) : script;
  return (_codec, _packetTimeMs, isSingleNalUnit) => (isSingleNalUnit ? singleNalUnitScript : script);
}

/** Only multiples of this are honored. Phones request no others, and it keeps the cache small. */
const PTIME_STEP_MS = 10;

/** Reads and caches each file immediately. Throws a descriptive error for a bad one. */
export function createScriptSelector(configured: GeneratedOptions, readFile: (path: string) => Uint8Array): ScriptSelector {
  const files = new Map<string, Uint8Array>();
  const read = (path: string): Uint8Array => {
    return files.getOrInsertComputed(path, () => readFile(path));
  };
  const defaults = scriptsOf(configured, read);
  const options: Exclude<GeneratedOptions, 'audio-80k'> = configured === 'audio-80k' ? { codec: 'PCMU', packetTime: 20 } : configured;
  const byPacketTime = new Map<string, PacketScript | null>();
  return (codec, packetTimeMs) => {
    const script = defaults.get(codec.toUpperCase()) ?? null;
    if (script === null || packetTimeMs === null || packetTimeMs % PTIME_STEP_MS !== 0) return script;
    if (typeof options === 'string' || isVideo(options) || options.pcap !== undefined || options.packetTime === packetTimeMs) return script;
    const name = script.codec as AudioCodec;
    const singleCodecOptions: AudioOptions = { ...options, codec: name, accept: [], packetTime: packetTimeMs };
    if (audioProblems(singleCodecOptions).length > 0) return script;
    const key = `${name} ${packetTimeMs}`;
    if (!byPacketTime.has(key)) byPacketTime.set(key, scriptOf(singleCodecOptions, name, read));
    return byPacketTime.get(key) ?? null;
  };
}

function scriptOf(
  configured: AudioOptions | VideoOptions,
  name: keyof typeof CODECS,
  readFile: (path: string) => Uint8Array,
): PacketScript | null {
  const { pcap } = configured;
  if (pcap !== undefined) return name === configured.codec ? unwrapScript(pcap, readCapture(configured, readFile(pcap))) : null;
  if (isVideo(configured)) return syntheticVideo({ ...configured, codec: name as VideoCodec });
  const codec = name as AudioCodec;
  const { file, packetTime: ptimeMs } = configured;
  if (file === undefined) return patternScript({ codec, ptimeMs, bytes: packetBytes(configured, codec) });
  const format = { codec: codec as TelephonyCodec, ptimeMs, packetBytes: packetBytes(configured, codec) };
  const converted = configured.converted?.[codec];
  if (converted === undefined) return unwrapScript(file, audioFileScript({ file, bytes: readFile(file), ...format }));
  return { ...unwrapScript(file, framesScript({ bytes: readFile(derivedPath(converted.name)), ...format })), isClip: true };
}

const readCapture = (configured: AudioOptions | VideoOptions, bytes: Uint8Array): ScriptResult =>
  pcapScript({ bytes, kind: isVideo(configured) ? 'video' : 'audio', codec: configured.codec });

/** RTP payload size. */
const packetBytes = ({ bitrate = OPUS_BPS, packetTime }: AudioOptions, codec: AudioCodec): number =>
  codec === 'opus' ? Math.round((bitrate * packetTime) / 8000) : BYTES_PER_MS[codec] * packetTime;

const syntheticVideo = ({ codec, bitrate, framesPerSecond, keyframeEvery, pictureIds }: VideoOptions): PacketScript =>
  videoScript({
    codec,
    bitsPerSecond: bitrate,
    framesPerSecond,
    gop: Math.max(1, Math.round((framesPerSecond * keyframeEvery) / 1000)),
    packetBytesMax: VIDEO_PACKET_BYTES,
    hasPictureIds: pictureIds,
  });

function unwrapScript(path: string, result: ScriptResult): PacketScript {
  if (result.ok) return result.script;
  throw new Error(`${path}: ${result.failure.detail} (${result.failure.kind})`);
}

/** Returns the stream's packet rate, or 0 if it is disabled. */
export function streamPacketsPerSecond(configured: StreamOptions): number {
  if (configured === false) return 0;
  const { clip, options } = sourceOf(configured);
  if (clip !== undefined) return clipPacketsPerSecond(clip);
  if (typeof options === 'string') return scriptPacketsPerSecond(profileScript(options));
  if (options.pcap !== undefined) return CAPTURE_PACKETS_PER_S;
  return isVideo(options) ? scriptPacketsPerSecond(syntheticVideo(options)) : 1000 / options.packetTime;
}

/** Returns the stream's bitrate, including RTP, UDP and IP headers. A capture is assumed to have full-size packets. */
export function streamBitsPerSecond(configured: StreamOptions): number {
  if (configured === false) return 0;
  const { clip, options } = sourceOf(configured);
  if (clip !== undefined) return clipBitsPerSecond(clip);
  if (typeof options === 'string') return scriptBitsPerSecond(profileScript(options));
  if (options.pcap !== undefined) return CAPTURE_PACKETS_PER_S * VIDEO_PACKET_BYTES * 8;
  if (isVideo(options)) return options.bitrate;
  return ((packetBytes(options, options.codec) + WIRE_OVERHEAD_BYTES) * 8 * 1000) / options.packetTime;
}

/** About one report of 120 bytes per second. */
const RTCP_BPS = 1000;

/** Returns the bit rate that a network interface counts for the stream. */
export const streamWireBps = (configured: StreamOptions): number =>
  configured === false ? 0 : streamBitsPerSecond(configured) + 8 * ETHERNET_BYTES * streamPacketsPerSecond(configured) + RTCP_BPS;

/** Describes which stream of a capture is sent, and what is sent differently. */
export function captureNotes(stream: EnabledStreamOptions, key: string, files: MediaFileAccess): Problem[] {
  const { options } = sourceOf(stream);
  if (typeof options !== 'object' || options.pcap === undefined) return [];
  const bytes = files.read(options.pcap);
  const result = bytes.ok ? readCapture(options, bytes.value) : bytes;
  const notes = result.ok ? (result.notes ?? []) : [];
  return notes.map(({ detail, hint }) => ({ code: 'QUILT_ODD_VALUE', message: `${options.pcap}: ${detail}`, key: `${key}.pcap`, hint }));
}

/**
 * Checks for missing or unplayable files, sources that do not match the codec, and values that yield no valid packets.
 * `key` is the stream's path in the scenario.
 */
export function checkStream(stream: StreamOptions, key: string, files: MediaFileAccess): Problem[] {
  if (stream === false) return [];
  const endpointFiles = endpointFilesOf(stream);
  if (endpointFiles !== undefined) return endpointFiles.flatMap((each) => checkStream(each, key, files));
  const canNumberPictures = codecsOf(stream)[0]?.name.startsWith('VP') && (stream as VideoOptions).pcap === undefined;
  if (wantsPictureIds(stream) && !canNumberPictures)
    return fileProblem(`${key}.pictureIds`, 'pictureIds applies only to VP8 and VP9, and not to a capture', 'remove pictureIds');
  const configured = sourceOf(stream).options;
  if (typeof configured !== 'object') return [];
  return streamProblems(configured, files).map((problem) => ({ ...problem, key: `${key}.${problem.key}` }));
}

export interface MediaFileAccess {
  readonly fileExists: (path: string) => boolean;
  readonly read: (path: string) => Result<Uint8Array>;
}

const fileProblem = (key: string, message: string, hint: string | undefined): Problem[] => [
  { code: 'QUILT_MEDIA_FILE', message, key, hint },
];

function streamProblems(configured: AudioOptions | VideoOptions, files: MediaFileAccess): Problem[] {
  const { pcap } = configured;
  if (pcap !== undefined && !isVideo(configured) && configured.file !== undefined)
    return fileProblem('pcap', 'a stream can have only one source', 'remove file or pcap');
  if (pcap !== undefined) return contentProblems('pcap', pcap, files, (bytes) => readCapture(configured, bytes));
  if (isVideo(configured)) return videoProblems(configured);
  const problems = audioProblems(configured);
  return problems.length > 0 ? problems : audioFileProblems(configured, files);
}

/** A file that has been converted for all codecs is not touched, which keeps it out of the bundle. */
function audioFileProblems(configured: AudioOptions, files: MediaFileAccess): Problem[] {
  const { file, converted, packetTime: ptimeMs } = configured;
  const codecs = [configured.codec, ...(configured.accept ?? [])].filter((codec) => converted?.[codec] === undefined);
  if (file === undefined || codecs.length === 0) return [];
  if (codecs.includes('opus'))
    return fileProblem('file', `${file} cannot be sent both as opus and in other codecs`, 'remove opus from accept');
  if (file === BUILTIN_CLIP && !files.fileExists(file))
    return fileProblem('file', `${file} cannot be sent as ${codecs[0]}`, 'use PCMU, PCMA, G722 or opus');
  if (new Set(codecs.map((codec) => (codec === 'PCMA' ? 'PCMU' : codec))).size > 1) {
    const hint = 'remove the codecs that do not match the file from accept';
    return fileProblem('file', 'a file is either a WAV for G.711 or raw frames of one other codec', hint);
  }
  return (codecs as TelephonyCodec[]).flatMap((codec) =>
    contentProblems('file', file, files, (bytes) =>
      audioFileScript({ file, bytes, codec, ptimeMs, packetBytes: packetBytes(configured, codec) }),
    ),
  );
}

function contentProblems(key: string, path: string, files: MediaFileAccess, parse: (bytes: Uint8Array) => ScriptResult): Problem[] {
  if (!files.fileExists(path)) return fileProblem(key, `file not found: ${path}`, 'paths are relative to the scenario file');
  const bytes = files.read(path);
  if (!bytes.ok) return bytes.problems.flatMap(({ message, hint }) => fileProblem(key, message, hint));
  const result = parse(bytes.value);
  return result.ok ? [] : fileProblem(key, `${path}: ${result.failure.detail}`, result.failure.hint);
}

function audioProblems(configured: AudioOptions): Problem[] {
  const { packetTime } = configured;
  const problems: Problem[] = [];
  const addProblem = (key: string, message: string, hint: string): void => {
    problems.push({ code: 'QUILT_MEDIA_STREAM', message, key, hint });
  };
  for (const { name } of codecsOf(configured)) {
    const codec = name as AudioCodec;
    const frameMs = FRAME_MS[codec];
    const bytes = packetBytes(configured, codec);
    if (packetTime < frameMs || packetTime % frameMs !== 0 || (codec === 'opus' && packetTime > OPUS_MS_MAX))
      addProblem(
        'packetTime',
        `${name} does not support packets of ${packetTime} ms`,
        `use a multiple of ${frameMs} ms${codec === 'opus' ? `, at most ${OPUS_MS_MAX} ms` : ''}`,
      );
    else if (bytes > PAYLOAD_BYTES_MAX)
      addProblem(
        codec === 'opus' ? 'bitrate' : 'packetTime',
        `${name} packets would have ${bytes} bytes; the maximum is ${PAYLOAD_BYTES_MAX}`,
        codec === 'opus' ? 'lower bitrate or packetTime' : 'lower packetTime',
      );
  }
  return problems;
}

function videoProblems(configured: VideoOptions): Problem[] {
  const bitrateMin = Math.ceil(scriptBitsPerSecond(syntheticVideo(configured)));
  if (bitrateMin <= configured.bitrate * (1 + BITRATE_EXCESS_MAX)) return [];
  const message = `the smallest ${configured.codec} frames at ${configured.framesPerSecond} frames/s need ${bitrateMin} bit/s`;
  return [{ code: 'QUILT_MEDIA_STREAM', message, key: 'bitrate', hint: 'raise bitrate or lower framesPerSecond' }];
}
