// `npm run build`: bundles the node into dist/quilt-swarm.mjs and the worker into dist/worker.mjs, with their chunks
// beside them, and each cloud provider into dist/clouds. The bundle starts several times faster than the sources and uses
// a third less memory. dist/ is self-contained: copied to another machine with Node 24, it runs without node_modules, and
// it is what `npm pack` packs. `npm ci` runs this script too, and tolerates a failure unless npm is packing a git dependency.
// `--out` names another folder than dist/; its content is replaced. `--no-page` leaves out the console's page.

import { cpSync, existsSync, globSync, mkdirSync, readdirSync, rmSync, statSync, utimesSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { build, type Plugin } from 'esbuild';
import { wallNowMs } from '../node/adapters/clock.ts';
import { out } from '../node/adapters/terminal.ts';
import { cloudFiles } from '../node/runtime/cloud-registry.ts';
import { endpointTypeNames } from '../node/runtime/registry.ts';
import { filesOf, type RegistryKind, registryFolder, registryKinds } from '../node/runtime/registry-scan.ts';

const rootPath = fileURLToPath(new URL('..', import.meta.url));
const { values: options } = parseArgs({
  options: { out: { type: 'string', default: join(rootPath, 'dist') }, 'no-page': { type: 'boolean', default: false } },
});
const distPath = resolve(options.out);
/**
 * A file of its own for each cloud: a vendor's library would otherwise be read and held by every node, which never asks
 * a vendor anything.
 */
const cloudBundle = (file: string): string => `clouds/${file.replace(/(\/index)?\.ts$/, '')}.mjs`;
/** So for what else few processes import: most runs name no bucket, and one verb serves the target. */
const late: ReadonlyArray<readonly [source: string, bundle: string]> = [
  ['node/adapters/s3-store.ts', 'adapters/s3-store.mjs'],
  ['tools/target/target.ts', 'target.mjs'],
  ['node/endpoints/webrtc/signalling/livekit/protocol.ts', 'livekit.mjs'],
];
const entries: ReadonlyArray<readonly [source: string, bundle: string]> = [
  ['node/main.ts', 'scout.mjs'],
  ['node/worker/worker.ts', 'worker.mjs'],
  ['node/commands/parts/watchdog-main.ts', 'watchdog.mjs'],
  ['node/commands/parts/statistics-main.ts', 'statistics.mjs'],
  ['node/commands/parts/mirror-main.ts', 'mirror.mjs'],
  ...late,
  ...filesOf('clouds').map((file) => [`bootstrap/clouds/${file}`, cloudBundle(file)] as const),
  // Last, because node/quilt-swarm.mjs takes this file to mean that dist/ is complete.
  ['node/main.ts', 'quilt-swarm.mjs'],
];

const startedMs = wallNowMs();
/** Loads every type, so a registry that is wrong is no bundle. */
const typeNames = await endpointTypeNames();
const fileOfCloud = await cloudFiles();

/**
 * CommonJS packages inside an ES module still ask for these three. `require` becomes a global and the other two are
 * replaced by name, because a constant of the bundle could meet a package's own constant of the same name.
 */
const banner = `import { createRequire as bundleCreateRequire } from 'node:module';
globalThis.require ??= bundleCreateRequire(import.meta.url);
const bundleDirname = import.meta.dirname, bundleFilename = import.meta.filename;`;

/** The module that stands in for node/runtime/registry-scan.ts: the same `scan`, over files that are known now. */
function registryModule(): string {
  const imported = (kind: RegistryKind, file: string): string =>
    kind === 'clouds' ? `new URL('${cloudBundle(file)}', import.meta.url).href` : `'${registryFolder(kind)}${file}'`;
  const tables = registryKinds.map((kind) => {
    const rows = filesOf(kind).map((file) => `  { file: '${file}', load: () => import(${imported(kind, file)}) },`);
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
    onLoad({ filter: /[\\/]node[\\/]runtime[\\/]registry-scan\.ts$/ }, () => ({
      contents: registryModule(),
      loader: 'js',
      resolveDir: join(rootPath, 'node', 'runtime'),
    }));
  },
};

/** They stay outside of whoever imports them late. All of those are in the node's or the worker's bundle, beside which these lie. */
const lateBundles: Plugin = {
  name: 'late-bundles',
  setup({ onResolve }) {
    onResolve({ filter: /\.ts$/ }, ({ kind, path, resolveDir }) => {
      const source = kind === 'dynamic-import' ? relative(rootPath, join(resolveDir, path)) : '';
      const bundle = late.find(([each]) => each === source)?.[1];
      return bundle === undefined ? undefined : { path: `./${bundle}`, external: true };
    });
  },
};

/** Removes start-up work that packages do for features which a process almost never uses. */
const cheaperPackages: Plugin = {
  name: 'cheaper-packages',
  setup({ onResolve, onLoad }) {
    // Half of zod is its messages in other languages.
    onLoad({ filter: /zod[\\/]v4[\\/]locales[\\/]index\.js$/ }, () => ({ contents: 'export {}' }));
    // numfmt builds its locale tables when it is imported (50 ms), and only .xlsx data needs it. esbuild defers a require().
    const deferred = ['format', 'getFormatFromId', 'getFormatInfo'];
    onResolve({ filter: /^numfmt$/ }, ({ path, kind }) => (kind === 'import-statement' ? { path, namespace: 'deferred' } : undefined));
    onLoad({ filter: /./, namespace: 'deferred' }, ({ path }) => ({
      contents: deferred.map((name) => `export const ${name} = (...args) => require('${path}').${name}(...args);`).join('\n'),
      resolveDir: rootPath,
    }));
  },
};

/** A scout has no other verb, reads no scenario, runs no endpoint and asks no source (node/commands/parts/scout-lean.ts). */
const NOT_FOR_SCOUTS = /^node\/(commands\/((?!scout\.)[\w-]+|parts\/read-scenario)\.ts$|endpoints\/|metrics\/)/;

/** The statistics thread gets the scenario already parsed, and only needs the metric sources that read windows. */
const NOT_FOR_STATISTICS = /^node\/(endpoints|faults|outputs)\//;
const LEFT_OUT: Readonly<Record<string, RegExp>> = { 'scout.mjs': NOT_FOR_SCOUTS, 'statistics.mjs': NOT_FOR_STATISTICS };

const leavingOut = (bundle: string): Plugin => ({
  name: 'leaving-out',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /\.ts$/ }, ({ kind, path, resolveDir }) => {
      const source = relative(rootPath, resolve(resolveDir, path));
      return kind === 'dynamic-import' && LEFT_OUT[bundle]?.test(source) ? { path: source, namespace: 'left-out' } : undefined;
    });
    onLoad({ filter: /./, namespace: 'left-out' }, ({ path }) => ({ contents: `throw new Error('${path} is not in ${bundle}')` }));
  },
});

/** Whose store addons travel: an archive packed on one kind of machine is installed on others, and 0.5 MB each is little. */
const PLATFORMS = /^(linux|darwin)/;

/** What koffi loads of itself; the rest of the package is its source. */
const koffiLoader = ['package.json', 'LICENSE.txt', 'index.cjs', 'src/koffi/index.cjs', 'src/koffi/src/static.cjs'];

/**
 * The native store addon looks for `prebuilds/` beside the code that loads it, which is the bundle. koffi is asked for
 * as a package, because the program does without where it is missing (node/media/udp-linux-calls.ts). Its addon is 2 MB
 * for each kind of machine and npm installs one: dist/ holds that, the archive of `npm pack` leaves it to npm
 * (package.json: files, optionalDependencies), and where there is none the bundle sends media packet by packet.
 */
function copyAddons(): void {
  const packages = join(rootPath, 'node_modules');
  const prebuilds = join(packages, 'classic-level', 'prebuilds');
  for (const platform of readdirSync(prebuilds).filter((name) => PLATFORMS.test(name)))
    cpSync(join(prebuilds, platform), join(distPath, 'prebuilds', platform), { recursive: true });
  const addon = join('@koromix', `koffi-${process.platform}-${process.arch}`);
  const hasAddon = existsSync(join(packages, addon));
  if (!hasAddon) out('koffi has no addon here; the bundle will send and receive through node:dgram');
  for (const path of [...koffiLoader.map((file) => join('koffi', file)), ...(hasAddon ? [addon] : [])])
    cpSync(join(packages, path), join(distPath, 'node_modules', path), { recursive: true });
}

/**
 * Packages that a worker asks for when a run needs them, with what they load of themselves. The addon of
 * node-datachannel travels as koffi's does; without it, data channels are refused.
 */
const askedFor: Readonly<Record<string, readonly string[]>> = {
  'node-datachannel': ['package.json', 'LICENSE', 'dist/cjs/lib/*.cjs'],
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

function copyAskedFor(): void {
  const patterns = Object.entries(askedFor).flatMap(([name, files]) => files.map((file) => `${name}/${file}`));
  const packages = join(rootPath, 'node_modules');
  for (const path of globSync(patterns, { cwd: packages })) cpSync(join(packages, path), join(distPath, 'node_modules', path));
}

/** The solver's WebAssembly, which its loader looks for beside itself. */
const copySolver = (): void => cpSync(join(rootPath, 'node_modules/highs/build/highs.wasm'), join(distPath, 'highs.wasm'));

rmSync(distPath, { recursive: true, force: true });
mkdirSync(distPath, { recursive: true });
copyAddons();
copyAskedFor();
copySolver();
// Machines that boot run it before they have a Node; the seed looks for it beside its program
// (bootstrap/bundle-server.ts).
cpSync(join(rootPath, 'bootstrap', 'spread.py'), join(distPath, 'spread.py'));
if (!options['no-page']) {
  const { buildPage } = await import('./build-page.ts');
  await buildPage(join(distPath, 'console'));
}
for (const [source, bundle] of entries) {
  const outfile = join(distPath, bundle);
  if (!existsSync(join(rootPath, source))) {
    out(`${source} is not there; ${bundle} not built`);
    continue;
  }
  await build({
    absWorkingDir: rootPath,
    entryPoints: [{ in: source, out: bundle.replace(/\.mjs$/, '') }],
    outdir: distPath,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    // Compiling is the largest part of a process's start, so each command compiles only the chunks that it imports. They
    // lie beside the entry file, because code in them finds the worker and the addons relative to itself.
    splitting: bundle === 'quilt-swarm.mjs' || bundle === 'worker.mjs',
    chunkNames: 'part-[hash]',
    platform: 'node',
    format: 'esm',
    target: 'node24',
    banner: { js: banner },
    define: { __dirname: 'bundleDirname', __filename: 'bundleFilename' },
    plugins: [generatedRegistry, lateBundles, cheaperPackages, ...(bundle in LEFT_OUT ? [leavingOut(bundle)] : [])],
    // Names stay, so that a stack can be read; without comments and blanks a node holds 6 MB less. Node prints the
    // whole source line of an error that nobody caught, hence the limit.
    minifyWhitespace: true,
    minifySyntax: true,
    lineLimit: 160,
    legalComments: 'linked',
    logLevel: 'warning',
  });
  // As old as the oldest source can be that it holds: what is edited while it is built makes it stale
  // (node/quilt-swarm.mjs).
  utimesSync(outfile, startedMs / 1000, startedMs / 1000);
  out(`${relative(process.cwd(), outfile)}  ${(statSync(outfile).size / 1e6).toFixed(1)} MB`);
}
out(`built in ${wallNowMs() - startedMs} ms`);
