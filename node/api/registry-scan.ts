// Discovers the modules of a registry, so that adding an endpoint type or other plug-in takes one new file and no list.
// A module is a `*.ts` file directly in the registry's folder, other than the contract, or a subfolder with an
// index.ts. Results are sorted, so every node builds the same registry. The single-file bundle has no folders, so
// tools/build.ts replaces this module with a generated one that has the same exports and static imports.

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const registryKinds = ['clouds', 'endpoints', 'faults', 'metrics', 'signalling'] as const;
export type RegistryKind = (typeof registryKinds)[number];

/** One registry module: its path within the registry's folder, with forward slashes, and its exports. */
export interface ScannedModule {
  file: string;
  module: unknown;
}

/** The interface of metric sources is in the same folder as the sources. */
const CONTRACT_FILE = 'metric.ts';

/** In the bundle, the endpoint types that it was built with. Null here, because they are unknown until loaded. */
export const builtTypeNames: readonly string[] | null = null;

/** In the bundle, the file of each cloud provider, by name. */
export const builtCloudFiles: Readonly<Record<string, string>> | null = null;

/** Returns the sorted file names of one registry. Empty if the folder does not exist. */
export function registryFiles(folder: string): string[] {
  if (!existsSync(folder)) return [];
  const files: string[] = [];
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (entry.isDirectory() && existsSync(join(folder, entry.name, 'index.ts'))) files.push(`${entry.name}/index.ts`);
    if (entry.isFile() && entry.name.endsWith('.ts') && entry.name !== CONTRACT_FILE) files.push(entry.name);
  }
  return files.sort();
}

const FOLDERS: Record<RegistryKind, string> = {
  endpoints: '../endpoints/',
  faults: '../faults/types/',
  metrics: '../results/measure/sources/',
  clouds: '../../bootstrap/clouds/',
  signalling: '../endpoints/webrtc/signalling/',
};

/** Returns a registry's folder, relative to this module. */
export const registryFolder = (kind: RegistryKind): string => FOLDERS[kind];

export const filesOf = (kind: RegistryKind): string[] => registryFiles(fileURLToPath(new URL(registryFolder(kind), import.meta.url)));

/** Imports one file, for registries whose modules are large and rarely needed. */
export const load = async (kind: RegistryKind, file: string): Promise<unknown> =>
  import(new URL(`${registryFolder(kind)}${file}`, import.meta.url).href);

/** Imports every file of one registry. Rejects if any fails to load, because a partial registry would look complete. */
export async function scan(kind: RegistryKind): Promise<ScannedModule[]> {
  const scanned: ScannedModule[] = [];
  for (const file of filesOf(kind)) scanned.push({ file, module: await load(kind, file) });
  return scanned;
}
