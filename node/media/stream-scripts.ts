// Turns a stream's options (stream-options.ts) into the codecs and payload types offered in SDP, and a packet script
// for each codec that may be negotiated. The caller reads the files, and errors name the file concerned.

import type { Problem, Result } from '../base/errors.ts';
import type { SdpCodec } from '../wire/sdp.ts';
import { PAYLOAD_BYTES_MAX, type PacketScript, scriptBitsPerSecond, scriptPacketsPerSecond, WIRE_OVERHEAD_BYTES } from './packet-script.ts';
import { patternScript, profileScript, videoScript } from './sources.ts';
import { framesScript, pcapScript, type ScriptResult, wavScript } from './sources-files.ts';
import type { AudioCodec, AudioOptions, StreamOptions, VideoCodec, VideoOptions } from './stream-options.ts';

/** Static payload types follow RFC 3551. Dynamic ones follow most browsers and phones. */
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
/** Video payload size. With all headers, a packet stays below the IPv6 minimum MTU of 1,280 bytes. */
const VIDEO_PACKET_BYTES = 1_200;
/** For the constant-rate codecs. */
const BYTES_PER_MS = { PCMU: 8, PCMA: 8, G722: 8, G7221: 4, G729: 1 } as const;
/** Frame duration. A packet contains whole frames. */
const FRAME_MS = { PCMU: 1, PCMA: 1, G722: 1, G7221: 20, G729: 10, opus: 10 } as const;
const OPUS_MS_MAX = 120;
/** Tolerance by which the smallest possible frames may exceed the configured bitrate. */
const BITRATE_EXCESS_MAX = 0.01;
/** A capture's packet rate is unknown until it is read, so that of 20 ms audio is assumed. */
const CAPTURE_PACKETS_PER_S = 50;

type Written = Exclude<StreamOptions, false>;
const isVideo = (written: AudioOptions | VideoOptions): written is VideoOptions => 'framesPerSecond' in written;

/** Returns the codecs in order of preference, without duplicates. */
export function codecsOf(written: Written): readonly SdpCodec[] {
  if (typeof written === 'string') return [PROFILE_CODEC[written]];
  const names = [written.codec, ...(written.accept ?? [])];
  return [...new Set(names)].map((name) => CODECS[name]);
}

/**
 * Returns a script for each codec of `codecsOf`, keyed by upper-case name. A capture yields only its own codec. Throws
 * a descriptive error for a bad file.
 */
export function scriptsOf(written: Written, readFile: (path: string) => Uint8Array): ReadonlyMap<string, PacketScript> {
  const scripts = new Map<string, PacketScript>();
  for (const { name } of codecsOf(written)) {
    const script = typeof written === 'string' ? profileScript(written) : scriptOf(written, name as keyof typeof CODECS, readFile);
    if (script !== null) scripts.set(name.toUpperCase(), script);
  }
  return scripts;
}

/** Returns the script for a codec of `codecsOf` and the packet time that the peer requests (a=ptime). */
export type ScriptChoice = (codec: string, packetTimeMs: number | null) => PacketScript | null;

/** Only multiples of this are honored. Phones request no others, and it keeps the cache small. */
const ASKED_MS_STEP = 10;

/** Reads and caches each file immediately. Throws a descriptive error for a bad one. */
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

/** RTP payload size. */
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

/** Returns the stream's packet rate, or 0 if it is disabled. */
export function streamPacketsPerSecond(written: StreamOptions): number {
  if (written === false) return 0;
  if (typeof written === 'string') return scriptPacketsPerSecond(profileScript(written));
  if (written.pcap !== undefined) return CAPTURE_PACKETS_PER_S;
  return isVideo(written) ? scriptPacketsPerSecond(syntheticVideo(written)) : 1000 / written.packetTime;
}

/** Returns the stream's bitrate, including RTP, UDP and IP headers. A capture is assumed to have full-size packets. */
export function streamBitsPerSecond(written: StreamOptions): number {
  if (written === false) return 0;
  if (typeof written === 'string') return scriptBitsPerSecond(profileScript(written));
  if (written.pcap !== undefined) return CAPTURE_PACKETS_PER_S * VIDEO_PACKET_BYTES * 8;
  if (isVideo(written)) return written.bitrate;
  return ((packetBytes(written, written.codec) + WIRE_OVERHEAD_BYTES) * 8 * 1000) / written.packetTime;
}

/**
 * Checks for missing or unplayable files, sources that do not match the codec, and values that yield no valid packets.
 * `key` is the stream's path in the scenario.
 */
export function checkStreamFiles(written: StreamOptions, key: string, facts: MediaFacts): Problem[] {
  if (written === false || typeof written === 'string') return [];
  const problems: Problem[] = [];
  const complain = (name: string, message: string, hint: string): void => {
    problems.push({ code: 'QUILT_MEDIA_FILE', message, key: `${key}.${name}`, hint });
  };
  const file = isVideo(written) ? undefined : written.file;
  for (const [name, path] of Object.entries({ file, pcap: written.pcap })) {
    if (path !== undefined && !facts.fileExists(path)) complain(name, `file not found: ${path}`, 'paths are relative to the scenario file');
  }
  if (file !== undefined && written.pcap !== undefined) complain('pcap', 'a stream can have only one source', 'remove file or pcap');
  if (file !== undefined && !isVideo(written)) {
    const kinds = new Set(codecsOf(written).map(({ name }) => (name === 'PCMA' ? 'PCMU' : name)));
    if (kinds.has('opus')) complain('file', 'opus cannot be played from a file', 'use another codec, or a pcap of opus');
    else if (kinds.size > 1)
      complain(
        'file',
        'a file is either a WAV for G.711 or raw frames of one other codec',
        'remove the codecs that do not match the file from accept',
      );
  }
  if (written.pcap === undefined) {
    const numbers = isVideo(written) ? videoProblems(written) : audioProblems(written);
    problems.push(...numbers.map((problem) => ({ ...problem, key: `${key}.${problem.key}` })));
  }
  if (problems.length === 0 && (file ?? written.pcap) !== undefined) {
    try {
      scriptsOf(written, (path) => bytesIn(path, facts));
    } catch (error) {
      complain(file === undefined ? 'pcap' : 'file', (error as Error).message, 'the file is not transcoded, so it must match the stream');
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
        `${name} does not support packets of ${packetTime} ms`,
        `use a multiple of ${frameMs} ms${codec === 'opus' ? `, at most ${OPUS_MS_MAX} ms` : ''}`,
      );
    else if (bytes > PAYLOAD_BYTES_MAX)
      complain(
        codec === 'opus' ? 'bitrate' : 'packetTime',
        `${name} packets would have ${bytes} bytes; the maximum is ${PAYLOAD_BYTES_MAX}`,
        codec === 'opus' ? 'lower bitrate or packetTime' : 'lower packetTime',
      );
  }
  return problems;
}

function videoProblems(written: VideoOptions): Problem[] {
  const least = Math.ceil(scriptBitsPerSecond(syntheticVideo(written)));
  if (least <= written.bitrate * (1 + BITRATE_EXCESS_MAX)) return [];
  const message = `the smallest ${written.codec} frames at ${written.framesPerSecond} frames/s need ${least} bit/s`;
  return [{ code: 'QUILT_MEDIA_STREAM', message, key: 'bitrate', hint: 'raise bitrate or lower framesPerSecond' }];
}
