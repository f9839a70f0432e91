// Registry of the cloud providers in bootstrap/clouds (see api/registry-scan.ts). A provider is loaded only on request,
// because provider SDKs are large and swarm nodes never need them. A file may export several providers that differ only
// in profile (`cloudTypes`), so a name without a matching file is searched for in the other files. The bundle has a
// precomputed index and loads only the matching file.

import { builtCloudFiles, filesOf, load, type ScannedModule, scan } from '../node/api/registry-scan.ts';
import { fail, ok, type Result } from '../node/base/errors.ts';
import { suggestion } from '../node/base/suggest.ts';
import type { CloudType } from './cloud.ts';

const nameOfFile = (file: string): string => file.replace(/(\/index)?\.ts$/, '');

/**
 * Loads all files and returns the file of each provider. Throws if a file does not export the provider of its name, or
 * if two files export the same one.
 */
export async function cloudFiles(): Promise<Readonly<Record<string, string>>> {
  return builtCloudFiles ?? cloudFilesOf(await scan('clouds'));
}

/** Maps each provider name to its file. */
export function cloudFilesOf(modules: readonly ScannedModule[]): Readonly<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const scanned of modules) {
    for (const { name } of exportedCloudTypes(scanned)) {
      if (files[name] !== undefined) throw new Error(`bootstrap/clouds/${scanned.file}: cloud '${name}' is already in ${files[name]}`);
      files[name] = scanned.file;
    }
  }
  return files;
}

function exportedCloudTypes({ file, module }: ScannedModule): readonly CloudType[] {
  const { cloudType, cloudTypes } = module as { cloudType?: CloudType; cloudTypes?: readonly CloudType[] };
  const types = cloudTypes ?? (cloudType === undefined ? [] : [cloudType]);
  if (!types.some(({ name }) => name === nameOfFile(file)))
    throw new Error(`bootstrap/clouds/${file} exports no cloudType named '${nameOfFile(file)}'`);
  return types;
}

/** Problem: QUILT_CLOUD_UNKNOWN. A file that does not export the provider of its name is a programming error and throws. */
export async function loadCloudType(name: string): Promise<Result<CloudType>> {
  // The other files are loaded only if no file has this name.
  const file = filesOf('clouds').find((each) => nameOfFile(each) === name) ?? (await cloudFiles())[name];
  if (file === undefined) {
    const hint = suggestion(name, Object.keys(await cloudFiles()).sort());
    return fail({ code: 'QUILT_CLOUD_UNKNOWN', message: `'${name}' is not a known cloud provider`, hint });
  }
  const type = exportedCloudTypes({ file, module: await load('clouds', file) }).find((each) => each.name === name);
  if (type === undefined) throw new Error(`bootstrap/clouds/${file} no longer exports the cloud '${name}'`);
  return ok(type);
}
