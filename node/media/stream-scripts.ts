// From what a scenario says of a stream (stream-options.ts) to what is offered in SDP and what is sent: codecs with
// their payload types, and a script for each codec that may be agreed on. Files are read through the caller; what is
// wrong with one is said with its name.

import type { Problem, Result } from '../base/errors.ts';
import type { SdpCodec } from '../wire/sdp.ts';
import { PAYLOAD_BYTES_MAX, type PacketScript, scriptBitsPerSecond, scriptPacketsPerSecond, WIRE_OVERHEAD_BYTES } from './packet-script.ts';
import { patternScript, profileScript, videoScript } from './sources.ts';
import { framesScript, pcapScript, type ScriptResult, wavScript } from './sources-files.ts';
import type { AudioCodec, AudioOptions, StreamOptions, VideoCodec, VideoOptions } from './stream-options.ts';

/** Static types as RFC 3551 has them; dynamic ones as most browsers and phones offer them. */
const CODECS: Readonly<Record<AudioCodec | VideoCodec, SdpCodec>> = {
  PCMU: { payloadType: 0, name: 'PCMU', clockRateHz: 8000 },
  PCMA: { payloadType: 8, name: 'PCMA', clockRateHz: 8000 },
  G722: { payloadType: 9, name: 'G722', clockRateHz: 8000 },
  G7221: { payloadType: 102, name: 'G7221', clockRateHz: 16_000, fmtp: 'bitrate=32000' },
  G729: { payloadType: 18, name: 'G729', clockRateHz: 8000 },
  opus: { payloadType: 111, name: 'opus', clockRateHz: 48_000, channels: 2, fmtp: 'useinbandfec=1' },
  VP8: { payloadType: 96, name: 'VP8', clockRateHz: 90_000 },
  H263: { payloadType: 34, name: 'H263', clockRateHz: 90_000 },
  H264: { payloadType: 97, name: 'H264', clockRateHz: 90_000, fmtp: 'packetization-mode=1;profile-level-id=42e01f' },
};

const PROFILE_CODEC = { 'audio-80k': CODECS.PCMU, 'video-150k': CODECS.VP8 } as const;
const OPUS_BPS = 32_000;
/** RTP payload of a video packet: with all headers below the 1,280 bytes that every IPv6 path carries. */
const VIDEO_PACKET_BYTES = 1_200;
/** Of codecs that have one rate. */
const BYTES_PER_MS = { PCMU: 8, PCMA: 8, G722: 8, G7221: 4, G729: 1 } as const;
/** A packet is whole frames, ms. */
const FRAME_MS = { PCMU: 1, PCMA: 1, G722: 1, G7221: 20, G729: 10, opus: 10 } as const;
const OPUS_MS_MAX = 120;
/** Of the rate that was written; beyond it, the smallest frames there are say more than that. */
const BITRATE_EXCESS_MAX = 0.01;
/** A capture's rate is known when it is read; until then, that of 20 ms audio. */
const CAPTURE_PACKETS_PER_S = 50;

type Written = Exclude<StreamOptions, false>;
const isVideo = (written: AudioOptions | VideoOptions): written is VideoOptions => 'framesPerSecond' in written;

/** By preference, each once. */
export function codecsOf(written: Written): readonly SdpCodec[] {
  if (typeof written === 'string') return [PROFILE_CODEC[written]];
  const names = [written.codec, ...(written.accept ?? [])];
  return [...new Set(names)].map((name) => CODECS[name]);
}

/**
 * A script for each codec of `codecsOf`, by upper-case name; fewer where only a capture of one codec is there. Throws
 * in words for a bad file.
 */
export function scriptsOf(written: Written, readFile: (path: string) => Uint8Array): ReadonlyMap<string, PacketScript> {
  const scripts = new Map<string, PacketScript>();
  for (const { name } of codecsOf(written)) {
    const script = typeof written === 'string' ? profileScript(written) : scriptOf(written, name as keyof typeof CODECS, readFile);
    if (script !== null) scripts.set(name.toUpperCase(), script);
  }
  return scripts;
}

/** What to send to a peer that wants packets of some length (a=ptime), in one of the codecs of `codecsOf`. */
export type ScriptChoice = (codec: string, packetTimeMs: number | null) => PacketScript | null;

/** A peer may ask for anything; what phones ask for are these, and few enough to be kept. */
const ASKED_MS_STEP = 10;

/** Reads each file now and keeps it; throws in words for a bad one. */
export function scriptChoice(written: Written, readFile: (path: string) => Uint8Array): ScriptChoice {
  const files = new Map<string, Uint8Array>();
  const read = (path: string): Uint8Array => {
    const bytes = files.get(path) ?? readFile(path);
    files.set(path, bytes);
    return bytes;
  };
  const usual = scriptsOf(written, read);
  const options: Exclude<Written, 'audio-80k'> = written === 'audio-80k' ? { codec: 'PCMU', packetTime: 20 } : written;
  const asked = new Map<string, PacketScript | null>();
  return (codec, packetTimeMs) => {
    const script = usual.get(codec.toUpperCase()) ?? null;
    if (script === null || packetTimeMs === null || packetTimeMs % ASKED_MS_STEP !== 0) return script;
    if (typeof options === 'string' || isVideo(options) || options.pcap !== undefined || options.packetTime === packetTimeMs) return script;
    const name = script.codec as AudioCodec;
    const one: AudioOptions = { ...options, codec: name, accept: [], packetTime: packetTimeMs };
    if (audioProblems(one).length > 0) return script;
    const key = `${name} ${packetTimeMs}`;
    if (!asked.has(key)) asked.set(key, scriptOf(one, name, read));
    return asked.get(key) ?? null;
  };
}

function scriptOf(
  written: AudioOptions | VideoOptions,
  name: keyof typeof CODECS,
  readFile: (path: string) => Uint8Array,
): PacketScript | null {
  if (written.pcap !== undefined) {
    if (name !== written.codec) return null;
    const kind = isVideo(written) ? 'video' : 'audio';
    const { clockRateHz } = CODECS[name];
    return scriptIn(written.pcap, pcapScript({ bytes: readFile(written.pcap), kind, codec: name, clockRateHz }));
  }
  if (isVideo(written)) return syntheticVideo({ ...written, codec: name as VideoCodec });
  const codec = name as AudioCodec;
  const { file, packetTime: ptimeMs } = written;
  if (file === undefined) return patternScript({ codec, ptimeMs, bytes: packetBytes(written, codec) });
  const bytes = readFile(file);
  if (codec === 'PCMU' || codec === 'PCMA') return scriptIn(file, wavScript({ bytes, codec, ptimeMs }));
  return scriptIn(
    file,
    framesScript({ bytes, codec: codec as 'G722' | 'G7221' | 'G729', ptimeMs, packetBytes: packetBytes(written, codec) }),
  );
}

/** RTP payload. */
const packetBytes = ({ bitrate = OPUS_BPS, packetTime }: AudioOptions, codec: AudioCodec): number =>
  codec === 'opus' ? Math.round((bitrate * packetTime) / 8000) : BYTES_PER_MS[codec] * packetTime;

const syntheticVideo = ({ codec, bitrate, framesPerSecond, keyframeEvery, isDecodable }: VideoOptions): PacketScript =>
  videoScript({
    codec,
    bitsPerSecond: bitrate,
    framesPerSecond,
    gop: Math.max(1, Math.round((framesPerSecond * keyframeEvery) / 1000)),
    packetBytesMax: VIDEO_PACKET_BYTES,
    isDecodable,
  });

function scriptIn(path: string, result: ScriptResult): PacketScript {
  if (result.ok) return result.script;
  throw new Error(`${path}: ${result.failure.detail} (${result.failure.kind})`);
}

/** What one stream of this kind sends; 0 for none. */
export function streamPacketsPerSecond(written: StreamOptions): number {
  if (written === false) return 0;
  if (typeof written === 'string') return scriptPacketsPerSecond(profileScript(written));
  if (written.pcap !== undefined) return CAPTURE_PACKETS_PER_S;
  return isVideo(written) ? scriptPacketsPerSecond(syntheticVideo(written)) : 1000 / written.packetTime;
}

/** The same in bits, with RTP, UDP and IP headers; captures are taken for full-size packets. */
export function streamBitsPerSecond(written: StreamOptions): number {
  if (written === false) return 0;
  if (typeof written === 'string') return scriptBitsPerSecond(profileScript(written));
  if (written.pcap !== undefined) return CAPTURE_PACKETS_PER_S * VIDEO_PACKET_BYTES * 8;
  if (isVideo(written)) return written.bitrate;
  return ((packetBytes(written, written.codec) + WIRE_OVERHEAD_BYTES) * 8 * 1000) / written.packetTime;
}

/**
 * Files that are not there or cannot be played, sources that contradict the codec, and numbers that make no packets. `key` is the stream's
 * own place.
 */
export function checkStreamFiles(written: StreamOptions, key: string, facts: MediaFacts): Problem[] {
  if (written === false || typeof written === 'string') return [];
  const problems: Problem[] = [];
  const complain = (name: string, message: string, hint: string): void => {
    problems.push({ code: 'QUILT_MEDIA_FILE', message, key: `${key}.${name}`, hint });
  };
  const file = isVideo(written) ? undefined : written.file;
  for (const [name, path] of Object.entries({ file, pcap: written.pcap })) {
    if (path !== undefined && !facts.fileExists(path))
      complain(name, `there is no file ${path}`, 'paths are relative to the scenario file');
  }
  if (file !== undefined && written.pcap !== undefined) complain('pcap', 'a stream plays one source', 'leave file or pcap out');
  if (file !== undefined && !isVideo(written)) {
    const kinds = new Set(codecsOf(written).map(({ name }) => (name === 'PCMA' ? 'PCMU' : name)));
    if (kinds.has('opus')) complain('file', 'opus is not played from files', 'take another codec, or a pcap of opus');
    else if (kinds.size > 1)
      complain('file', 'a file is a WAV for G.711, or bare frames of one other codec', 'leave out of accept what it cannot be');
  }
  if (written.pcap === undefined) {
    const numbers = isVideo(written) ? videoProblems(written) : audioProblems(written);
    problems.push(...numbers.map((problem) => ({ ...problem, key: `${key}.${problem.key}` })));
  }
  if (problems.length === 0 && (file ?? written.pcap) !== undefined) {
    try {
      scriptsOf(written, (path) => bytesIn(path, facts));
    } catch (error) {
      complain(file === undefined ? 'pcap' : 'file', (error as Error).message, 'it is played as it is');
    }
  }
  return problems;
}

export interface MediaFacts {
  readonly fileExists: (path: string) => boolean;
  readonly read: (path: string) => Result<Uint8Array>;
}

function bytesIn(path: string, facts: MediaFacts): Uint8Array {
  const bytes = facts.read(path);
  if (!bytes.ok) throw new Error(bytes.problems[0]?.message ?? `${path} cannot be read`);
  return bytes.value;
}

function audioProblems(written: AudioOptions): Problem[] {
  const { packetTime } = written;
  const problems: Problem[] = [];
  const complain = (key: string, message: string, hint: string): void => {
    problems.push({ code: 'QUILT_MEDIA_STREAM', message, key, hint });
  };
  for (const { name } of codecsOf(written)) {
    const codec = name as AudioCodec;
    const frameMs = FRAME_MS[codec];
    const bytes = packetBytes(written, codec);
    if (packetTime < frameMs || packetTime % frameMs !== 0 || (codec === 'opus' && packetTime > OPUS_MS_MAX))
      complain(
        'packetTime',
        `${name} has no packets of ${packetTime} ms`,
        `take a multiple of ${frameMs} ms${codec === 'opus' ? `, at most ${OPUS_MS_MAX} ms` : ''}`,
      );
    else if (bytes > PAYLOAD_BYTES_MAX)
      complain(
        codec === 'opus' ? 'bitrate' : 'packetTime',
        `${name} packets of ${bytes} bytes; at most ${PAYLOAD_BYTES_MAX} are sent`,
        codec === 'opus' ? 'lower bitrate or packetTime' : 'lower packetTime',
      );
  }
  return problems;
}

function videoProblems(written: VideoOptions): Problem[] {
  const least = Math.ceil(scriptBitsPerSecond(syntheticVideo(written)));
  if (least <= written.bitrate * (1 + BITRATE_EXCESS_MAX)) return [];
  const message = `the smallest ${written.codec} frames at ${written.framesPerSecond} frames/s take ${least} bit/s`;
  return [{ code: 'QUILT_MEDIA_STREAM', message, key: 'bitrate', hint: 'raise bitrate or lower framesPerSecond' }];
}
