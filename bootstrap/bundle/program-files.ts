// Lists the files of the build and of the runtimes as they appear in a bundle, and encodes them as tar entries. They are read
// where they are, because a staging copy would cost more than the rest of packing.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { shellJoin } from '../../node/base/shell-quote.ts';
import { stripElf } from './elf.ts';
import { LIBATOMIC } from './libatomic.ts';
import { describeRuntime, SBOM_FILE, sbomFor } from './notices.ts';
import { addonPackagesOf, HOST_PLATFORM, type Runtime, unameOf } from './platform.ts';

export interface ProgramInit {
  /** Output of `npm run build`. */
  readonly distFolder: string;
  /** One for each platform on which the bundle runs. */
  readonly runtimes: readonly Runtime[];
  /** Leaves out what the instances of a launch do not use. */
  readonly isForInstances?: boolean;
}

interface ProgramFile {
  /** The path in the archive. */
  readonly name: string;
  readonly isExecutable: boolean;
  read(): Buffer;
}

/** Other machines receive user code already compiled. */
const COMPILER = /^dist\/node_modules\/@?esbuild\//;
const HOST_ADDONS = /^dist\/node_modules\/@(koromix|node-datachannel)\//;
/** Instances neither launch others nor inject faults on hosts. */
const NOT_FOR_INSTANCES = /^dist\/(clouds\/|highs\.wasm|kubernetes\.mjs|scout\.mjs)/;
const TAR_BLOCK_BYTES = 512;

function filesAt(path: string, name: string): ProgramFile[] {
  const stats = statSync(path);
  if (!stats.isDirectory()) return [{ name, isExecutable: (stats.mode & 0o111) !== 0, read: () => readFileSync(path) }];
  const children = readdirSync(path).sort();
  return children.flatMap((child) => filesAt(join(path, child), `${name}/${child}`));
}

/** `npm run build` puts this computer's addons into dist/, but npm installs them next to the package. */
function installedFolder(distFolder: string, name: string): string | undefined {
  const searchPaths = createRequire(resolve(distFolder, 'quilt-swarm.mjs')).resolve.paths(name) ?? [];
  return searchPaths.map((searchPath) => join(searchPath, name)).find(existsSync);
}

function buildFiles({ distFolder, runtimes, isForInstances }: ProgramInit): ProgramFile[] {
  const runsHere = runtimes.some(({ platform }) => platform === HOST_PLATFORM);
  const omitted = [COMPILER, ...(runsHere ? [] : [HOST_ADDONS]), ...(isForInstances ? [NOT_FOR_INSTANCES] : [])];
  const built = filesAt(distFolder, 'dist')
    .filter(({ name }) => !omitted.some((pattern) => pattern.test(name)))
    .map((file) => (file.name === `dist/${SBOM_FILE}` ? { ...file, read: () => Buffer.from(sbomFor(`${file.read()}`, runtimes)) } : file));
  const addonFiles = runtimes.flatMap(({ platform, addons }) =>
    addonPackagesOf(platform).flatMap((name) => {
      const folder = addons?.get(name) ?? installedFolder(distFolder, name);
      return folder === undefined ? [] : filesAt(folder, `dist/node_modules/${name}`);
    }),
  );
  return [...new Map([...built, ...addonFiles].map((file) => [file.name, file])).values()];
}

function runtimeFiles({ path, libatomicPath }: Runtime, folder: string, isStripped: boolean): ProgramFile[] {
  const { licensePath } = describeRuntime(path);
  const read = (): Buffer => (isStripped ? stripElf(readFileSync(path)) : readFileSync(path));
  const license = licensePath === undefined ? [] : filesAt(licensePath, `${folder}/LICENSE`);
  const library = libatomicPath === undefined ? [] : filesAt(libatomicPath, `${folder}/${LIBATOMIC}`);
  return [{ name: `${folder}/node`, isExecutable: true, read }, ...license, ...library];
}

/**
 * With several runtimes or a library, `runtime/node` is this script, so that no caller needs to know about them. The machine's own
 * library comes first, because the packed one may need a newer glibc.
 */
const selectorScript = (runtimes: readonly Runtime[]): string => `#!/bin/sh
case $(uname -sm) in
${runtimes.map(({ platform }) => `  ${shellJoin(unameOf(platform))}) runtime="\${0%/*}/${platform}" ;;`).join('\n')}
  *) echo "quilt-swarm: this bundle has no runtime for $(uname -sm)" >&2; exit 1 ;;
esac
if [ -f "$runtime/${LIBATOMIC}" ] && ! "$runtime/node" --version >/dev/null 2>&1; then
  export LD_LIBRARY_PATH="\${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$(readlink -f "$runtime")"
fi
exec "$runtime/node" "$@"
`;

/** `folders` holds the folders that already have an entry. */
async function* tarEntries(files: readonly ProgramFile[], folders: Set<string>): AsyncGenerator<Buffer> {
  const { Header } = await import('tar');
  const headerOf = (name: string, type: 'File' | 'Directory', mode: number, size: number): Buffer => {
    const block = Buffer.alloc(TAR_BLOCK_BYTES);
    const needsExtendedHeader = new Header({ path: `./${name}`, type, mode, size }).encode(block);
    if (needsExtendedHeader) throw new Error(`the name ${name} does not fit into a tar header`);
    return block;
  };
  const folderHeaders = (folder: string): Buffer[] => {
    if (folders.has(folder)) return [];
    folders.add(folder);
    return [...folderHeaders(dirname(folder)), headerOf(`${folder}/`, 'Directory', 0o755, 0)];
  };
  for (const { name, isExecutable, read } of files) {
    const content = read();
    const padding = Buffer.alloc(Math.ceil(content.length / TAR_BLOCK_BYTES) * TAR_BLOCK_BYTES - content.length);
    yield* [...folderHeaders(dirname(name)), headerOf(name, 'File', isExecutable ? 0o755 : 0o644, content.length), content, padding];
  }
}

/**
 * Returns the beginning of a tar archive, as sections that must be read in order. Each runtime has its own section, so that its
 * compressed form does not change with the build.
 */
export function programSections(init: ProgramInit): AsyncIterable<Buffer>[] {
  const { runtimes, isForInstances = false } = init;
  const hasSelector = runtimes.length > 1 || runtimes.some(({ libatomicPath }) => libatomicPath !== undefined);
  const selector = { name: 'runtime/node', isExecutable: true, read: () => Buffer.from(selectorScript(runtimes)) };
  const sections = [
    [...buildFiles(init), ...(hasSelector ? [selector] : [])],
    ...runtimes.map((runtime) => runtimeFiles(runtime, hasSelector ? `runtime/${runtime.platform}` : 'runtime', isForInstances)),
  ];
  const folders = new Set(['.']);
  return sections.map((files) => tarEntries(files, folders));
}
