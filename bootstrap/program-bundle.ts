// The program as a rented machine needs it, in one archive: the built node (dist/, with the console's page), the
// runtime that it runs on, and simulator builds that the operator names, each a folder or a git revision of one. Equal
// content gives equal bytes, whoever packs it: sorted, without times and owners, so that the hash says what runs and
// machines of a run can be told apart from strangers by it. The runtime is chosen by bundle-runtime.ts. How the
// archive gets to a machine is bundle-server.ts or the artifact store, how it is checked and unpacked there is
// cloud-init.ts.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  constants,
  copyFileSync,
  cpSync,
  createWriteStream,
  existsSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { createGzip } from 'node:zlib';
import { childEnvironment } from '../node/adapters/environment.ts';
import { fail, ok, type Problem, type Result } from '../node/base/errors.ts';
import { packFolder, unpackInto } from './tar-archive.ts';

/** A simulator build or data that scenarios use under `extras/NAME`. */
export interface BundleExtra {
  readonly name: string;
  readonly folder: string;
  /** Packs the folder's content at this git revision instead of as it lies there. */
  readonly revision: string | null;
}

export interface PackProgramInit {
  /** What `npm run build` wrote. */
  readonly distFolder: string;
  /** The runtime's executable, for machines of the same kind as this one. */
  readonly runtimePath: string;
  readonly extras: readonly BundleExtra[];
  readonly outPath: string;
}

export interface ProgramBundle {
  readonly path: string;
  /** Of the archive's bytes, hex. */
  readonly sha256: string;
  readonly sizeBytes: number;
}

/** NAME=FOLDER or NAME=FOLDER#REVISION. Problem: QUILT_BUNDLE_EXTRA. */
export function parseExtra(text: string): Result<BundleExtra> {
  const [, name, folder, revision] = /^([a-z0-9][a-z0-9-]{0,39})=([^#]+?)(?:#([^#\s]+))?$/.exec(text) ?? [];
  if (name === undefined || folder === undefined || revision?.startsWith('-')) {
    const hint = 'NAME=FOLDER packs a folder as it is, NAME=FOLDER#REVISION what git has there at a revision';
    return fail({ code: 'QUILT_BUNDLE_EXTRA', message: `--with ${text} cannot be read`, hint });
  }
  return ok({ name, folder, revision: revision ?? null });
}

/** For people: nobody needs to know where in the archive the program and its runtime are. A link to it works too. */
const LAUNCHER = `#!/bin/sh
here=$(dirname "$(readlink -f "$0")")
exec "$here/runtime/node" "$here/dist/quilt-swarm.mjs" "$@"
`;

/** Problems: QUILT_BUNDLE_PART (something named is not there), _TOOL (git failed), _OUT (it cannot be written). */
export async function packProgram({ distFolder, runtimePath, extras, outPath }: PackProgramInit): Promise<Result<ProgramBundle>> {
  const missing = missingParts(distFolder, runtimePath, extras);
  if (missing.length > 0) return fail(...missing);
  const staging = mkdtempSync(join(tmpdir(), 'quilt-bundle-'));
  try {
    cpSync(distFolder, join(staging, 'dist'), { recursive: true });
    addMediaAddons(distFolder, join(staging, 'dist'));
    writeFileSync(join(staging, 'quilt-swarm'), LAUNCHER, { mode: 0o755 });
    mkdirSync(join(staging, 'runtime'));
    copyFileSync(runtimePath, join(staging, 'runtime', 'node'), constants.COPYFILE_FICLONE);
    for (const extra of extras) {
      const problem = await stageExtra(extra, join(staging, 'extras', extra.name));
      if (problem !== null) return fail(problem);
    }
    return await archive(staging, outPath);
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

/** Puts each under its name into `folder`: links to folders as they lie, and what git has where a revision is named. */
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
  if (!statSync(from).isDirectory()) return noFolder(from);
  symlinkSync(resolve(from), to);
  return null;
}

const noFolder = (path: string): Problem => ({ code: 'QUILT_BUNDLE_PART', message: `${path} is no folder`, hint: 'put the file into one' });

function missingParts(distFolder: string, runtimePath: string, extras: readonly BundleExtra[]): Problem[] {
  const parts = [
    { path: join(distFolder, 'quilt-swarm.mjs'), hint: 'npm run build makes it' },
    { path: runtimePath, hint: 'name the Node executable that the machines shall use' },
  ];
  return [...parts.filter(({ path }) => !existsSync(path)).map(({ path, hint }) => absentPart(path, hint)), ...missingExtras(extras)];
}

const absentPart = (path: string, hint: string): Problem => ({ code: 'QUILT_BUNDLE_PART', message: `${path} is not there`, hint });

function missingExtras(extras: readonly BundleExtra[]): Problem[] {
  const twice = extras.filter(({ name }, index) => extras.findIndex((other) => other.name === name) !== index);
  return [
    ...extras.filter(({ folder }) => !existsSync(folder)).map(({ folder }) => absentPart(folder, 'correct the folder after --with NAME=')),
    ...twice.map(({ name }): Problem => ({ code: 'QUILT_BUNDLE_PART', message: `two extras are named ${name}`, hint: 'rename one' })),
  ];
}

/**
 * The addons for this kind of machine: without them media costs twice as much, and WebRTC fails. `npm run build` puts
 * them into dist/; npm installs them beside a package, where a copy of dist/ would miss them.
 */
function addMediaAddons(distFolder: string, staged: string): void {
  const machine = `${process.platform}-${process.arch}`;
  for (const name of [`@koromix/koffi-${machine}`, `@node-datachannel/${machine}-gnu`]) {
    const to = join(staged, 'node_modules', name);
    const places = createRequire(resolve(distFolder, 'quilt-swarm.mjs')).resolve.paths(name) ?? [];
    const from = places.map((place) => join(place, name)).find((path) => existsSync(path));
    if (from !== undefined && !existsSync(to)) cpSync(from, to, { recursive: true, dereference: true });
  }
}

const REASON_LENGTH_MAX = 500;

async function stageExtra({ folder, revision }: BundleExtra, to: string): Promise<Problem | null> {
  mkdirSync(to, { recursive: true });
  if (revision === null) {
    if (!statSync(folder).isDirectory()) return noFolder(folder);
    // The folder itself may be a link (stageExtras); links in it stay what they are.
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

async function archive(staging: string, outPath: string): Promise<Result<ProgramBundle>> {
  mkdirSync(dirname(resolve(outPath)), { recursive: true });
  const part = `${outPath}.part`;
  const hash = createHash('sha256');
  let sizeBytes = 0;
  const counted = new Transform({
    transform(bytes: Buffer, _encoding, done) {
      hash.update(bytes);
      sizeBytes += bytes.length;
      done(null, bytes);
    },
  });
  // No time in the header: the same bytes everywhere. Level 6 would take three times as long for a tenth of the bytes,
  // while somebody waits for the launch.
  try {
    await pipeline(await packFolder(staging), createGzip({ level: 1 }), counted, createWriteStream(part, { mode: 0o644 }));
  } catch (error) {
    rmSync(part, { force: true });
    return fail({
      code: 'QUILT_BUNDLE_OUT',
      message: `cannot write ${outPath}: ${(error as Error).message}`,
      hint: 'choose another place',
    });
  }
  renameSync(part, outPath);
  return ok({ path: outPath, sha256: hash.digest('hex'), sizeBytes });
}

/** As machines ask for it. */
export const bundleName = ({ path, sha256 }: ProgramBundle): string => `${sha256}-${basename(path)}`;
