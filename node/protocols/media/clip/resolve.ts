// Resolves the `file` option of an endpoint type. The operator's machine turns the media file into a frame table in the
// run's bundle, and every other machine reads the summary from that table.

import { createHash } from 'node:crypto';
import type { DerivedFiles, MediaSource } from '../../../api/user-code.ts';
import { fail, ok, type Problem, type Result } from '../../../base/errors.ts';
import { builtinFileName } from './builtin.ts';
import { conversionCommand } from './conversion.ts';
import { decodeClipInfo } from './frame-table.ts';
import { BUILTIN_CLIP } from './options.ts';
import { type ClipCodec, type ClipRequest, type ClipSummary, kindOfCodec } from './types.ts';

/** Encoders for calls and live streams stay below this. The defaults of those for files are 8 to 10 seconds. */
const KEY_INTERVAL_MS_MAX = 5000;
/** Servers that record, such as MediaMTX, request a key frame this often. */
const KEY_REQUEST_SECONDS = 2;

const sha256 = (data: string | Uint8Array): string => createHash('sha256').update(data).digest('hex');

const conversionHint = (file: string, codec: ClipCodec, action = 'convert it'): string =>
  `${action} in the scenario's folder: ${conversionCommand(file, codec)}`;

function hintFor({ code, hint }: Problem, { file, codecs: [codec] }: ClipRequest): string | undefined {
  if (code === 'QUILT_MEDIA_UNSUPPORTED' || code === 'QUILT_FILE_TOO_LARGE') return conversionHint(file, codec);
  if (code === 'QUILT_MEDIA_DAMAGED') return conversionHint(file, codec, 'copy the file again, or convert what is left of it');
  return code === 'QUILT_MEDIA_MISSING' ? `specify a complete file with ${kindOfCodec(codec)}, or use file: ${BUILTIN_CLIP}` : hint;
}

function sourceOf({ file, codecs: [codec], height, framesPerSecond }: ClipRequest): MediaSource {
  const kind = kindOfCodec(codec);
  if (file === BUILTIN_CLIP) return { file: builtinFileName(codec, height), isBuiltin: true, kind };
  return { file, isBuiltin: false, kind, framesPerSecond };
}

/** For `EndpointType.resolve`. `key` is the option's path below `behavior`, at which problems are reported. */
export function resolveClip(request: ClipRequest, { derive }: Pick<DerivedFiles, 'derive'>, key: string): Result<ClipSummary> {
  const { file, codecs } = request;
  const refuse = (...problems: readonly Problem[]): Result<never> =>
    fail(...problems.map((problem) => ({ ...problem, key, hint: hintFor(problem, request) })));
  const source = sourceOf(request);
  const name = `${sha256(JSON.stringify(source)).slice(0, 16)}.clip`;
  const table = derive(name, ({ importClip }) => importClip(source));
  if (!table.ok) return refuse(...table.problems);
  const info = decodeClipInfo(table.value);
  if (codecs.includes(info.codec)) return ok({ ...info, file, name, hash: sha256(table.value) });
  return refuse({
    code: 'QUILT_MEDIA_UNSUPPORTED',
    message: `${file} has ${info.codec} video, but this group sends ${codecs.join(' or ')}`,
  });
}

/** For `EndpointType.warnings`. */
export function clipWarnings({ file, codec, keyIntervalMsMax, frameBytesMax, rateBps }: ClipSummary, key: string): Problem[] {
  if (codec === 'opus') return [];
  const findings: string[] = [];
  if (keyIntervalMsMax > KEY_INTERVAL_MS_MAX) {
    const effect = 'a key-frame request skips up to that much of it, and endpoints have few places to start from';
    findings.push(`up to ${(keyIntervalMsMax / 1000).toFixed(1)} s between key frames: ${effect}`);
  }
  const requestedBps = (8 * frameBytesMax) / KEY_REQUEST_SECONDS;
  if (requestedBps > rateBps) {
    const rates = `${Math.round(requestedBps / 1000)} kbit/s, but the plan and the offer assume its mean of ${Math.round(rateBps / 1000)} kbit/s`;
    findings.push(
      `a frame of ${Math.round(frameBytesMax / 1000)} kB: a key-frame request every ${KEY_REQUEST_SECONDS} s can make it send ${rates}`,
    );
  }
  if (findings.length === 0) return [];
  return [{ code: 'QUILT_ODD_VALUE', message: `${file} has ${findings.join('. It also has ')}`, hint: conversionHint(file, codec), key }];
}
