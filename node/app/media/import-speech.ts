// Produces raw G.711 or G.722 frames on the operator's machine, from the built-in speech or from a file that cannot be sent
// as it is.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { openFileRanges } from '../../adapters/whole-file.ts';
import type { SpeechCodec } from '../../api/user-code.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { builtinFileName } from '../../protocols/media/clip/builtin.ts';
import { BUILTIN_CLIP } from '../../protocols/media/clip/options.ts';
import { encodeG711 } from '../../protocols/media/codec/g711.ts';
import { G722LowBand } from '../../protocols/media/codec/g722.ts';
import { needsConversion } from '../../protocols/media/sources-files.ts';
import { BUNDLE_BYTES_MAX } from '../../runtime/scenario-bundle.ts';
import { entryPaths } from '../entry-paths.ts';
import type { FileConverter } from './convert-file.ts';
import { runDemuxer } from './import-clip.ts';

/** Enough to recognize the format. */
const HEAD_BYTES = 16_384;

let builtinSamples: Result<Int16Array> | undefined;

function builtinSpeech(codec: SpeechCodec): Result<Uint8Array> {
  const localPath = join(entryPaths().clips, builtinFileName('opus'));
  if (!builtinSamples?.ok) builtinSamples = runDemuxer<Int16Array>(readFileSync(localPath), 'samples');
  if (!builtinSamples.ok) return builtinSamples;
  if (codec !== 'G722') return ok(encodeG711(codec, builtinSamples.value));
  const encoder = new G722LowBand();
  return ok(Uint8Array.from(builtinSamples.value, (sample) => encoder.encode(sample)));
}

/** Implements `DeriveContext.importSpeech`. */
export function importSpeech(file: string, codec: SpeechCodec, localPath: string, convert: FileConverter): Result<Uint8Array> {
  const source = openFileRanges(localPath, file, Number.POSITIVE_INFINITY);
  if (!source.ok) return file === BUILTIN_CLIP ? builtinSpeech(codec) : source;
  const isTooLarge = source.value.length > BUNDLE_BYTES_MAX && !/^(\.\/)?extras\//.test(file);
  return isTooLarge || needsConversion(file, source.value.subarray(0, HEAD_BYTES), codec) ? convert({ file, localPath, codec }) : fail();
}
