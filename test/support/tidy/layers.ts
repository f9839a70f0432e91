// The dependency rules of the source tree (docs/develop/architecture.md): the order of the layers, which code is pure, and
// where each third-party package may be used. Type-only imports count like any other, because a layer that uses another
// layer's types cannot be understood without it.

/** A layer may import only itself and the layers before it. */
export const LAYERS: readonly string[] = [
  'node/base',
  'node/stats',
  'node/plan',
  'node/api',
  'node/core',
  'node/protocols',
  'node/results',
  'node/faults',
  'node/scenario',
  'node/endpoints',
  'node/adapters',
  'node/runtime',
  'bootstrap',
  'node/app',
  'node/console',
  'node/target',
  'node/library',
  'node/cli',
  'node/main.ts',
  'tools',
];

/** The entries of node/results. Each may import only itself and the entries before it. */
const RESULT_STEPS: readonly string[] = ['schemas', 'storage', 'measure', 'judge', 'explain', 'summarize.ts', 'present'].map(
  (step) => `node/results/${step}`,
);

/** Code without I/O, clocks, randomness or promises, so that the simulator and the tests can drive it. */
const PURE: readonly string[] = [
  'node/base',
  'node/stats',
  'node/plan',
  'node/core',
  'node/results',
  'node/faults/scheduler',
  'node/protocols/media/sdp',
  ...['h323', 'hls', 'http', 'media', 'sip', 'websocket'].map((protocol) => `node/protocols/${protocol}/codec`),
  'node/scenario/schema.ts',
  ...['cloud-init', 'committee-boot', 'kill-timer', 'bundle/program-cache'].map((file) => `bootstrap/${file}.ts`),
  ...['address', 'ledger', 'manifest', 'resume', 'rotation'].map((file) => `node/results/storage/artifacts/${file}.ts`),
  'node/results/present/outputs/codec',
];

/** Exceptions within the pure folders. Where a path is in both lists, the more specific entry applies. */
const IMPURE: readonly string[] = [
  ...['programs', 'fast-paths', 'clock.ts', 'concurrency-limit.ts', 'gc-trigger.ts', 'target-timeout.ts', 'timer-wheel.ts'].map(
    (name) => `node/base/${name}`,
  ),
  ...['storage/artifacts', 'measure/sources', 'present/outputs', 'present/terminal'].map((folder) => `node/results/${folder}`),
  'node/core/ports.ts',
  'node/faults/scheduler/fault-executor.ts',
];

/** Each entry of these folders is a plug-in, which does not import its siblings. */
const PLUG_IN_FOLDERS: readonly string[] = ['node/endpoints', 'node/faults/types', 'node/adapters', 'bootstrap/clouds'];

const PAGE = 'node/console/page';
/** What the page shares with the console's server. */
const PAGE_PROTOCOL: readonly string[] = ['protocol', 'limits', 'completeness'].map((file) => `node/console/${file}.ts`);

const isWithin = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`);
const longestMatch = (path: string, folders: readonly string[]): number =>
  Math.max(0, ...folders.filter((folder) => isWithin(path, folder)).map(({ length }) => length));

export const layerOf = (path: string): string | undefined => LAYERS.find((layer) => isWithin(path, layer));
export const isPure = (path: string): boolean => longestMatch(path, PURE) > longestMatch(path, IMPURE);

/**
 * Returns the plug-in that a file belongs to: its folder and the first word that follows, so that `adapters/mesh.ts` and
 * `adapters/mesh/dial.ts` are one plug-in.
 */
function plugInOf(path: string): string | undefined {
  const folder = PLUG_IN_FOLDERS.find((candidate) => isWithin(path, candidate));
  return folder && `${folder}/${path.slice(folder.length + 1).split(/[/.-]/)[0]}`;
}

const resultStepOf = (path: string): number => RESULT_STEPS.findIndex((step) => isWithin(path, step));

/** Returns why `from` may not import `to` (both relative to the repository), or undefined if it may. */
export function importViolation(from: string, to: string): string | undefined {
  const importer = layerOf(from);
  if (importer === undefined) return undefined;
  const isAboveRuntime = LAYERS.indexOf(importer) > LAYERS.indexOf('node/runtime');
  if (to === 'package.json') return isAboveRuntime ? undefined : 'only the layers above the runtime read package.json';
  const imported = layerOf(to);
  if (imported === undefined) return `${to} is in no layer`;
  if (LAYERS.indexOf(imported) > LAYERS.indexOf(importer)) return `${importer} may not import the higher layer ${imported}: ${to}`;
  if (importer === 'node/results' && resultStepOf(from) < 0) return `${from} is in no step of the results pipeline`;
  if (importer === 'node/results' && resultStepOf(to) > resultStepOf(from)) return `a step may not import the later step of ${to}`;
  if (isPure(from) && !isPure(to)) return `pure code may not import ${to}`;
  if (isWithin(from, PAGE) && !isWithin(to, PAGE) && !isPure(to) && !PAGE_PROTOCOL.includes(to))
    return `the console's page runs in a browser and may not import ${to}`;
  const plugIn = plugInOf(to);
  if (plugIn === undefined || plugIn === plugInOf(from)) return undefined;
  if (plugInOf(from) !== undefined) return `a plug-in may not import another plug-in: ${to}`;
  // The worker's entry point assembles a process, as the application layer does for a node.
  if (isAboveRuntime || from === 'node/runtime/worker/worker.ts') return undefined;
  return `${importer} gets plug-ins from a registry or its dependencies, not by import: ${to}`;
}

interface PackageRule {
  packages: RegExp;
  /** The files and folders that may import the packages. */
  allowedIn: readonly string[];
}

const REMOTE_WRITE = 'node/results/present/outputs/codec/remote-write.ts';

/** Tests may import any package, so that they can implement a misbehaving peer. */
const PACKAGE_RULES: readonly PackageRule[] = [
  { packages: /^(libp2p|@libp2p\/.*|@chainsafe\/.*|@multiformats\/.*)$/, allowedIn: ['node/adapters'] },
  { packages: /^(level|classic-level|abstract-level)$/, allowedIn: ['node/adapters/store.ts', 'node/adapters/store-probe.ts'] },
  { packages: /^koffi$/, allowedIn: ['node/protocols/native'] },
  { packages: /^node-datachannel$/, allowedIn: ['node/protocols/webrtc/link/library-security.ts', 'tools/bench'] },
  { packages: /^@livekit\//, allowedIn: ['node/endpoints/webrtc/signalling/livekit'] },
  { packages: /^libopus-wasm$/, allowedIn: ['node/protocols/media/marks', 'node/app/media', 'node/target/mixer', 'tools'] },
  { packages: /^mediabunny$/, allowedIn: ['node/app/media/demuxer-main.ts'] },
  { packages: /^protobufjs$/, allowedIn: ['node/results/present/outputs/otlp-protobuf.ts', REMOTE_WRITE, 'scenarios'] },
  { packages: /^snappyjs$/, allowedIn: [REMOTE_WRITE] },
  { packages: /^get-east-asian-width$/, allowedIn: ['node/results/present/terminal/text.ts'] },
  { packages: /^pino$/, allowedIn: ['node/adapters/logger.ts'] },
  { packages: /^highs$/, allowedIn: ['node/adapters/integer-program.ts'] },
  {
    packages: /^@aws-sdk\/(client-s3|lib-storage)$/,
    allowedIn: ['node/adapters/s3-store.ts', 'node/adapters/s3-upload.ts', 'node/adapters/s3-routes.ts'],
  },
  { packages: /^(@aws-sdk\/(?!client-s3$|lib-storage$)|@google-cloud\/|@smithy\/|google-auth-library$)/, allowedIn: ['bootstrap/clouds'] },
];

/** Packages that do no I/O, read no clock and draw no random numbers. */
const PURE_PACKAGES =
  /^(zod|yaml|fflate|saxes|numfmt|@ipld\/dag-cbor|multiformats(\/.*)?|hdr-histogram-js|sdp-transform|hls-parser|get-east-asian-width|snappyjs|protobufjs(\/.*)?|node:(assert|buffer|util|path|path\/posix|string_decoder))$/;
/** The deterministic functions of node:crypto. */
const PURE_CRYPTO_NAMES = /^(type \w+|createHash|createHmac|createCipheriv|create(Public|Private)Key|verify|sign|timingSafeEqual|hash)$/;

/** Returns why a file may not import a package, or undefined if it may. */
export function packageViolation(path: string, specifier: string, names: readonly string[]): string | undefined {
  if (path.startsWith('test/')) return undefined;
  if (/^node:(process|timers(\/promises)?)$/.test(specifier)) return `${specifier}: use the global, so that restricted names can be found`;
  for (const { packages, allowedIn } of PACKAGE_RULES)
    if (packages.test(specifier) && longestMatch(path, allowedIn) === 0) return `${specifier} is allowed only in ${allowedIn.join(', ')}`;
  if (!isPure(path) || PURE_PACKAGES.test(specifier)) return undefined;
  if (specifier !== 'node:crypto') return `pure code may not import ${specifier}`;
  const imported = names.length === 0 ? ['everything'] : names.map((name) => name.replace(/ as .*/, ''));
  const impure = imported.filter((name) => !PURE_CRYPTO_NAMES.test(name));
  return impure.length === 0 ? undefined : `pure code may not import ${impure.join(', ')} from node:crypto`;
}
