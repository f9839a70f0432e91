// Converts a media file with ffmpeg on the operator's machine. A video can take a minute, and every command reads its
// scenario again, so the results are cached on disk.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempDisposableSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { err } from '../../adapters/terminal.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { SURVIVES_HANGUP } from '../../base/programs/hangup.ts';
import { killedWithParent } from '../../base/programs/setpriv.ts';
import { orNull } from '../../base/results.ts';
import { CONVERSION_FAILED, type ConversionCodec, conversionOf } from '../../protocols/media/clip/conversion.ts';
import { stateFolder } from '../state-folder.ts';

/** A minute of 4K video in H.265 takes a few minutes on two cores. */
const CONVERSION_MS_MAX = 600_000;
/** About thirty videos. */
const CACHE_BYTES_MAX = 256 * 1024 * 1024;

export interface ConversionRequest {
  /** The file as the scenario names it. */
  readonly file: string;
  readonly localPath: string;
  readonly codec: ConversionCodec;
  /** Replaces the usual arguments of ffmpeg. */
  readonly conversion?: ReturnType<typeof conversionOf>;
}

/** Returns the bytes of the converted file. Fails without a problem if this machine cannot convert files. */
export type FileConverter = (request: ConversionRequest) => Result<Uint8Array>;

export const convertWithFfmpeg: FileConverter = ({ file, localPath, codec, conversion }) => {
  const { args, extension } = conversion ?? conversionOf(resolve(localPath), codec);
  // Unlike the modification time, the change time cannot be preserved by a copy.
  const { size, ctimeMs } = statSync(localPath);
  const name = `${createHash('sha256').update(JSON.stringify({ args, size, ctimeMs })).digest('hex')}.${extension}`;
  const cached = withCache((folder) => readFileSync(join(folder, name)));
  if (cached !== null) return ok(cached);
  if (spawnSync('ffmpeg', ['-version'], { stdio: 'ignore' }).status !== 0) return fail();
  err(`converting ${file} to ${codec} with ffmpeg`);
  const converted = runFfmpeg(args, name);
  if (typeof converted === 'string') {
    const message = `ffmpeg could not convert ${file} to ${codec}: ${converted}`;
    return fail({ code: CONVERSION_FAILED, message, hint: 'check that the file plays and has such a track' });
  }
  withCache((folder) => store(folder, name, converted));
  return ok(converted);
};

/** Returns the output, or the reason why there is none. */
function runFfmpeg(conversionArgs: readonly string[], outputName: string): Uint8Array | string {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quilt-convert-'));
  const output = join(folder.path, outputName);
  // Without the whitelist, a playlist could make ffmpeg contact other hosts.
  const ffmpeg = ['ffmpeg', '-nostdin', '-v', 'error', '-protocol_whitelist', 'file', ...conversionArgs, output];
  const [command = '', ...args] = killedWithParent(ffmpeg);
  const { status, signal, error, stderr } = spawnSync(command, args, {
    ...SURVIVES_HANGUP,
    timeout: CONVERSION_MS_MAX,
    killSignal: 'SIGKILL',
  });
  if (status !== 0) return error?.message ?? (reasonIn(String(stderr)) || `it ended with ${signal ?? status}`);
  const bytes = readFileSync(output);
  return bytes.length === 0 ? 'the result is empty' : bytes;
}

/** The first error names the cause, and the later ones only its consequences. */
const reasonIn = (log: string): string => (log.trim().split('\n')[0] ?? '').replace(/^\[.*? @ \w+\] /, '');

/** A cache that is absent, read-only or full only costs time. */
function withCache<T>(use: (folder: string) => T): T | null {
  const state = stateFolder();
  return state === null ? null : orNull(() => use(join(state, 'converted-media')));
}

/** Adds a file, and deletes the oldest ones that exceed the limit. */
function store(folder: string, name: string, bytes: Uint8Array): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const partPath = join(folder, `${name}.${process.pid}`);
  writeFileSync(partPath, bytes);
  renameSync(partPath, join(folder, name));
  const entries = readdirSync(folder).map((each) => ({ path: join(folder, each), stats: statSync(join(folder, each)) }));
  let totalBytes = 0;
  for (const { path, stats } of entries.sort((a, b) => b.stats.mtimeMs - a.stats.mtimeMs)) {
    totalBytes += stats.size;
    if (totalBytes > CACHE_BYTES_MAX) rmSync(path);
  }
}
