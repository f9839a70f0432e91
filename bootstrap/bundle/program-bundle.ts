// Packs the program bundle for cloud instances: the build (dist/, including the console), a Node runtime for each platform
// (runtime.ts), and simulator builds that the operator names, each a folder or a git revision of one.
//
// The archive is reproducible (sorted, without times or owners), so its hash identifies the code that a run's instances
// execute. server.ts or the artifact store delivers it, and bootstrap/cloud-init.ts verifies and extracts it.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  createWriteStream,
  existsSync,
  mkdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { childEnvironment } from '../../node/adapters/environment.ts';
import { DISK_FULL, fail, isDiskFull, ok, type Problem, type Result } from '../../node/base/errors.ts';
import { packFolder, unpackInto } from '../../node/runtime/extras/tar-archive.ts';
import { EXTRA_CAS_FILE } from '../cloud-init.ts';
import { cacheFolder } from './cache-folder.ts';
import { compress } from './compression.ts';
import { type ProgramInit, programSections } from './program-files.ts';

/** A simulator build or data that scenarios use under `extras/NAME`. */
export interface BundleExtra {
  readonly name: string;
  readonly folder: string;
  /** Git revision to pack, or null for the folder's current content. */
  readonly revision: string | null;
}

export interface PackProgramInit extends ProgramInit {
  readonly extras: readonly BundleExtra[];
  /** PEM text of the certificate authorities that instances trust in addition to their own. */
  readonly extraCas?: string;
  readonly outPath: string;
}

export interface ProgramBundle {
  readonly path: string;
  /** Hex-encoded hash of the archive. */
  readonly sha256: string;
  readonly sizeBytes: number;
}

/** Parses NAME=FOLDER or NAME=FOLDER#REVISION. Fails with QUILT_BUNDLE_EXTRA. */
export function parseExtra(text: string): Result<BundleExtra> {
  const [, name, folder, revision] = /^([a-z0-9][a-z0-9-]{0,39})=([^#]+?)(?:#([^#\s]+))?$/.exec(text) ?? [];
  if (name === undefined || folder === undefined || revision?.startsWith('-')) {
    const hint =
      'use NAME=FOLDER to pack a folder as it is, or NAME=FOLDER#REVISION to pack a git revision of it; NAME has at most 40 lowercase letters, digits and dashes';
    return fail({ code: 'QUILT_BUNDLE_EXTRA', message: `invalid --with ${text}`, hint });
  }
  return ok({ name, folder, revision: revision ?? null });
}

/** A wrapper script that hides the layout of the archive from users. It also works through a symbolic link. */
const WRAPPER_SCRIPT = `#!/bin/sh
here=$(dirname "$(readlink -f "$0")")
exec "$here/runtime/node" "$here/dist/quilt-swarm.mjs" "$@"
`;

/** Fails with QUILT_BUNDLE_PART (a file is missing), QUILT_BUNDLE_TOOL (git failed) or QUILT_BUNDLE_OUT (the archive cannot be written). */
export async function packProgram(init: PackProgramInit): Promise<Result<ProgramBundle>> {
  const missing = missingParts(init);
  if (missing.length > 0) return fail(...missing);
  await using staging = await mkdtempDisposable(join(tmpdir(), 'quilt-bundle-'));
  writeFileSync(join(staging.path, 'quilt-swarm'), WRAPPER_SCRIPT, { mode: 0o755 });
  if (init.extraCas) {
    mkdirSync(join(staging.path, dirname(EXTRA_CAS_FILE)));
    writeFileSync(join(staging.path, EXTRA_CAS_FILE), init.extraCas);
  }
  for (const extra of init.extras) {
    const problem = await stageExtra(extra, join(staging.path, 'extras', extra.name));
    if (problem !== null) return fail(problem);
  }
  return await writeArchive(archiveOf(init, staging.path), init.outPath);
}

/** Stages each extra under its name in `folder`: as a link to its folder, or as an export of its git revision. */
export async function stageExtras(extras: readonly BundleExtra[], folder: string): Promise<readonly Problem[]> {
  const missing = missingExtras(extras);
  if (missing.length > 0) return missing;
  for (const extra of extras) {
    const to = join(folder, extra.name);
    const problem = extra.revision === null ? linkFolder(extra.folder, to) : await stageExtra(extra, to);
    if (problem !== null) return [problem];
  }
  return [];
}

function linkFolder(from: string, to: string): Problem | null {
  if (!statSync(from).isDirectory()) return notFolderProblem(from);
  symlinkSync(resolve(from), to);
  return null;
}

const notFolderProblem = (path: string): Problem => ({
  code: 'QUILT_BUNDLE_PART',
  message: `${path} is not a folder`,
  hint: 'put the file into a folder',
});

function missingParts({ distFolder, runtimes, extras }: PackProgramInit): Problem[] {
  const parts = [
    { path: join(distFolder, 'quilt-swarm.mjs'), hint: 'create it with npm run build' },
    ...runtimes.map(({ path }) => ({ path, hint: 'delete its package from the cache, or reinstall quilt-swarm' })),
  ];
  return [
    ...parts.filter(({ path }) => !existsSync(path)).map(({ path, hint }) => missingPathProblem(path, hint)),
    ...missingExtras(extras),
  ];
}

const missingPathProblem = (path: string, hint: string): Problem => ({
  code: 'QUILT_BUNDLE_PART',
  message: `${path} does not exist`,
  hint,
});

function missingExtras(extras: readonly BundleExtra[]): Problem[] {
  const duplicates = extras.filter(({ name }, index) => extras.findIndex((other) => other.name === name) !== index);
  return [
    ...extras
      .filter(({ folder }) => !existsSync(folder))
      .map(({ folder }) => missingPathProblem(folder, 'correct the folder after --with NAME=')),
    ...duplicates.map(({ name }): Problem => ({ code: 'QUILT_BUNDLE_PART', message: `two extras are named ${name}`, hint: 'rename one' })),
  ];
}

const REASON_LENGTH_MAX = 500;

async function stageExtra({ folder, revision }: BundleExtra, to: string): Promise<Problem | null> {
  mkdirSync(to, { recursive: true });
  if (revision === null) {
    if (!statSync(folder).isDirectory()) return notFolderProblem(folder);
    // The folder itself may be a link (stageExtras). Links inside it are preserved.
    cpSync(realpathSync(folder), to, { recursive: true, verbatimSymlinks: true });
    return null;
  }
  const archivePath = resolve(`${to}.tar`);
  const args = ['-C', folder, 'archive', '--format=tar', `--output=${archivePath}`, revision];
  try {
    await promisify(execFile)('git', args, { env: childEnvironment({ LC_ALL: 'C' }) });
    await unpackInto(archivePath, to);
    return null;
  } catch (error) {
    const { stderr, message } = error as Error & { stderr?: string };
    const reason = (stderr?.trim() || message).slice(0, REASON_LENGTH_MAX);
    return { code: 'QUILT_BUNDLE_TOOL', message: `git cannot export revision ${revision} of ${folder}: ${reason}` };
  } finally {
    rmSync(archivePath, { force: true });
  }
}

/** The staged files end the archive. They are not cached, because the user's folders may be large or confidential. */
async function* archiveOf(program: ProgramInit, staging: string): AsyncGenerator<Buffer> {
  const cache = cacheFolder('compressed');
  for (const section of programSections(program)) yield* compress(section, cache);
  yield* compress(await packFolder(staging), null);
}

async function writeArchive(archive: AsyncIterable<Buffer>, outPath: string): Promise<Result<ProgramBundle>> {
  mkdirSync(dirname(resolve(outPath)), { recursive: true });
  const partialPath = `${outPath}.part`;
  const hash = createHash('sha256');
  let sizeBytes = 0;
  const hashingStream = new Transform({
    transform(bytes: Buffer, _encoding, done) {
      hash.update(bytes);
      sizeBytes += bytes.length;
      done(null, bytes);
    },
  });
  try {
    await pipeline(archive, hashingStream, createWriteStream(partialPath, { mode: 0o644 }));
  } catch (error) {
    rmSync(partialPath, { force: true });
    return fail({
      code: isDiskFull(error) ? DISK_FULL : 'QUILT_BUNDLE_OUT',
      message: `cannot write ${outPath}: ${(error as Error).message}`,
      hint: 'choose another output path',
    });
  }
  renameSync(partialPath, outPath);
  return ok({ path: outPath, sha256: hash.digest('hex'), sizeBytes });
}

/** Returns the file name under which instances request the bundle. It ignores the path, which differs between its servers. */
export const bundleName = ({ sha256 }: ProgramBundle): string => `${sha256}-program.tar.gz`;
