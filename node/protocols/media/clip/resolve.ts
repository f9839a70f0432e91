// Resolves the `file` option of an endpoint type. The operator's machine turns the media file into a frame table in the
// run's bundle, and every other machine reads the summary from that table.

import { createHash } from 'node:crypto';
import type { DerivedFiles } from '../../../api/user-code.ts';
import { fail, ok, type Problem, type Result } from '../../../base/errors.ts';
import { decodeClipInfo } from './frame-table.ts';
import { BUILTIN_CLIP } from './options.ts';
import { type ClipRequest, type ClipSummary, kindOfCodec } from './types.ts';

const KEY_INTERVAL_MS_MAX = 5000;

const sha256 = (data: string | Uint8Array): string => createHash('sha256').update(data).digest('hex');

/** For `EndpointType.resolve`. `key` is the option's path below `behavior`, at which problems are reported. */
export function resolveClip(request: ClipRequest, { derive }: Pick<DerivedFiles, 'derive'>, key: string): Result<ClipSummary> {
  const { file, codecs, height, framesPerSecond } = request;
  const identity = file === BUILTIN_CLIP ? [codecs[0], height] : [kindOfCodec(codecs[0]), framesPerSecond];
  const name = `${sha256(JSON.stringify([file, ...identity])).slice(0, 16)}.clip`;
  const table = derive(name, () => fail({ code: 'QUILT_MEDIA_FILE', message: `${file} has an unknown format` }));
  if (!table.ok) return fail(...table.problems.map((problem) => ({ ...problem, key })));
  return ok({ ...decodeClipInfo(table.value), file, name, hash: sha256(table.value) });
}

/** For `EndpointType.warnings`. */
export function clipWarnings({ file, keyIntervalMsMax }: ClipSummary, key: string): Problem[] {
  if (keyIntervalMsMax <= KEY_INTERVAL_MS_MAX) return [];
  const message = `${file} has up to ${(keyIntervalMsMax / 1000).toFixed(1)} s between key frames`;
  return [{ code: 'QUILT_ODD_VALUE', message, key }];
}
