// `npm run build`: bundles the node into dist/quilt-swarm.mjs, the worker into dist/worker.mjs, and each cloud provider
// into dist/clouds. The build starts several times faster than the sources and uses a third less memory. dist/ is
// self-contained: it runs on any machine with Node 26, without node_modules, and is what `npm pack` packs.
//
// npm also runs this script, through prepare.ts. `--out` selects another output folder, whose content is replaced. `--no-page`
// omits the console's page.

import { cpSync, existsSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { type BuildOptions, build, type Plugin, transformSync } from 'esbuild';
import { NOTICES_FILE, SBOM_FILE } from '../bootstrap/bundle/notices.ts';
import { cloudFiles } from '../bootstrap/cloud-registry.ts';
import { wallNowMs } from '../node/adapters/clock.ts';
import { out } from '../node/adapters/terminal.ts';
import { filesOf, type RegistryKind, registryFolder, registryKinds } from '../node/api/registry-scan.ts';
import { endpointTypeNames } from '../node/runtime/registry/endpoint-registry.ts';
import { buildLibrary } from './build-library.ts';
import { assertRulesApplied, cheaperPackages } from './build-packages.ts';
import { type Workload, writeMerged } from './merge-chunks.ts';
import { inventoryOf } from './notices/inventory.ts';
import { type ModuleGraph, recordEsbuildInputs, recordViteInputs } from './notices/module-graph.ts';
import { renderNotices, renderSbom } from './notices/render.ts';

const rootPath = fileURLToPath(new URL('..', import.meta.url));
const { values: options } = parseArgs({
  options: { out: { type: 'string', default: join(rootPath, 'dist') }, 'no-page': { type: 'boolean', default: false } },
});
const distPath = resolve(options.out);
/** Each provider gets a separate bundle, so that ordinary nodes do not load its SDK. */
const cloudBundle = (file: string): string => `clouds/${file.replace(/(\/index)?\.ts$/, '')}.mjs`;
type Entry = readonly [source: string, bundle: string];
/** Other rarely used modules are also separate: most runs use no S3 bucket. */
const lazyEntries: readonly Entry[] = [
  ['node/adapters/s3-store.ts', 'adapters/s3-store.mjs'],
  ['node/adapters/kubernetes-client.ts', 'kubernetes.mjs'],
  ['node/endpoints/webrtc/signalling/livekit/protocol.ts', 'livekit.mjs'],
  ['node/results/present/outputs/otlp-protobuf.ts', 'otlp-protobuf.mjs'],
];
/** Only .xlsx data needs this module, whose packages take 30 ms to load. Its caller is synchronous, so it is loaded by require(). */
const WORKBOOK_ENTRY: Entry = ['node/scenario/data/workbook.ts', 'workbook.mjs'];
/** Each of these is one file. */
const separateEntries: readonly Entry[] = [
  ['node/main.ts', 'scout.mjs'],
  ['node/app/faults/watchdog-main.ts', 'watchdog.mjs'],
  ['node/app/media/demuxer-main.ts', 'demuxer.mjs'],
];
const cloudEntries = filesOf('clouds').map((file): Entry => [`bootstrap/clouds/${file}`, cloudBundle(file)]);
const usesSdk = ([source]: Entry): boolean => /\/(aws|gce)\//.test(source);
/** These share no chunks, because a chunk of a dynamically imported CommonJS package loses its named exports. */
const onDemandEntries: readonly Entry[] = [...lazyEntries, WORKBOOK_ENTRY, ...cloudEntries.filter(usesSdk)];
/** The providers without an SDK share one copy of yaml and zod. */
const plainCloudEntries = cloudEntries.filter((entry) => !usesSdk(entry));
/** These share their code as chunks, which keeps the package small. */
const nodeEntries: readonly Entry[] = [
  ['node/runtime/worker/worker.ts', 'worker.mjs'],
  ['node/app/statistics-main.ts', 'statistics.mjs'],
  ['node/app/launch/mirror-main.ts', 'mirror.mjs'],
  ['node/main.ts', 'quilt-swarm.mjs'],
];

const commandSource = (name: string): string => `node/cli/commands/${name}.ts`;
const registrySources = (kind: RegistryKind): string[] => filesOf(kind).map((file) => join('node/api', registryFolder(kind), file));
const WORKER_SOURCE = 'node/runtime/worker/worker.ts';
const HTTP_SOURCE = 'node/endpoints/http/index.ts';
const NODE_SOURCES = ['node/adapters/mesh.ts', 'node/runtime/node-process.ts'];
/** Each of these loads only the code that it needs. Every further one splits the shared code into more files. */
const workloads: readonly Workload[] = [
  ['node/main.ts', 'node/app/run/first-worker.ts', 'node/app/run/compile-cache.ts'],
  [commandSource('run'), HTTP_SOURCE, 'node/runtime/node-process.ts'],
  [commandSource('validate'), HTTP_SOURCE],
  [commandSource('join'), ...NODE_SOURCES],
  [commandSource('agent')],
  [commandSource('target'), 'node/target/target.ts', 'node/target/webrtc/server.ts'],
  ['node/app/statistics-main.ts'],
  ['node/app/compile/compiler-main.ts'],
  [WORKER_SOURCE, HTTP_SOURCE],
  [WORKER_SOURCE, 'node/endpoints/websocket/index.ts', 'node/endpoints/hls/index.ts'],
  [WORKER_SOURCE, 'node/endpoints/sip/index.ts'],
  [
    WORKER_SOURCE,
    ...registrySources('endpoints'),
    ...registrySources('signalling'),
    'node/protocols/meetings/worker-meetings.ts',
    'node/runtime/registry/plugin-host.ts',
  ],
];

const startedMs = wallNowMs();
/** Loads every type, so that an invalid registry fails the build. */
const typeNames = await endpointTypeNames();
const fileOfCloud = await cloudFiles();
const moduleGraph: ModuleGraph = [];

/**
 * CommonJS packages inside an ES module still need these three. `require` becomes a global, and the other two are
 * substituted by name, because a constant in the bundle could collide with a package's own.
 */
const banner = `globalThis.require ??= process.getBuiltinModule('node:module').createRequire(import.meta.url);
const bundleDirname = import.meta.dirname, bundleFilename = import.meta.filename;`;

/** Generates the replacement for registry-scan.ts: the same `scan`, over the files known at build time. */
function registryModule(): string {
  const importSpecifier = (kind: RegistryKind, file: string): string =>
    kind === 'clouds' ? `new URL('${cloudBundle(file)}', import.meta.url).href` : `'${registryFolder(kind)}${file}'`;
  const tables = registryKinds.map((kind) => {
    const rows = filesOf(kind).map((file) => `  { file: '${file}', load: () => import(${importSpecifier(kind, file)}) },`);
    return [`'${kind}': [`, ...rows, '],'].join('\n');
  });
  return `const files = {\n${tables.join('\n')}\n};
export const registryKinds = ${JSON.stringify(registryKinds)};
export const builtTypeNames = ${JSON.stringify(typeNames)};
export const builtCloudFiles = ${JSON.stringify(fileOfCloud)};
export const filesOf = (kind) => files[kind].map(({ file }) => file);
export const load = (kind, file) => files[kind].find((each) => each.file === file).load();
export async function scan(kind) {
  const scanned = [];
  for (const { file, load } of files[kind]) scanned.push({ file, module: await load() });
  return scanned;
}
`;
}

const generatedRegistry: Plugin = {
  name: 'generated-registry',
  setup({ onLoad }) {
    onLoad({ filter: /[\\/]node[\\/]api[\\/]registry-scan\.ts$/ }, () => ({
      contents: registryModule(),
      loader: 'js',
      resolveDir: join(rootPath, 'node', 'api'),
    }));
  },
};

/**
 * Keeps the lazily imported modules external. Their importers are all in the node's entries and chunks, which are
 * in the same folder.
 */
const lazyBundles: Plugin = {
  name: 'late-bundles',
  setup({ onResolve, onLoad }) {
    onLoad({ filter: /[\\/]scenario[\\/]data[\\/]workbook\.ts$/ }, () => ({
      contents: `export const readWorkbook = (...args) => globalThis.require(__dirname + '/${WORKBOOK_ENTRY[1]}').readWorkbook(...args);`,
    }));
    onResolve({ filter: /\.ts$/ }, ({ kind, path, resolveDir }) => {
      const source = kind === 'dynamic-import' ? relative(rootPath, join(resolveDir, path)) : '';
      const bundle = lazyEntries.find(([entrySource]) => entrySource === source)?.[1];
      return bundle === undefined ? undefined : { path: `./${bundle}`, external: true };
    });
  },
};

/**
 * Importing a built-in module reads all of its exports, including those that load on first use, such as the WebSocket
 * of node:http and the root certificates of node:tls. That costs each process about 3 MB and 25 ms. These replacements read
 * only the exports that the bundle uses.
 */
const leanBuiltins: Plugin = {
  name: 'lean-builtins',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^(node:)?(fs|http|process|tls|util)$/ }, ({ path, kind }) =>
      kind === 'import-statement' ? { path: path.replace('node:', ''), namespace: 'builtin' } : undefined,
    );
    onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
      contents: [
        `const builtin = process.getBuiltinModule('${path}'), exportOf = (name) => builtin[name];`,
        'export default builtin;',
        ...Object.keys(process.getBuiltinModule(path) ?? {}).map((name) => `export const ${name} = /* @__PURE__ */ exportOf('${name}');`),
      ].join('\n'),
    }));
  },
};

/** A scout runs no other command, reads no scenario, runs no endpoint and queries no metric source (scout-low-memory.ts). */
const NOT_FOR_SCOUTS =
  /^node\/(cli\/commands\/(?!scout\.)|app\/plan\/read-scenario\.ts$|adapters\/proxies\/agents|app\/compile\/|app\/plugins\/output-|endpoints\/|results\/sources\/)/;

const scoutExclusions: Plugin = {
  name: 'leaving-out',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /\.ts$/ }, ({ kind, path, resolveDir }) => {
      const source = relative(rootPath, resolve(resolveDir, path));
      return kind === 'dynamic-import' && NOT_FOR_SCOUTS.test(source) ? { path: source, namespace: 'left-out' } : undefined;
    });
    onLoad({ filter: /./, namespace: 'left-out' }, ({ path }) => ({ contents: `throw new Error('${path} is not in scout.mjs')` }));
  },
};

/** Copies a file or folder of a package as it is, and records it for the notices. */
function copyFromPackage(path: string): void {
  const source = join(rootPath, 'node_modules', path);
  cpSync(source, join(distPath, 'node_modules', path), { recursive: true });
  const importer = /^(detect-libc|@node-datachannel)\//.test(path) ? join(rootPath, 'node_modules', 'node-datachannel') : rootPath;
  moduleGraph.push([importer, source]);
}

/** Platforms whose store addons are included. An archive packed on one platform is installed on others, and each addon is only 0.5 MB. */
const PLATFORMS = /^(linux|darwin)-(x64|arm64)/;

/** The files that koffi loads at run time. The rest of the package is its source. */
const koffiLoader = ['package.json', 'LICENSE.txt', 'index.cjs', 'src/koffi/index.cjs', 'src/koffi/src/static.cjs'];

/**
 * Copies the native addons. The store addon looks for `prebuilds/` next to the code that loads it, which is the bundle.
 * koffi is loaded as a package because it is optional (linux-calls.ts); without it, media is sent one packet per
 * system call. Its addon is 2 MB per platform, so dist/ holds only the installed one, and `npm pack` leaves it to npm
 * (package.json: files, optionalDependencies).
 */
function copyAddons(): void {
  const packages = join(rootPath, 'node_modules');
  const prebuilds = join(packages, 'classic-level', 'prebuilds');
  for (const platform of readdirSync(prebuilds).filter((name) => PLATFORMS.test(name)))
    cpSync(join(prebuilds, platform), join(distPath, 'prebuilds', platform), { recursive: true });
  const addon = join('@koromix', `koffi-${process.platform}-${process.arch}`);
  const hasAddon = existsSync(join(packages, addon));
  if (!hasAddon) out('koffi has no addon for this platform; the bundle will send and receive through node:dgram');
  for (const path of [...koffiLoader.map((file) => join('koffi', file)), ...(hasAddon ? [addon] : [])]) copyFromPackage(path);
}

/**
 * Packages that are loaded on demand, with the files that they need. The node-datachannel addon and the esbuild binary are
 * distributed like koffi's addon, which needs no install script. Without them, data channels and user code are rejected.
 */
const onDemandPackages: Readonly<Record<string, readonly string[]>> = {
  'node-datachannel': ['package.json', 'LICENSE', 'dist/cjs/lib/*.cjs'],
  esbuild: ['package.json', 'LICENSE.md', 'lib/main.js'],
  '@esbuild': [`${process.platform}-${process.arch}/{package.json,bin/esbuild}`],
  'detect-libc': ['package.json', 'LICENSE', 'lib/*.js'],
  '@node-datachannel': [`${process.platform}-${process.arch}*/*`],
  'playwright-core': [
    '{package,browsers}.json',
    'index.js',
    'LICENSE',
    'NOTICE',
    'ThirdPartyNotices.txt',
    'lib/{bootstrap,coreBundle,utilsBundle}.js*',
  ],
};

function copyOnDemandPackages(): void {
  const patterns = Object.entries(onDemandPackages).flatMap(([name, files]) => files.map((file) => `${name}/${file}`));
  const packages = join(rootPath, 'node_modules');
  for (const path of globSync(patterns, { cwd: packages })) copyFromPackage(path);
  // A third of Playwright's two bundles is white space and comments. Its names must stay, because it sends functions to pages as text.
  for (const name of ['coreBundle.js', 'utilsBundle.js']) {
    const path = join(distPath, 'node_modules', 'playwright-core', 'lib', name);
    const { code } = transformSync(readFileSync(path), { minifyWhitespace: true, lineLimit: 1000, charset: 'utf8' });
    writeFileSync(path, code);
  }
}

/** The solver's loader looks for its WebAssembly file in its own folder. */
const copySolver = (): void => cpSync(join(rootPath, 'node_modules/highs/build/highs.wasm'), join(distPath, 'highs.wasm'));

rmSync(distPath, { recursive: true, force: true });
mkdirSync(distPath, { recursive: true });
copyAddons();
copyOnDemandPackages();
copySolver();
cpSync(join(rootPath, 'node', 'app', 'media', 'clips'), join(distPath, 'clips'), { recursive: true });
cpSync(join(rootPath, 'scenarios', 'demo.yaml'), join(distPath, 'demo.yaml'));
// Booting instances run it before they have Node. The seed looks for it next to its program (bootstrap/bundle/server.ts).
cpSync(join(rootPath, 'bootstrap', 'bundle', 'spread.py'), join(distPath, 'spread.py'));
if (!options['no-page']) {
  const { buildPage } = await import('./build-page.ts');
  await buildPage(join(distPath, 'console'), [recordViteInputs(moduleGraph)]);
}

async function bundleEntries(entries: readonly Entry[]): Promise<void> {
  const isOnDemand = entries === onDemandEntries || entries === plainCloudEntries;
  const isScout = entries[0]?.[1] === 'scout.mjs';
  const format: BuildOptions = {
    absWorkingDir: rootPath,
    outdir: distPath,
    outExtension: { '.js': '.mjs' },
    platform: 'node',
    format: 'esm',
    target: 'node26',
    // Names are kept for readable stack traces. Removing comments and white space saves 6 MB per node.
    minifyWhitespace: true,
    minifySyntax: true,
    logLevel: 'warning',
  };
  // The line limit exists because Node prints the whole source line of an uncaught error.
  const finalFormat: BuildOptions = { ...format, banner: { js: banner }, lineLimit: 1000, legalComments: 'linked' };
  const bundling: BuildOptions = {
    entryPoints: entries.map(([source, bundle]) => ({ in: source, out: bundle.replace(/\.mjs$/, '') })),
    bundle: true,
    define: { __dirname: 'bundleDirname', __filename: 'bundleFilename' },
    plugins: [
      recordEsbuildInputs(moduleGraph),
      generatedRegistry,
      ...(isOnDemand ? [] : [lazyBundles]),
      cheaperPackages,
      leanBuiltins,
      ...(isScout ? [scoutExclusions] : []),
    ],
    // Libraries and the scout shorten their names to keep the package small. Keeping function names would cost a scout 8 MB.
    minifyIdentifiers: isOnDemand || isScout || entries[0]?.[1] === 'demuxer.mjs',
    keepNames: isOnDemand,
  };
  if (entries === nodeEntries) {
    // Compilation dominates startup, so each command compiles only the chunks that it imports. They are next to the
    // entry file, because their code locates the worker and the addons relative to itself.
    const split = await build({ ...format, ...bundling, splitting: true, chunkNames: 'part-[hash]', metafile: true, write: false });
    await writeMerged(split, workloads, finalFormat);
  } else {
    await build({ ...finalFormat, ...bundling, splitting: entries === plainCloudEntries, chunkNames: 'clouds/part-[hash]' });
  }
  for (const [, bundle] of entries) {
    const outfile = join(distPath, bundle);
    // Backdate to the start of the build, so that a source edited during the build makes it stale (node/quilt-swarm.mjs).
    utimesSync(outfile, startedMs / 1000, startedMs / 1000);
    out(`${relative(process.cwd(), outfile)}  ${(statSync(outfile).size / 1e6).toFixed(1)} MB`);
  }
}

function writeNotices(): void {
  const inventory = inventoryOf(rootPath, moduleGraph);
  cpSync(join(rootPath, 'LICENSE'), join(distPath, 'LICENSE'));
  writeFileSync(join(distPath, NOTICES_FILE), renderNotices(inventory));
  writeFileSync(join(distPath, SBOM_FILE), renderSbom(inventory));
}

await buildLibrary(join(distPath, 'library'), [recordEsbuildInputs(moduleGraph), cheaperPackages]);
for (const entry of separateEntries) await bundleEntries([entry]);
await bundleEntries(onDemandEntries);
await bundleEntries(plainCloudEntries);
// Last, because node/quilt-swarm.mjs takes quilt-swarm.mjs to mean that dist/ is complete.
await bundleEntries(nodeEntries);
try {
  assertRulesApplied();
  writeNotices();
} catch (error) {
  // A build that fails here must not count as complete.
  rmSync(join(distPath, 'quilt-swarm.mjs'));
  throw error;
}
out(`built in ${wallNowMs() - startedMs} ms`);
