// Stages the simulator builds and data that --with names: folders, or git revisions of them. A scenario refers to them
// as ./extras/NAME/.... They are collected in one folder for validation and for local nodes. Cloud instances get them
// in the program bundle (bootstrap/bundle/program-bundle.ts), which has no size limit, so the scenario's bundle omits them.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Option } from 'commander';
import { type BundleExtra, parseExtra, stageExtras } from '../../../bootstrap/bundle/program-bundle.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';

export interface Extras {
  /** Folder with one entry per name, or null if there are no extras. */
  readonly folder: string | null;
  /** The entries of `folder`, for the program bundle. */
  readonly parts: readonly BundleExtra[];
  close(): void;
}

export const withOption = (): Option =>
  new Option('--with <name=folder[#revision]>', 'make a folder of programs or data available to the scenario as ./extras/NAME; repeatable')
    .argParser((text: string, all: readonly string[]) => [...all, text])
    .default([], '');

/** Fails with QUILT_BUNDLE_EXTRA, QUILT_BUNDLE_PART or QUILT_BUNDLE_TOOL. */
export async function openExtras(texts: readonly string[]): Promise<Result<Extras>> {
  if (texts.length === 0) return ok({ folder: null, parts: [], close: () => {} });
  const parsed = texts.map(parseExtra);
  const problems: Problem[] = parsed.flatMap((each) => (each.ok ? [] : each.problems));
  const extras = parsed.flatMap((each) => (each.ok ? [each.value] : []));
  const folder = mkdtempSync(join(tmpdir(), 'quilt-extras-'));
  const close = (): void => rmSync(folder, { recursive: true, force: true });
  if (problems.length === 0) problems.push(...(await stageExtras(extras, folder)));
  if (problems.length > 0) {
    close();
    return fail(...problems);
  }
  const parts = extras.map(({ name }): BundleExtra => ({ name, folder: join(folder, name), revision: null }));
  return ok({ folder, parts, close });
}
