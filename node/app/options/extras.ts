// Stages the simulator builds and data that --with names: folders, or git revisions of them. A scenario refers to them
// as ./extras/NAME/.... They are collected in one folder for validation and for local nodes. Cloud instances get them
// in the program bundle (bootstrap/bundle/program-bundle.ts), and nodes that join by hand fetch them from their peers.

import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Option } from 'commander';
import { type BundleExtra, parseExtra, stageExtras } from '../../../bootstrap/bundle/program-bundle.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { allResults } from '../../base/results.ts';
import { keptArchivePath, packExtra } from '../../runtime/extras/shared-extras.ts';
import type { ExtraArchive } from '../../runtime/scenario-bundle.ts';
import { repeated } from '../finish.ts';

export interface Extras {
  /** Folder with one entry per name, or null if there are no extras. */
  readonly folder: string | null;
  /** The entries of `folder`, for the program bundle. */
  readonly parts: readonly BundleExtra[];
  /** Present if the folders were packed for nodes that join without them. */
  readonly archives?: readonly ExtraArchive[];
  close(): void;
}

export const withOption = (): Option =>
  new Option('--with <name=folder[#revision]>', 'make a folder of programs or data available to the scenario as ./extras/NAME; repeatable')
    .argParser(repeated)
    .default([], '');

/** Fails with QUILT_BUNDLE_EXTRA, QUILT_BUNDLE_PART or QUILT_BUNDLE_TOOL. */
export async function openExtras(texts: readonly string[]): Promise<Result<Extras>> {
  if (texts.length === 0) return ok({ folder: null, parts: [], close: () => {} });
  const extras = allResults(texts.map(parseExtra));
  if (!extras.ok) return extras;
  const folder = mkdtempSync(join(tmpdir(), 'quilt-extras-'));
  const close = (): void => rmSync(folder, { recursive: true, force: true });
  const problems = await stageExtras(extras.value, folder);
  if (problems.length > 0) {
    close();
    return fail(...problems);
  }
  const parts = extras.value.map(({ name }): BundleExtra => ({ name, folder: join(folder, name), revision: null }));
  return ok({ folder, parts, close });
}

/** Packs the folders for nodes on other machines. Fails with QUILT_BUNDLE_PART. */
export async function withArchives(extras: Extras): Promise<Result<Extras>> {
  const { folder, parts } = extras;
  if (folder === null) return ok(extras);
  const archives: ExtraArchive[] = [];
  const partialPath = join(folder, '.part');
  for (const { name } of parts) {
    try {
      const archive = await packExtra(folder, name, partialPath);
      renameSync(partialPath, keptArchivePath(folder, archive.hash));
      archives.push(archive);
    } catch (error) {
      const hint = `all of its files must be readable, and ${tmpdir()} (TMPDIR) must have room for a copy`;
      return fail({ code: 'QUILT_BUNDLE_PART', message: `cannot pack --with ${name}: ${(error as Error).message}`, hint });
    }
  }
  return ok({ ...extras, archives });
}
