// From the manifest to something that can run: the bundle is fetched by its hash, unpacked, parsed and expanded by the
// same code on every node. The plan's hash must be the one that the operator signed: a node of another version, or
// without what the scenario needs, says so before the start.

import { existsSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fail, ok, type Result } from '../base/errors.ts';
import type { Manifest, NodeId } from '../core/messages.ts';
import { isValidCut } from '../plan/cut-for-nodes.ts';
import { makePlan, stripeCounts, withoutRows, withStripes } from '../plan/plan.ts';
import type { Plan } from '../plan/plan-types.ts';
import type { ValidScenario } from '../plan/scenario-types.ts';
import { BUILTIN_METRICS } from '../report/builtin-metrics.ts';
import { HOST_METRICS } from '../report/host-metrics.ts';
import type { MetricDeclaration, TypeMetrics } from '../report/stats-types.ts';
import type { Blobs } from './blobs.ts';
import { type Bundle, decodeBundle, unpackBundle } from './bundle.ts';
import type { RuntimeClock } from './components.ts';
import { wait } from './runtime-clock.ts';

export interface LoadedRun {
  readonly manifest: Manifest;
  readonly bundle: Omit<Bundle, 'files'>;
  /** Where the bundle's files are on this node. */
  readonly folder: string;
  readonly scenario: ValidScenario;
  readonly plan: Plan;
  readonly types: readonly TypeMetrics[];
}

/** What thresholds can ask for while the load runs. */
export const metricsOf = ({ types }: LoadedRun): MetricDeclaration[] => [
  ...types.flatMap(({ metrics }) => metrics),
  ...BUILTIN_METRICS,
  ...HOST_METRICS,
];

/** The parser with what it asks of this machine (commands/parts/read-scenario.ts). */
export type ReadScenario = (source: {
  readonly text: string;
  readonly file: string;
  /** Relative paths in the scenario are relative to it. */
  readonly folder: string;
  readonly variables: Readonly<Record<string, string>>;
  /** Where `extras/...` is when it does not lie in `folder`. */
  readonly extrasFolder?: string | null;
}) => Promise<Result<{ readonly scenario: ValidScenario; readonly types: readonly TypeMetrics[] }>>;

export interface LoadRunInit {
  readonly manifest: Manifest;
  /** Whom to ask for the bundle; asked anew before every attempt, since a young node learns of peers by the moment. */
  readonly from: () => readonly NodeId[];
  readonly clock: RuntimeClock;
  readonly blobs: Blobs;
  /** Bundles are unpacked below it. */
  readonly folder: string;
  readonly readScenario: ReadScenario;
  /** Simulator builds that came with the program; the scenario sees them as ./extras. */
  readonly extrasFolder?: string | undefined;
}

/**
 * A node that joined a moment ago may not be connected to anybody who has the bundle; after this many seconds it says
 * that it cannot run.
 */
const ATTEMPTS_MAX = 8;
const ATTEMPT_MS = 1_000;
/** Attempts in which a peer had the bundle but was busy do not count, for this long. */
const BUSY_MS_MAX = 600_000;
/** A voter is connected to every node, and must not ask them all. */
const PEERS_ASKED_MAX = 24;

export async function fetchBundle({
  manifest,
  from,
  blobs,
  clock,
}: Pick<LoadRunInit, 'manifest' | 'from' | 'blobs' | 'clock'>): Promise<Result<Uint8Array>> {
  const patientUntilMs = clock.nowMs() + BUSY_MS_MAX;
  for (let failures = 0; ; ) {
    const bytes = await blobs.fetch(manifest.bundleHash, [...new Set(from())].slice(0, PEERS_ASKED_MAX));
    if (bytes.ok) return bytes;
    const isBusy = bytes.problems.some(({ code }) => code === 'QUILT_BLOB_BUSY') && clock.nowMs() < patientUntilMs;
    if (!isBusy && ++failures >= ATTEMPTS_MAX) return bytes;
    await wait(clock, ATTEMPT_MS);
  }
}

/** A folder of that name that came with the scenario is the scenario's. */
export function linkExtras(extrasFolder: string, folder: string): void {
  const at = join(folder, 'extras');
  if (!existsSync(at)) symlinkSync(resolve(extrasFolder), at);
}

interface Unpacked {
  readonly bundle: LoadedRun['bundle'];
  readonly folder: string;
}

/** Its files are on the disk then, and only there. */
function unpack(bytes: Uint8Array, { manifest, folder: parent, extrasFolder }: LoadRunInit): Result<Unpacked> {
  const decoded = decodeBundle(bytes);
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

const fetchAndUnpack = async (init: LoadRunInit): Promise<Result<Unpacked>> => {
  const bytes = await fetchBundle(init);
  return bytes.ok ? unpack(bytes.value, init) : bytes;
};

/** With a million rows each step takes a while, and others wait to be answered: a silent node is taken for lost. */
export async function loadRun(init: LoadRunInit): Promise<Result<LoadedRun>> {
  const { manifest, readScenario, clock } = init;
  const unpacked = await fetchAndUnpack(init);
  if (!unpacked.ok) return unpacked;
  const { bundle, folder } = unpacked.value;
  const { scenarioFile, scenarioText, variables } = bundle;
  await clock.turn();
  const read = await readScenario({ text: scenarioText, file: scenarioFile, folder, variables });
  if (!read.ok) return read;
  const { scenario, types } = read.value;
  await clock.turn();
  const plan = makePlan(scenario);
  if (plan.hash !== manifest.planHash) {
    return fail({
      code: 'QUILT_PLAN_DIFFERS',
      message: `this node expands the scenario to plan ${plan.hash.slice(0, 12)}, the operator signed ${manifest.planHash.slice(0, 12)}`,
      hint: 'all nodes of a swarm must run the same version of quilt-swarm',
    });
  }
  const stripes = manifest.stripes ?? stripeCounts(plan);
  if (!isValidCut(plan, stripes)) {
    return fail({
      code: 'QUILT_PLAN_DIFFERS',
      message: 'the shard counts in the manifest do not fit the groups of the scenario',
      hint: 'all nodes of a swarm must run the same version of quilt-swarm',
    });
  }
  await clock.turn();
  return ok({ manifest, bundle, folder, scenario: withoutRows(scenario), plan: withStripes(scenario, plan, stripes), types });
}
