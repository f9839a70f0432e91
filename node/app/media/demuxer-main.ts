// The child process of import-clip.ts, and the only code that loads mediabunny. It reads an MP4, Matroska or Ogg file from
// standard input, and writes the primary track of the kind that its argument names, as a serialized Result<Track>. With the
// argument `samples`, it decodes an Opus track to 8 kHz instead.

import { buffer } from 'node:stream/consumers';
import { serialize } from 'node:v8';
import { BufferSource, EncodedPacketSink, Input, type InputTrack, MATROSKA, MP4, OGG, QTFF, WEBM } from 'mediabunny';
import { ok, type Result } from '../../base/errors.ts';
import { noTrack } from '../../protocols/media/clip/read/containers.ts';
import {
  CLIP_BYTES_MAX,
  damaged,
  FRAME_COUNT_MAX,
  TOO_LARGE,
  TOO_LONG,
  type Track,
  type TrackPacket,
} from '../../protocols/media/clip/read/track.ts';
import type { ClipKind } from '../../protocols/media/clip/types.ts';

/** The library's names that differ from ours by more than their case. */
const CODEC_NAMES: Readonly<Record<string, string>> = { avc: 'H264', hevc: 'H.265', opus: 'opus', vorbis: 'Vorbis', prores: 'ProRes' };

async function codecOf(track: InputTrack): Promise<string> {
  const codec = await track.getCodec();
  if (codec !== null) return CODEC_NAMES[codec] ?? codec.toUpperCase();
  const id = await track.getInternalCodecId();
  return typeof id === 'string' ? JSON.stringify(id.slice(0, 32)) : 'unknown';
}

async function demux(bytes: Uint8Array, kind: ClipKind): Promise<Result<Track>> {
  const input = new Input({ source: new BufferSource(bytes), formats: [MP4, QTFF, WEBM, MATROSKA, OGG] });
  const track = await (kind === 'video' ? input.getPrimaryVideoTrack() : input.getPrimaryAudioTrack());
  if (track === null) return noTrack(kind);
  const packets: TrackPacket[] = [];
  let endSeconds: number | undefined;
  let sizeBytes = 0;
  for await (const { data, timestamp, duration } of new EncodedPacketSink(track).packets()) {
    sizeBytes += data.length;
    if (sizeBytes > CLIP_BYTES_MAX) return TOO_LARGE;
    if (packets.push({ data, seconds: timestamp }) > FRAME_COUNT_MAX) return TOO_LONG;
    endSeconds = timestamp + duration;
  }
  const description = (await track.getDecoderConfig())?.description;
  return ok({
    codec: await codecOf(track),
    configuration: description instanceof Uint8Array ? description : undefined,
    packets,
    endSeconds,
  });
}

async function decodeSamples(bytes: Uint8Array): Promise<Result<Int16Array>> {
  const track = await demux(bytes, 'audio');
  if (!track.ok) return track;
  const { createDecoder } = await import('libopus-wasm');
  const decoder = await createDecoder({ channels: 1, sampleRate: 8000 });
  return ok(Int16Array.from(track.value.packets.flatMap(({ data }) => [...decoder.decode(data)])));
}

const kind = process.argv[2] as ClipKind | 'samples';
const input = await buffer(process.stdin);
const result = await (kind === 'samples' ? decodeSamples(input) : demux(input, kind)).catch((error: unknown) =>
  damaged(`could not be read: ${error instanceof Error ? error.message : String(error)}`),
);
process.stdout.write(serialize(result));
