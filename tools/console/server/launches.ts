// Rented machines for Catapult: which clouds there are and what stands in the way of renting there, the words of
// `launch`, and what a launch would cost and why it would be refused, as `plan --on` and `launch` themselves say it.
// Nothing here asks a vendor for machines; whether there are credentials is asked at most twice a minute.

import { INSTANCES_MAX } from '../../../bootstrap/launch-request.ts';
import { refusedByCost } from '../../../bootstrap/prices.ts';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import type { Problem } from '../../../node/base/errors.ts';
import { openClouds } from '../../../node/commands/parts/clouds.ts';
import { costLines, costOfLaunch, type LaunchCost, type LaunchedPlan } from '../../../node/commands/parts/launch-cost.ts';
import { committeeOf, isFar, type LayoutFlags } from '../../../node/commands/parts/launch-layout.ts';
import { NO_HOST } from '../../../node/commands/parts/launch-orders.ts';
import { type MachineFlags, wordsOf } from '../../../node/commands/parts/machine-mix.ts';
import { type PlacedPlan, placeOnMachines } from '../../../node/commands/parts/placed-plan.ts';
import { currentPrices } from '../../../node/commands/parts/price-tables.ts';
import { cloudFiles, loadCloudType } from '../../../node/runtime/cloud-registry.ts';
import type { CloudRow, CostView, MachinesPlan, MachinesRequest, VendorCost } from '../protocol.ts';
import { problemView } from './problem-view.ts';

/** Somebody sets credentials and looks again: not later than this. */
const KNOWN_MS = 30_000;
const NAMES_MAX = 64;

/** Opening a cloud looks for credentials, which may take a metadata server's silence. */
const opened = new Map<string, { readonly untilMs: number; readonly problems: Promise<readonly Problem[]> }>();

function problemsOfCloud(name: string): Promise<readonly Problem[]> {
  const known = opened.get(name);
  if (known !== undefined && known.untilMs > monotonicNowMs()) return known.problems;
  const problems = openClouds([name]).then((clouds) => (clouds.ok ? [] : clouds.problems));
  // Names come from a form.
  if (opened.size >= NAMES_MAX) opened.clear();
  opened.set(name, { untilMs: monotonicNowMs() + KNOWN_MS, problems });
  return problems;
}

export async function cloudRows(): Promise<readonly CloudRow[]> {
  const names = Object.keys(await cloudFiles()).sort(
    (left, right) => Number(right === 'local') - Number(left === 'local') || (left < right ? -1 : 1),
  );
  return Promise.all(
    names.map(async (name): Promise<CloudRow> => {
      const [type, [problem]] = [await loadCloudType(name), await problemsOfCloud(name)];
      const table = currentPrices().get(name);
      const regions = (table?.regions ?? []).map(({ region }) => ({
        region,
        machineTypes: (table?.machines ?? [])
          .filter((machine) => machine.region === region && !machine.isNamedOnly)
          .map(({ machineType }) => machineType),
      }));
      return {
        name,
        regions,
        problem: problem === undefined ? null : problemView(problem),
        summary: type.ok ? type.value.summary : '',
        hasSpot: type.ok && type.value.markets.includes('spot'),
      };
    }),
  );
}

/** What the form has no field for, and what costs or counts all the same. */
export interface BeyondForm {
  readonly with: readonly string[];
  readonly machinesMax: number;
  readonly seedOn: readonly string[];
  readonly reserveAddresses: boolean;
  /** The command line, for flags that the record of a start has no field for. */
  readonly words: readonly string[];
}
const NOTHING_BEYOND: BeyondForm = { with: [], machinesMax: INSTANCES_MAX, seedOn: [], reserveAddresses: false, words: [] };

function committeeIn(words: readonly string[]): number | undefined {
  const size = /(?:^|\n)--committee[=\n](\d)(?:\n|$)/.exec(words.join('\n'))?.[1];
  return size === undefined ? undefined : Number(size);
}

const flagsOf = (
  { on, mix, spotSharePercent, host }: MachinesRequest,
  { machinesMax, reserveAddresses, seedOn, words }: BeyondForm,
): MachineFlags & LayoutFlags => ({
  committee: committeeIn(words),
  seedOn,
  host: host ?? undefined,
  on,
  mix,
  spotShare: spotSharePercent,
  machinesMax,
  reserveAddresses,
});

/** For `plan`, and with what only `launch` takes. */
export function planWords({ on, mix, spotSharePercent }: MachinesRequest): readonly string[] {
  const share = mix.length > 0 && spotSharePercent > 0 ? ['--spot-share', String(spotSharePercent)] : [];
  return [...on.flatMap((word) => ['--on', word]), ...mix.flatMap((place) => ['--mix', place]), ...share];
}

export const launchWords = (machines: MachinesRequest): readonly string[] => [
  ...planWords(machines),
  ...(machines.host === null ? [] : ['--host', machines.host]),
  ...(machines.maxCostUsd === null ? [] : ['--max-cost', String(machines.maxCostUsd)]),
];

export function costView(cost: LaunchCost): CostView {
  const { estimate, usdPerHour, runMs } = cost;
  const vendors = [...Map.groupBy(estimate.lines, ({ cloud }) => cloud)].map(([cloud, lines]): VendorCost => {
    const sum = (of: (line: (typeof lines)[number]) => number): number => lines.reduce((total, line) => total + of(line), 0);
    const parts = { machinesUsd: sum((line) => line.machinesUsd + line.disksUsd), addressesUsd: sum((line) => line.addressesUsd) };
    const trafficUsd = sum((line) => line.egressUsd);
    const totalUsd = parts.machinesUsd + parts.addressesUsd + trafficUsd;
    return { cloud, machines: sum(({ count }) => count), ...parts, trafficUsd, totalUsd };
  });
  const { totalUsd, worstUsd, missing, notes } = estimate;
  return { vendors, totalUsd, worstUsd, usdPerHour, runMs, missing, notes, lines: costLines(cost) };
}

export interface InstancePlan {
  readonly placed: PlacedPlan | null;
  readonly machines: MachinesPlan;
}

/**
 * Where the load would be on these machines, and everything that `launch` would refuse them for before it asks anybody.
 */
export async function planOnMachines(planned: LaunchedPlan, machines: MachinesRequest, beyond = NOTHING_BEYOND): Promise<InstancePlan> {
  const placed = await placeOnMachines(planned, flagsOf(machines, beyond));
  if (!placed.ok) return { placed: null, machines: { on: [], cost: null, problems: placed.problems.map(problemView) } };
  const all = placed.value.layout?.requests ?? [];
  const cost = costOfLaunch(planned, all, beyond.reserveAddresses, { maxCostUsd: machines.maxCostUsd ?? undefined });
  const problems = (await Promise.all([...new Set(all.map(({ cloud }) => cloud))].map(problemsOfCloud))).flat();
  if (isFar(all) && machines.host === null && committeeOf(all).length === 0) problems.push(NO_HOST);
  if (machines.maxCostUsd !== null) problems.push(...refusedByCost(cost.estimate, machines.maxCostUsd));
  const on = placed.value.machines.map((request) => wordsOf([request]).replace(/^--on /, ''));
  return { placed: placed.value, machines: { on, cost: costView(cost), problems: problems.map(problemView) } };
}

/** More than was agreed to is a launch that nobody agreed to. */
export function disagreement(cost: CostView, agreedUsd: number | undefined): Problem | null {
  const isFree = cost.totalUsd === 0 && cost.missing.length === 0;
  if (isFree || (agreedUsd !== undefined && cost.totalUsd <= agreedUsd + 1e-6)) return null;
  const about = cost.missing.length > 0 ? 'what nobody here knows' : `about ${cost.totalUsd.toFixed(4)} USD`;
  const message =
    agreedUsd === undefined ? `this launch costs ${about}, and nobody agreed to it` : `this launch costs ${about}, and less was agreed to`;
  return { code: 'QUILT_COST_AGREE', message, hint: 'look at the plan again, and agree to what it shows (agreedUsd)' };
}
