// Resolves the `file` option of an endpoint type. The operator's machine turns the media file into a frame table in the
// run's bundle, and every other machine reads the summary from that table.

import { createHash } from 'node:crypto';
import type { DerivedFiles, MediaSource } from '../../../api/user-code.ts';
import { fail, ok, type Problem, type Result } from '../../../base/errors.ts';
import { BASELINE_PROFILE_IDC, parseProfileLevelId } from '../codec/video/h264-levels.ts';
import { builtinFileName, MARKED_CODECS, markedSourceOf, QUIET_SPEECH_FILE } from './builtin.ts';
import { conversionCommand, conversionNote, missingFfmpegHint } from './conversion.ts';
import { decodeClipInfo } from './frame-table.ts';
import { BUILTIN_CLIP, MARKED_CLIP } from './options.ts';
import { type ClipCodec, type ClipInfo, type ClipRequest, type ClipSummary, kindOfCodec } from './types.ts';

/** Encoders for calls and live streams stay below this. The defaults of those for files are 8 to 10 seconds. */
const KEY_INTERVAL_MS_MAX = 5000;
/** Servers that record, such as MediaMTX, request a key frame this often. */
const KEY_REQUEST_SECONDS = 2;

export const sha256 = (data: string | Uint8Array): string => createHash('sha256').update(data).digest('hex');

export const derivedNameOf = (inputs: object): string => `${sha256(JSON.stringify(inputs)).slice(0, 16)}.clip`;

/** A damaged file is not converted automatically, because the user may prefer to copy it again. */
const isConvertible = (code: Problem['code']): boolean => code === 'QUILT_MEDIA_UNSUPPORTED' || code === 'QUILT_FILE_TOO_LARGE';

const conversionHint = (file: string, codec: ClipCodec, action = 'convert it'): string =>
  `${action} in the scenario's folder: ${conversionCommand(file, codec)}`;

function hintFor({ code, hint }: Problem, { file, codecs: [codec] }: ClipRequest): string | undefined {
  if (isConvertible(code)) return missingFfmpegHint(file, codec);
  if (code === 'QUILT_MEDIA_DAMAGED') return conversionHint(file, codec, 'copy the file again, or convert what is left of it');
  return code === 'QUILT_MEDIA_MISSING' ? `specify a complete file with ${kindOfCodec(codec)}, or use file: ${BUILTIN_CLIP}` : hint;
}

function sourceOf({ file, codecs: [codec], height, framesPerSecond, isQuiet }: ClipRequest): MediaSource {
  const kind = kindOfCodec(codec);
  if (file === BUILTIN_CLIP) return { file: isQuiet ? QUIET_SPEECH_FILE : builtinFileName(codec, height), isBuiltin: true, kind };
  if (file === MARKED_CLIP) return markedSourceOf(codec, height);
  return { file, isBuiltin: false, kind, framesPerSecond };
}

function mismatchesOf({ codec, profileLevelId }: ClipInfo, { file, codecs, isBaselineOnly }: ClipRequest): Problem[] {
  const code = 'QUILT_MEDIA_UNSUPPORTED';
  if (!codecs.includes(codec)) return [{ code, message: `${file} has ${codec} video, but this group sends ${codecs.join(' or ')}` }];
  const isBaseline = profileLevelId === undefined || parseProfileLevelId(profileLevelId).profile === BASELINE_PROFILE_IDC;
  return isBaselineOnly && !isBaseline ? [{ code, message: `${file} is not in the Baseline profile, which h323 signals` }] : [];
}

/** For `EndpointType.resolve`. `key` is the option's path below `behavior`, at which problems are reported. */
export function resolveClip(request: ClipRequest, { derive }: Pick<DerivedFiles, 'derive'>, key: string): Result<ClipSummary> {
  const { file, codecs } = request;
  if (file === MARKED_CLIP && !MARKED_CODECS.some((codec) => codec === codecs[0])) {
    const hint = `use video in ${MARKED_CODECS.join(' or ')}, or file: ${BUILTIN_CLIP}`;
    return fail({ code: 'QUILT_MEDIA_UNSUPPORTED', message: `${file} is not available in ${codecs[0]}`, key, hint });
  }
  const summaryOf = (source: MediaSource, isWanted = true): Result<ClipSummary> => {
    const name = derivedNameOf(source);
    const table = derive(name, ({ importClip }) => (isWanted ? importClip(source) : fail()));
    return table.ok ? ok({ ...decodeClipInfo(table.value), file, name, hash: sha256(table.value) }) : table;
  };
  const original = summaryOf(sourceOf(request));
  if (file === MARKED_CLIP && !original.ok) {
    const message = original.problems[0]?.message ?? `${file} is encoded with ffmpeg, which this machine lacks`;
    const hint = `install ffmpeg with libx264 and libvpx, or use file: ${BUILTIN_CLIP} if the bridge only forwards video`;
    return fail({ code: 'QUILT_MEDIA_UNSUPPORTED', message, key, hint });
  }
  const refusals = original.ok ? mismatchesOf(original.value, request) : original.problems;
  if (refusals.length === 0) return original;
  // A node does not know why the original was refused, so it always looks for a conversion.
  const canConvert = refusals.every(({ code }) => isConvertible(code));
  const converted = summaryOf({ ...sourceOf(request), convertTo: codecs[0] }, canConvert);
  if (converted.ok) return ok({ ...converted.value, isConverted: true });
  const problems = canConvert && converted.problems.length > 0 ? converted.problems : refusals;
  return fail(...problems.map((problem) => ({ ...problem, key, hint: hintFor(problem, request) })));
}

/** For `EndpointType.warnings`. */
export function clipWarnings(clip: ClipSummary, key: string): Problem[] {
  const { file, codec, width, height, keyIntervalMsMax, frameBytesMax, rateBps } = clip;
  const size = codec === 'opus' ? '' : `${width}x${height}, `;
  if (clip.isConverted) return [conversionNote(file, [`${codec} (${size}${Math.round(rateBps / 1000)} kbit/s)`], key)];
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
