// Resolves the `file` of a stream on the operator's machine: a clip, audio that has to be converted, or a file for each
// endpoint. The results are derived files of the run's bundle, so nodes need neither the originals nor ffmpeg.

import { existsSync } from 'node:fs';
import type { ValidationEnvironment } from '../../api/endpoint.ts';
import type { DerivedFiles } from '../../api/user-code.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { allResults } from '../../base/results.ts';
import { CONVERSION_FAILED, conversionNote } from './clip/conversion.ts';
import { BUILTIN_CLIP, isBuiltinVideo } from './clip/options.ts';
import { clipWarnings, derivedNameOf, resolveClip, sha256 } from './clip/resolve.ts';
import type { ClipRequest } from './clip/types.ts';
import { type AudioOptions, clipOfStream, type FileVideoOptions, type StreamOptions } from './stream-options.ts';
import { captureNotes, type MediaFileAccess } from './stream-scripts.ts';

type Environment = Pick<DerivedFiles, 'derive'> & Pick<ValidationEnvironment, 'isInVerifiedMeeting'>;
/** What a protocol can send. The first codec is that of the built-in clip and of a conversion. */
export type VideoSupport = Pick<ClipRequest, 'codecs' | 'isBaselineOnly'>;

const INDEX_PLACEHOLDER = /\$\{endpoint\.index\}/g;
/** Every worker holds all of them in memory, and a bundle has at most 1,000 files. */
const ENDPOINT_FILES_MAX = 200;

const problemAt = (key: string, message: string, hint: string): Problem => ({ code: 'QUILT_MEDIA_FILE', message, key, hint });

/** For `EndpointType.resolve`: adds the summary of the stream's media file, if it has one. */
export function resolveStream<Options extends StreamOptions | undefined>(
  configured: Options,
  key: string,
  environment: Environment,
  support: VideoSupport = { codecs: ['VP8', 'H264', 'VP9', 'AV1'] },
): Result<Options> {
  const stream: StreamOptions | undefined = configured;
  if (typeof stream !== 'object' || !('file' in stream) || stream.file === undefined) return ok(configured);
  const { file } = stream;
  const isAudio = 'packetTime' in stream;
  if ((isAudio ? file.replace(INDEX_PLACEHOLDER, '') : file).includes('${')) {
    const hint = 'files are read before the run, so only an audio file can differ by endpoint, and only by endpoint.index';
    return fail(problemAt(`${key}.file`, `${file} has a placeholder that is not supported here`, hint));
  }
  if (isAudio && file.includes('${')) return resolveEndpointFiles(stream, file, key, environment) as Result<Options>;
  if (isAudio && stream.codec !== 'opus') return resolveTelephonyFile(stream, file, key, environment) as Result<Options>;
  const conflicts = conflictsWithFile(stream, key);
  if (conflicts.length > 0) return fail(...conflicts);
  const request: ClipRequest = isAudio
    ? { file, codecs: ['opus'], isQuiet: environment.isInVerifiedMeeting }
    : { ...stream, ...support, codecs: stream.codec === undefined ? support.codecs : [stream.codec] };
  const clip = resolveClip(request, environment, `${key}.file`);
  return clip.ok ? ok({ ...stream, clip: clip.value } as unknown as Options) : clip;
}

function conflictsWithFile(stream: AudioOptions | FileVideoOptions, key: string): Problem[] {
  const { file, bitrate, pcap } = stream;
  const others =
    'packetTime' in stream
      ? { accept: stream.accept?.find((codec) => codec !== 'opus') }
      : { keyframeEvery: stream.keyframeEvery, height: isBuiltinVideo(file) ? undefined : stream.height };
  return Object.entries({ bitrate, pcap, ...others })
    .filter(([, value]) => value !== undefined)
    .map(([name]) => problemAt(`${key}.${name}`, `${name} does not apply to ${file}, which is sent as it was encoded`, `remove ${name}`));
}

/** A codec for which nothing is derived sends the file itself, which `checkStream` verifies. */
function resolveTelephonyFile(stream: AudioOptions, file: string, key: string, { derive }: Environment): Result<AudioOptions> {
  let resolved = stream;
  for (const codec of [stream.codec, ...(stream.accept ?? [])]) {
    if (codec !== 'PCMU' && codec !== 'PCMA' && codec !== 'G722') continue;
    const name = derivedNameOf({ file, codec });
    const frames = derive(name, ({ importSpeech }) => importSpeech(file, codec));
    if (frames.ok) resolved = { ...resolved, converted: { ...resolved.converted, [codec]: { name, hash: sha256(frames.value) } } };
    else if (frames.problems[0]?.code === CONVERSION_FAILED) return fail({ ...frames.problems[0], key: `${key}.file` });
  }
  return ok(resolved);
}

/** The files are numbered from 0 without gaps. The first one stands for all in offers and estimates. */
function resolveEndpointFiles(stream: AudioOptions, pattern: string, key: string, environment: Environment): Result<AudioOptions> {
  const fileAt = (index: number): string => pattern.replace(INDEX_PLACEHOLDER, String(index));
  const counted = environment.derive(derivedNameOf({ pattern }), ({ pathOf }) => {
    let count = 0;
    while (count < ENDPOINT_FILES_MAX && existsSync(pathOf(fileAt(count)))) count++;
    const hint = 'endpoint.index begins at 0, and paths are relative to the scenario file';
    return count === 0 ? fail(problemAt(`${key}.file`, `file not found: ${fileAt(0)}`, hint)) : ok(Buffer.from(String(count)));
  });
  if (!counted.ok) return counted;
  const results = Array.from({ length: Number(Buffer.from(counted.value).toString()) }, (_, index) =>
    resolveStream({ ...stream, file: fileAt(index) }, key, environment),
  );
  const files = allResults(results);
  return files.ok ? ok({ ...stream, ...files.value[0], byEndpoint: files.value }) : files;
}

/** For `EndpointType.warnings`. */
export function streamWarnings(stream: StreamOptions | undefined, key: string, files: MediaFileAccess): Problem[] {
  if (typeof stream !== 'object') return [];
  const clip = clipOfStream(stream);
  const warnings = clip === undefined ? captureNotes(stream, key, files) : clipWarnings(clip, `${key}.file`);
  if (!('packetTime' in stream) || stream.file === undefined) return warnings;
  const { file, converted, byEndpoint } = stream;
  if (converted !== undefined && file !== BUILTIN_CLIP) warnings.push(conversionNote(file, Object.keys(converted), `${key}.file`));
  if (byEndpoint !== undefined) {
    const message = `the endpoints send ${file} to ${byEndpoint.at(-1)?.file}, and any further endpoints reuse these files in order`;
    warnings.push({ code: 'QUILT_ODD_VALUE', message, key: `${key}.file` });
  }
  return warnings;
}
