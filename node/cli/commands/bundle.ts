// `quilt-swarm bundle`: packs the build, the Node runtime and any --with folders for machines without quilt-swarm, and
// prints the archive's hash. `launch` packs automatically; this command is for object stores, images and manually
// prepared machines.

import { closeSync, constants, mkdtempSync, openSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { gunzipSync, constants as zlib } from 'node:zlib';
import { Command } from 'commander';
import { type ProgramBundle, packProgram } from '../../../bootstrap/bundle/program-bundle.ts';
import { obtainRuntimes } from '../../../bootstrap/bundle/runtime.ts';
import { err, out, print } from '../../adapters/terminal.ts';
import { builtProgram } from '../../app/built-program.ts';
import { entryPaths } from '../../app/entry-paths.ts';
import { finishWithProblems } from '../../app/finish.ts';
import { type ArchFlag, archOption, platformsOf } from '../../app/options/arch-option.ts';
import { openExtras, withOption } from '../../app/options/extras.ts';
import { outputPathProblems } from '../../app/output-paths.ts';
import { shellJoin } from '../../base/shell-quote.ts';

interface Flags extends ArchFlag {
  readonly out: string;
  readonly with: readonly string[];
  readonly json?: boolean;
}

/** An earlier archive may be replaced even if it is in a --with folder. */
function isEarlierBundle(path: string): boolean {
  try {
    const start = Buffer.alloc(4096);
    const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    readSync(file, start);
    closeSync(file);
    return /^\.\/[\s\S]*dist\//.test(gunzipSync(start, { finishFlush: zlib.Z_SYNC_FLUSH }).toString('latin1'));
  } catch {
    return false;
  }
}

async function bundle(flags: Flags): Promise<void> {
  const runtimes = await obtainRuntimes(platformsOf(flags), err);
  if (!runtimes.ok) return finishWithProblems(runtimes.problems);
  const extras = await openExtras(flags.with);
  if (!extras.ok) return finishWithProblems(extras.problems);
  const tempFolder = mkdtempSync(join(tmpdir(), 'quilt-build-'));
  try {
    const folders = isEarlierBundle(flags.out) ? [] : extras.value.parts.map(({ folder }) => folder);
    const pathProblems = outputPathProblems(
      [{ label: `--out ${flags.out}`, path: flags.out }],
      [...runtimes.value.map(({ path }) => path), entryPaths().node, ...folders],
    );
    if (pathProblems.length > 0) return finishWithProblems(pathProblems);
    const built = await builtProgram(tempFolder);
    const packed = built.ok
      ? await packProgram({ distFolder: built.value, runtimes: runtimes.value, extras: extras.value.parts, outPath: flags.out })
      : built;
    if (!packed.ok) return finishWithProblems(packed.problems);
    printBundle(packed.value, flags);
    if (flags.json !== true) printUsage(flags);
  } finally {
    extras.value.close();
    rmSync(tempFolder, { recursive: true, force: true });
  }
}

function printBundle({ path, sha256, sizeBytes }: ProgramBundle, flags: Flags): void {
  if (flags.json) out(JSON.stringify({ path, sha256, sizeBytes }));
  else print(`${path}  ${(sizeBytes / 1e6).toFixed(1)} MB  for ${platformsOf(flags).join(', ')}  sha256 ${sha256}`);
}

function printUsage(flags: Flags): void {
  err('copy it to the other machine, which needs neither Node nor root, and run there:');
  err(`  mkdir -p quilt && ${shellJoin('tar', '-xzf', `./${basename(flags.out)}`, '-C', 'quilt')}`);
  err(`  quilt/quilt-swarm join TICKET${flags.with.length > 0 ? ' --extras quilt/extras' : ''}`);
}

export function command(): Command {
  return new Command('bundle')
    .description('create a self-contained archive of quilt-swarm, Node.js and any --with folders')
    .option('--out <file>', 'path of the archive', 'quilt-swarm.tar.gz')
    .addOption(archOption('the archive'))
    .addOption(withOption())
    .option('--json', 'print the path, hash and size as JSON')
    .action(bundle);
}
