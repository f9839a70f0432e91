// The layers (node/README.md) as a table: which folder is on which level, and what a level may import. The first row
// that matches a path decides. Level 0 is pure, 1 are the contracts, 2 the plug-ins (each file or folder a unit that
// knows no sibling), 3 the runtime, 4 the parts that put everything together. Type-only imports count like any other: a
// layer that knows the other's types cannot be understood without it.

export interface LayerRow {
  pattern: RegExp;
  level: 0 | 1 | 2 | 3 | 4;
  name: string;
}

export const layerTable: readonly LayerRow[] = [
  { pattern: /^node\/(base\/(clock|deadlines|turns)|goblin\/hands)\.ts$/, level: 1, name: 'contract' },
  { pattern: /^node\/(base|core|delivery|goblin|plan|report|wire)\//, level: 0, name: 'pure core' },
  { pattern: /^scenarios\/schema[^/]*\.ts$/, level: 0, name: 'scenario schema' },
  { pattern: /^bootstrap\/(cloud-init|committee-boot|kill-timer)\.ts$/, level: 0, name: 'cloud-init' },
  { pattern: /^node\/(endpoints\/endpoint|faults\/fault|metrics\/metric|worker\/protocol)\.ts$/, level: 1, name: 'contract' },
  { pattern: /^bootstrap\/(cloud|disk-size|own-tags|ticket|prices)\.ts$/, level: 1, name: 'contract' },
  { pattern: /^bootstrap\/(prices\/|cheapest-mix\.ts$)/, level: 1, name: 'prices' },
  { pattern: /^scenarios\//, level: 1, name: 'scenario reading' },
  { pattern: /^node\/media\//, level: 1, name: 'packet engine' },
  { pattern: /^node\/programs\//, level: 1, name: 'external programs' },
  { pattern: /^node\/calls\//, level: 1, name: 'participants of calls' },
  { pattern: /^node\/artifacts\/(address|ledger|manifest|pace|resume|rotation)\.ts$/, level: 0, name: 'artifact decisions' },
  { pattern: /^node\/artifacts\//, level: 1, name: 'artifacts' },
  { pattern: /^node\/outputs\/(output|address|sender|rows|row-file|summary-file|scrape)\.ts$/, level: 1, name: 'output contract' },
  { pattern: /^node\/metrics\/kit\//, level: 1, name: 'what metric sources share' },
  { pattern: /^node\/sip\//, level: 1, name: 'SIP stack' },
  { pattern: /^node\/h323\//, level: 1, name: 'H.323 stack' },
  { pattern: /^node\/http\//, level: 1, name: 'HTTP client' },
  { pattern: /^node\/websocket\//, level: 1, name: 'WebSocket client' },
  { pattern: /^node\/scout\//, level: 1, name: 'hosts under test' },
  { pattern: /^node\/hls\//, level: 1, name: 'player' },
  { pattern: /^node\/webrtc\//, level: 1, name: 'WebRTC stack' },
  { pattern: /^node\/(endpoints|faults|metrics|outputs|adapters)\//, level: 2, name: 'plug-in' },
  { pattern: /^bootstrap\/clouds\//, level: 2, name: 'cloud' },
  // The process entries put parts together, as main does for the node process.
  { pattern: /^node\/worker\/worker\.ts$/, level: 4, name: 'worker entry' },
  { pattern: /^node\/runtime\/registry-scan\.ts$/, level: 1, name: 'registry scan' },
  { pattern: /^node\/(runtime|worker)\//, level: 3, name: 'runtime' },
  { pattern: /^bootstrap\//, level: 4, name: 'bootstrap' },
  { pattern: /^node\/(main\.ts|commands\/)/, level: 4, name: 'commands' },
  { pattern: /^tools\//, level: 4, name: 'tools' },
];

export function layerOf(path: string): LayerRow | undefined {
  return layerTable.find((row) => row.pattern.test(path));
}

/**
 * The plug-in a file belongs to: its folder and the first word of what follows, so that `adapters/mesh.ts`,
 * `adapters/mesh-relay.ts` and `adapters/mesh/peers.ts` are one unit and may know each other.
 */
export function unitOf(path: string): string {
  const match = /^(.*?\/(?:endpoints|faults|metrics|outputs|adapters|clouds))\/([^/.-]+)/.exec(path);
  return match === null ? path : `${match[1]}/${match[2]}`;
}

const PAGE = 'tools/console/page/src/';

/** Why `from` may not import `to` (both relative to the repository), or undefined when it may. */
export function layerComplaint(from: string, to: string): string | undefined {
  // The page goes to a browser: it knows itself, the console's protocol, types of the core that reach it, and the pure
  // files by which page and terminal say the same of a run.
  if (
    from.startsWith(PAGE) &&
    !to.startsWith('tools/console/page/') &&
    !/^tools\/console\/(protocol|bounds|completeness)\.ts$/.test(to) &&
    !/^tools\/scoreboard\/(two-runs|outcome)\.ts$/.test(to) &&
    !/^node\/(base|core|goblin|plan|report)\//.test(to)
  )
    return `the console's page may not know ${to}`;
  const importer = layerOf(from);
  const imported = layerOf(to);
  if (importer === undefined) return undefined;
  if (to === 'package.json') return importer.level === 4 ? undefined : 'only commands and tools read package.json';
  if (imported === undefined) return `${to} is in no layer of test/support/tidy-layers.ts`;
  if (importer.level === 4) return undefined;
  if (importer.level === 2 && imported.level === 2) {
    return unitOf(from) === unitOf(to) ? undefined : `a ${importer.name} may not know its sibling ${to}`;
  }
  if (importer.level === 3 && imported.level === 2)
    return `the runtime reaches ${to} through the registry or its components, not by import`;
  if (imported.level > importer.level) {
    return `level ${importer.level} (${importer.name}) may not import level ${imported.level} (${imported.name}): ${to}`;
  }
  return undefined;
}

export interface PackageHome {
  pattern: RegExp;
  homes: RegExp;
  reason: string;
}

/** Third-party packages with one home each. Tests may import any: a hostile peer is written on the bare library. */
export const packageHomes: readonly PackageHome[] = [
  {
    pattern: /^(libp2p|@libp2p\/.*|@chainsafe\/.*|@multiformats\/.*)$/,
    homes: /^node\/adapters\//,
    reason: 'libp2p lives in node/adapters/',
  },
  {
    pattern: /^(level|classic-level|abstract-level)$/,
    homes: /^node\/adapters\/store(-\w+)?\.ts$/,
    reason: 'level lives in node/adapters/store.ts',
  },
  { pattern: /^koffi$/, homes: /^node\/media\//, reason: 'koffi (system calls) lives in node/media/' },
  {
    pattern: /^node-datachannel$/,
    homes: /^(node\/webrtc\/link\/library-security\.ts$|tools\/bench\/)/,
    reason: 'node-datachannel lives in node/webrtc/link/library-security.ts',
  },
  {
    pattern: /^@livekit\//,
    homes: /^node\/endpoints\/webrtc\/signalling\/livekit\//,
    reason: "LiveKit's messages live with its signalling",
  },
  { pattern: /^pino$/, homes: /^node\/adapters\/logger\.ts$/, reason: 'pino lives in node/adapters/logger.ts' },
  {
    pattern: /^highs$/,
    homes: /^node\/adapters\/integer-program\.ts$/,
    reason: 'the solver lives in node/adapters/integer-program.ts',
  },
  {
    pattern: /^@aws-sdk\/(client-s3|lib-storage)$/,
    homes: /^node\/adapters\/s3-\w+\.ts$/,
    reason: 'the S3 client lives in node/adapters/s3-*.ts',
  },
  {
    pattern: /^(@aws-sdk\/(?!client-s3$|lib-storage$)|@google-cloud\/|@smithy\/|google-auth-library$)/,
    homes: /^bootstrap\/clouds\//,
    reason: 'cloud SDKs live in bootstrap/clouds/',
  },
  { pattern: /^node:(process|timers(\/promises)?)$/, homes: /^$/, reason: 'use the global, so that the banned names below can be seen' },
];

/** What the pure level may import besides itself: nothing that does I/O, reads a clock or draws randomness. */
const purePackages =
  /^(zod|yaml|fflate|saxes|numfmt|@ipld\/dag-cbor|multiformats(\/.*)?|hdr-histogram-js|sdp-transform|hls-parser|node:(assert|buffer|util|path|path\/posix|string_decoder))$/;
/** Deterministic functions of node:crypto. */
const pureCryptoNames = /^(type \w+|createHash|createHmac|createCipheriv|create(Public|Private)Key|verify|sign|timingSafeEqual|hash)$/;

/** Why a file may not import a package, or undefined when it may. */
export function packageComplaint(path: string, specifier: string, names: readonly string[]): string | undefined {
  for (const { pattern, homes, reason } of packageHomes) {
    if (pattern.test(specifier) && !homes.test(path) && !path.startsWith('test/')) return `${specifier}: ${reason}`;
  }
  if (layerOf(path)?.level !== 0 || purePackages.test(specifier)) return undefined;
  if (specifier === 'node:crypto') {
    const impure =
      names.length === 0 ? ['everything'] : names.map((name) => name.replace(/ as .*/, '')).filter((name) => !pureCryptoNames.test(name));
    return impure.length === 0 ? undefined : `pure code may not take ${impure.join(', ')} from node:crypto`;
  }
  return `pure code may not import ${specifier}`;
}
