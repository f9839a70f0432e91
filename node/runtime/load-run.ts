// Turns a manifest into a runnable plan: every node fetches the bundle by hash, then unpacks, parses and expands it.
// The plan's hash must match the one that the operator signed, so a node with another version, or without what the
// scenario needs, fails before the start.

import { existsSync, rmSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fail, ok, type Problem, type Result } from '../base/errors.ts';
import { hostOf } from '../base/host-port.ts';
import type { Manifest, NodeId } from '../core/messages.ts';
import { targetsOf, unmaskedTargets } from '../plan/allowed-targets.ts';
import { makePlan, stripeCounts, withoutRows, withStripes } from '../plan/plan.ts';
import type { Plan } from '../plan/plan-types.ts';
import type { ValidScenario } from '../plan/scenario-types.ts';
import { areValidShardCounts } from '../plan/shard-for-nodes.ts';
import { BUILTIN_METRICS } from '../stats/metrics/builtin-metrics.ts';
import { HOST_METRICS } from '../stats/metrics/host-metrics.ts';
import type { MetricDeclaration, TypeMetrics } from '../stats/stats-types.ts';
import type { BlobStore } from './blobs.ts';
import type { RuntimeClock } from './dependencies.ts';
import { fetchExtras, offerExtras } from './extras/shared-extras.ts';
import { wait } from './runtime-clock.ts';
import { type Bundle, decodeBundle, unpackBundle } from './scenario-bundle.ts';

export interface LoadedRun {
  readonly manifest: Manifest;
  readonly bundle: Omit<Bundle, 'files'>;
  /** The folder with the bundle's files on this node. */
  readonly folder: string;
  /** The scenario's text with its credentials masked, for the run folder. */
  readonly maskedText: string;
  readonly scenario: ValidScenario;
  readonly plan: Plan;
  /** The programs that the scenario needs and this machine lacks. */
  readonly missingPrograms?: readonly Problem[];
  /** The names of targets that the operator's machine could not resolve. */
  readonly hostsToCheck?: readonly string[];
  readonly types: readonly TypeMetrics[];
}

/** Returns the metrics that thresholds can reference during the run. */
export const runMetricsOf = ({ types }: LoadedRun): MetricDeclaration[] => [
  ...types.flatMap(({ metrics }) => metrics),
  ...BUILTIN_METRICS,
  ...HOST_METRICS,
];

/** The scenario parser, bound to this machine's file system (app/plan/read-scenario.ts). */
export type ReadScenario = (source: {
  readonly text: string;
  readonly file: string;
  /** The base for relative paths in the scenario. With null, no file can be read. */
  readonly folder: string | null;
  readonly variables: Readonly<Record<string, string>>;
  /** Location of `extras/...`, if it is not in `folder`. */
  readonly extrasFolder?: string | null;
  /** True if `folder` is an unpacked bundle, which holds the derived files. Otherwise they are built. */
  readonly isUnpacked?: boolean;
  /** If true, every program counts as installed. */
  readonly assumesPrograms?: boolean;
  /** If false, a scenario with a script or a plug-in is refused, because checking it runs its code. Default: true. */
  readonly mayRunCode?: boolean;
}) => Promise<Result<ScenarioWithTypes>>;

export interface ScenarioWithTypes {
  readonly scenario: ValidScenario;
  readonly types: readonly TypeMetrics[];
  /** The files that were built for the bundle, by their paths in it. */
  readonly built?: ReadonlyMap<string, Uint8Array>;
}

export interface LoadRunInit {
  readonly manifest: Manifest;
  /** Returns the peers to fetch the bundle from. Called before every attempt, because a new node is still discovering peers. */
  readonly from: () => readonly NodeId[];
  readonly clock: RuntimeClock;
  readonly blobs: BlobStore;
  /** The coordinator may be the only node with the bundle, so fetching must outlast a stall of this length. */
  readonly coordinatorTimeoutMs: number;
  /** Bundles are unpacked below it. */
  readonly folder: string;
  readonly readScenario: ReadScenario;
  /** This machine's copy of what the scenario sees as ./extras. Without one, the node fetches it from its peers. */
  readonly extrasFolder?: string | undefined;
  /** Receives the scenario with the rows of its data files, which the result omits. */
  readonly onScenario?: (scenario: ValidScenario) => void;
}

/** A node that just joined may not yet be connected to a peer with the bundle. It keeps trying for this long. */
const DISCOVERY_MS = 8_000;
const ATTEMPT_MS = 1_000;
/** For this long, attempts in which a peer had the bundle but was busy do not count as failures. */
const BUSY_MS_MAX = 600_000;
/** A voter is connected to every node and must not query them all. */
const SOURCE_PEERS_MAX = 24;

/** Returns how long a node tries to fetch the bundle before it gives up. */
export const bundleRetryMs = (coordinatorTimeoutMs: number): number => DISCOVERY_MS + coordinatorTimeoutMs;

type BlobSources = Pick<LoadRunInit, 'from' | 'clock' | 'coordinatorTimeoutMs'>;

async function fetchWithRetries<T>(
  { from, clock, coordinatorTimeoutMs }: BlobSources,
  attempt: (peers: readonly NodeId[]) => Promise<Result<T>>,
): Promise<Result<T>> {
  const busyDeadlineMs = clock.nowMs() + BUSY_MS_MAX;
  for (let failures = 0; ;) {
    const fetched = await attempt([...new Set(from())].slice(0, SOURCE_PEERS_MAX));
    if (fetched.ok) return fetched;
    const isBusy = fetched.problems.some(({ code }) => code === 'QUILT_BLOB_BUSY') && clock.nowMs() < busyDeadlineMs;
    if (!isBusy && ++failures * ATTEMPT_MS >= bundleRetryMs(coordinatorTimeoutMs)) return fetched;
    await wait(clock, ATTEMPT_MS);
  }
}

export const fetchBundle = (init: BlobSources & Pick<LoadRunInit, 'manifest' | 'blobs'>): Promise<Result<Uint8Array>> =>
  fetchWithRetries(init, (peers) => init.blobs.fetch(init.manifest.bundleHash, peers));

/** Links the extras into the scenario's folder, unless the scenario has its own folder of that name. */
export function linkExtras(extrasFolder: string, folder: string): void {
  const linkPath = join(folder, 'extras');
  if (existsSync(linkPath)) return;
  // A node that was killed may have left a link to a folder that is gone.
  rmSync(linkPath, { force: true });
  symlinkSync(resolve(extrasFolder), linkPath);
}

interface Unpacked {
  readonly bundle: LoadedRun['bundle'];
  readonly folder: string;
}

/** Writes the bundle's files to disk and drops them from memory. */
function unpack(bytes: Result<Uint8Array>, { manifest, folder: parent, extrasFolder }: LoadRunInit): Result<Unpacked> {
  const decoded = bytes.ok ? decodeBundle(bytes.value) : bytes;
  if (!decoded.ok) return decoded;
  const { files: _, ...bundle } = decoded.value;
  try {
    const folder = unpackBundle(decoded.value, manifest.bundleHash, parent);
    if (extrasFolder !== undefined) linkExtras(extrasFolder, folder);
    return ok({ bundle, folder });
  } catch (error) {
    return fail({ code: 'QUILT_BUNDLE_UNPACK', message: `cannot write the scenario's files: ${(error as Error).message}` });
  }
}

const planDiffers = (message: string): Result<never> =>
  fail({ code: 'QUILT_PLAN_DIFFERS', message, hint: 'all nodes of a swarm must run the same version of quilt-swarm' });

/** Offers this machine's copy of the extras to the peers, or fetches one from them. */
async function shareExtras({ bundle: { extras }, folder }: Unpacked, init: LoadRunInit): Promise<Result<unknown>> {
  const { extrasFolder, blobs } = init;
  if (extras === undefined) return ok(null);
  if (extrasFolder !== undefined) return ok(offerExtras(extras, extrasFolder, blobs));
  const fetched = await fetchExtras(extras, folder, ({ hash, sizeBytes }) =>
    fetchWithRetries(init, (peers) => blobs.download(hash, sizeBytes, peers)),
  );
  if (fetched.ok) linkExtras(fetched.value, folder);
  return fetched;
}

/** Yields between steps, because each can be slow with a million rows, and a node that stops responding is declared down. */
export async function loadRun(init: LoadRunInit): Promise<Result<LoadedRun>> {
  const { manifest, readScenario, clock } = init;
  const unpacked = unpack(await fetchBundle(init), init);
  if (!unpacked.ok) return unpacked;
  const extras = await shareExtras(unpacked.value, init);
  if (!extras.ok) return extras;
  const { bundle, folder } = unpacked.value;
  const { scenarioFile, scenarioText, variables } = bundle;
  await clock.turn();
  const source = { text: scenarioText, file: scenarioFile, folder, variables, isUnpacked: true };
  const strict = await readScenario(source);
  // A node that only lacks programs can still vote and run the other groups.
  const parsed = strict.ok ? strict : await readScenario({ ...source, assumesPrograms: true });
  if (!parsed.ok) return parsed;
  const { scenario, types } = parsed.value;
  await clock.turn();
  const plan = makePlan(scenario);
  if (plan.hash !== manifest.planHash) {
    const [own, signed] = [plan.hash, manifest.planHash].map((hash) => hash.slice(0, 12));
    return planDiffers(`this node expands the scenario to plan ${own}, but the operator signed ${signed}`);
  }
  const stripes = manifest.stripes ?? stripeCounts(plan);
  if (!areValidShardCounts(plan, stripes)) return planDiffers('the shard counts in the manifest do not fit the groups of the scenario');
  await clock.turn();
  // Loaded lazily like the parser, which a node that is waiting for its run does not need.
  const { maskScenario } = await import('../scenario/mask-scenario.ts');
  const maskedText = maskScenario(scenarioText, scenario.secrets.values);
  const targets = unmaskedTargets(manifest.targets, scenario);
  init.onScenario?.(scenario);
  return ok({
    manifest: { ...manifest, targets },
    bundle,
    folder,
    maskedText,
    missingPrograms: strict.ok ? [] : strict.problems,
    hostsToCheck: targetsOf(scenario)
      .filter((_, index) => manifest.unresolvedTargets?.includes(index))
      .map(hostOf),
    scenario: withoutRows(scenario),
    plan: withStripes(scenario, plan, stripes),
    types,
  });
}
