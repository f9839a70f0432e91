// The check that every command makes before it writes a file that the user named: no output may replace a file that the
// command reads, or another output. Files are compared by device and inode, which covers links and every spelling of a path.

import { lstatSync, readdirSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, sep } from 'node:path';
import { environmentVariable } from '../adapters/environment.ts';
import { notedInputs } from '../adapters/whole-file.ts';
import type { Problem } from '../base/errors.ts';
import { orNull } from '../base/results.ts';
import { RUN_FILES } from '../runtime/run-folder.ts';

export interface OutputPath {
  /** How the user named the output, such as `--out csv=people.csv`. */
  readonly label: string;
  readonly path: string;
}

/** The variables that name the key and inventory files which `launch` reads. */
const FILE_VARIABLES = [
  'QUILT_SSH_HOSTS',
  'GOOGLE_APPLICATION_CREDENTIALS',
  'OS_CLIENT_CONFIG_FILE',
  'OS_CACERT',
  'AWS_SHARED_CREDENTIALS_FILE',
];
/** Linux follows as many links. */
const LINKS_MAX = 40;

/** Returns null for a device or a pipe, such as /dev/stdout, which outputs may share. A new file is identified by its folder and name. */
function identityOf(path: string, links = 0): string | null {
  const stats = orNull(() => statSync(path, { bigint: true }));
  if (stats !== null) return stats.isFile() || stats.isDirectory() ? `${stats.dev}:${stats.ino}` : null;
  if (path === '' || links > LINKS_MAX) return null;
  if (orNull(() => lstatSync(path).isSymbolicLink())) {
    const target = readlinkSync(path);
    return identityOf(isAbsolute(target) ? target : `${dirname(path)}${sep}${target}`, links + 1);
  }
  return dirname(path) === path ? null : `${identityOf(dirname(path), links)}/${basename(path)}`;
}

/** Returns the real path of an existing file, and the folders above it. */
function withFolders(path: string): string[] {
  const parts = orNull(() => realpathSync.native(path))?.split(sep) ?? [];
  return parts.map((_, index) => parts.slice(0, index + 1).join(sep) || sep).reverse();
}

/**
 * The inputs are the files that this process has read so far (`noteInput`), and `laterInputs`. Every existing file in
 * an input folder is an input.
 */
export function outputPathProblems(outputs: readonly OutputPath[], laterInputs: readonly (string | undefined)[] = []): Problem[] {
  if (outputs.length === 0) return [];
  const paths = [...notedInputs(), ...laterInputs, ...FILE_VARIABLES.map(environmentVariable)].flatMap((path) => path ?? []);
  const inputs = new Map(paths.map((path) => [identityOf(path), path]));
  inputs.delete(null);
  const labels = new Map<string, string>();
  return outputs.flatMap(({ label, path }): Problem[] => {
    const identity = identityOf(path);
    if (identity === null) return [];
    const input = withFolders(path).flatMap((each) => inputs.get(identityOf(each)) ?? [])[0];
    const other = labels.get(identity);
    labels.set(identity, label);
    if (input !== undefined) {
      const what = identityOf(input) === identity ? input : `a file in ${input}`;
      return [{ code: 'QUILT_OUT', message: `${label} would overwrite ${what}, which this command reads`, hint: 'write to another file' }];
    }
    return other === undefined
      ? []
      : [{ code: 'QUILT_OUT', message: `${other} and ${label} are the same file`, hint: 'give each output a separate file' }];
  });
}

/** Converts the values of `--out NAME=FILE`. */
export const outFlagPaths = (texts: readonly string[]): OutputPath[] =>
  texts.map((text) => ({ label: `--out ${text}`, path: text.slice(text.indexOf('=') + 1) }));

/** Returns what holds the run at a location: a run folder, a summary file or a `dir:` store. Reports may be written next to it. */
export function runInputsOf(location: string): string[] {
  if (!location.startsWith('dir:'))
    return orNull(() => statSync(location).isDirectory()) ? Object.values(RUN_FILES).map((name) => join(location, name)) : [location];
  const store = location.slice('dir:'.length).replace(/#[^/]*$/, '');
  const entriesOf = (folder: string) => orNull(() => readdirSync(folder, { withFileTypes: true })) ?? [];
  return entriesOf(store)
    .flatMap(({ name }) => entriesOf(join(store, name)))
    .flatMap((entry) => (entry.isDirectory() || entry.name === 'artifacts.json' ? join(entry.parentPath, entry.name) : []));
}
