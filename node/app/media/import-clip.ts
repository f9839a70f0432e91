// Reads a track of a media file into a frame table, on the operator's machine. The container library is asynchronous and
// the scenario parser is not, so the library runs in a child process (demuxer-main.ts). That also bounds the time and
// memory that a damaged file can cost.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { deserialize } from 'node:v8';
import { readWholeFile } from '../../adapters/whole-file.ts';
import type { MediaSource } from '../../api/user-code.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { SURVIVES_HANGUP } from '../../base/programs/hangup.ts';
import { killedWithParent } from '../../base/programs/setpriv.ts';
import { encodeClip } from '../../protocols/media/clip/frame-table.ts';
import { MARKED_CLIP } from '../../protocols/media/clip/options.ts';
import { readClip } from '../../protocols/media/clip/read/read-clip.ts';
import { CLIP_BYTES_MAX, damaged } from '../../protocols/media/clip/read/track.ts';
import { entryPaths } from '../entry-paths.ts';
import { markedConversionOf } from './builtin-encoding.ts';
import type { FileConverter } from './convert-file.ts';

/** A file at the size limit takes about a second. */
const DEMUXER_MS_MAX = 30_000;
const DEMUXER_HEAP_MB = 512;

/** demuxer-main.ts describes the output for each `kind`. */
export function runDemuxer<Output>(bytes: Uint8Array, kind: MediaSource['kind'] | 'samples'): Result<Output> {
  const [command = '', ...args] = killedWithParent([
    process.execPath,
    `--max-old-space-size=${DEMUXER_HEAP_MB}`,
    entryPaths().demuxer,
    kind,
  ]);
  const child = spawnSync(command, args, {
    ...SURVIVES_HANGUP,
    input: bytes,
    timeout: DEMUXER_MS_MAX,
    killSignal: 'SIGKILL',
    maxBuffer: 2 * CLIP_BYTES_MAX,
  });
  if (child.status === 0) return deserialize(child.stdout);
  return damaged(`could not be read: ${child.error?.message ?? `its reader ended with ${child.signal ?? `exit code ${child.status}`}`}`);
}

const CACHE_SIZE_MAX = 8;

/** Frame tables by content. The console plans a scenario after every edit, and a capacity search reads it several times. */
const cache = new Map<string, Uint8Array>();

function bytesOf({ file, convertTo: codec, markedHeight }: MediaSource, localPath: string, convert: FileConverter): Result<Uint8Array> {
  if (codec === undefined) return readWholeFile(localPath, file, CLIP_BYTES_MAX);
  if (markedHeight === undefined || codec === 'opus') return convert({ file, localPath, codec });
  return convert({ file: MARKED_CLIP, localPath, codec, conversion: markedConversionOf(localPath, codec, markedHeight) });
}

/** `localPath` is where a file of the scenario is on this machine. */
export function importClip(source: MediaSource, localPath: string, convert: FileConverter): Result<Uint8Array> {
  const { file, isBuiltin, convertTo, markedHeight, ...request } = source;
  const bytes = bytesOf(source, isBuiltin ? join(entryPaths().clips, file) : localPath, convert);
  if (!bytes.ok) return bytes;
  const key = createHash('sha256').update(JSON.stringify(request)).update(bytes.value).digest('hex');
  const cached = cache.get(key);
  if (cached !== undefined) return ok(cached);
  const clip = readClip(bytes.value, request, runDemuxer);
  if (!clip.ok) return fail(...clip.problems.map((problem) => ({ ...problem, message: `${file} ${problem.message}` })));
  const table = encodeClip(clip.value);
  if (cache.size >= CACHE_SIZE_MAX) cache.clear();
  cache.set(key, table);
  return ok(table);
}
