// Merges the chunks of a split build that are loaded together. esbuild writes one chunk for each combination of dynamic
// imports that share code, so `run` would load 300 files with 1,900 imports between them, and Node resolves each import
// separately. Chunks are merged if exactly the same workloads need them, so none of these loads more code than before.
// A chunk's dependencies are needed by at least the same workloads, so merging creates no import cycle.

import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import { type BuildOptions, build, type Metafile, type OutputFile, type Plugin } from 'esbuild';
import { assert } from '../node/base/assert.ts';

export interface SplitBuild {
  readonly metafile: Metafile;
  /** With minified white space, and without a line limit. */
  readonly outputFiles: readonly OutputFile[];
}

/** The source files that a process imports for one job, as an entry point or dynamically. */
export type Workload = readonly string[];

type Outputs = ReadonlyMap<string, Metafile['outputs'][string]>;

const CHUNK_IMPORT = /\bimport(?:\{([^}]*)\}from)?"\.\/(part-\w+\.mjs)"/g;

function filesLoadedBy(workload: Workload, outputs: Outputs): Set<string> {
  const files = new Set<string>();
  for (const source of workload) {
    const entry = outputs.entries().find(([, { entryPoint }]) => entryPoint === source);
    assert(entry !== undefined, `${source} is neither an entry point nor imported dynamically`);
    files.add(entry[0]);
  }
  for (const file of files) {
    const staticImports = outputs.get(file)!.imports.filter(({ kind, external }) => kind === 'import-statement' && !external);
    for (const { path } of staticImports) files.add(basename(path));
  }
  return files;
}

/** Returns the chunks of each merged file. Its name depends on their content, because the program's version is derived from it. */
function mergedFilesOf(outputs: Outputs, workloads: readonly Workload[]): Map<string, string[]> {
  const loadedFiles = workloads.map((workload) => filesLoadedBy(workload, outputs));
  const usersOf = (chunk: string): string => loadedFiles.flatMap((files, index) => (files.has(chunk) ? index : [])).join();
  const chunks = [...outputs.keys()].filter((file) => outputs.get(file)?.entryPoint === undefined && usersOf(file) !== '');
  const nameOf = (members: string[]): string => `part-${createHash('sha256').update(members.join()).digest('hex').slice(0, 8)}.mjs`;
  const groups = [...Map.groupBy(chunks, usersOf).values()].filter((members) => members.length > 1);
  return new Map(groups.map((members) => [nameOf(members), members]));
}

/** Writes the files of the build with these options, which must set the output folder and the format. */
export async function writeMerged(split: SplitBuild, workloads: readonly Workload[], options: BuildOptions): Promise<void> {
  const outputs: Outputs = new Map(Object.entries(split.metafile.outputs).map(([path, output]) => [basename(path), output]));
  const texts = new Map(split.outputFiles.map(({ path, text }) => [basename(path), text]));
  const mergedFiles = mergedFilesOf(outputs, workloads);
  const mergedFileOf = new Map([...mergedFiles].flatMap(([file, chunks]) => chunks.map((chunk) => [chunk, file] as const)));
  const outputFileOf = (file: string): string => mergedFileOf.get(file) ?? file;
  const isSameOutput = (one: string, other: string): boolean => outputFileOf(one) === outputFileOf(other);

  /** Two chunks of a merged file can export the same name. */
  const mergedNameOf = (chunk: string, name: string): string => {
    const exporters = mergedFiles.get(outputFileOf(chunk))!.filter((each) => outputs.get(each)!.exports.includes(name));
    return exporters.length === 1 ? name : `${name}$${exporters.indexOf(chunk)}`;
  };
  const reexportOf = (chunk: string): string => {
    const specifiers = outputs.get(chunk)!.exports.map((name) => `${name} as ${mergedNameOf(chunk, name)}`);
    return `export{${specifiers.join()}}from"./${chunk}";`;
  };
  const withMergedImports = (file: string): string =>
    texts.get(file)!.replace(CHUNK_IMPORT, (statement, list: string | undefined, chunk: string) => {
      if (!mergedFileOf.has(chunk) || isSameOutput(chunk, file)) return statement;
      const specifiers = (list?.split(',') ?? []).map((specifier) => {
        const [name = '', localName = name] = specifier.split(' as ');
        return `${mergedNameOf(chunk, name)} as ${localName}`;
      });
      return `import{${specifiers.join()}}from"./${outputFileOf(chunk)}"`;
    });

  const fromMemory: Plugin = {
    name: 'merged-chunks',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /./ }, ({ kind, path, importer }) => {
        const isBundled = kind === 'entry-point' || (kind === 'import-statement' && isSameOutput(basename(path), importer));
        return isBundled ? { path: basename(path), namespace: 'chunk' } : { path, external: true };
      });
      onLoad({ filter: /./, namespace: 'chunk' }, ({ path }) => ({
        contents: mergedFiles.get(path)?.map(reexportOf).join('\n') ?? withMergedImports(path),
      }));
    },
  };
  const files = new Set(outputs.keys().map(outputFileOf));
  const entryPoints = [...files].map((file) => ({ in: file, out: basename(file, '.mjs') }));
  await build({ ...options, entryPoints, bundle: true, plugins: [fromMemory] });
}
