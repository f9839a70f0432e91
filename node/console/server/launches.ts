// Cloud launch support for Catapult: the list of providers, the arguments of `launch`, and the cost and problems of a
// launch as `plan --on` and `launch` compute them. Nothing here provisions instances. Credentials are checked at most
// twice a minute.

import { cloudFiles, loadCloudType } from '../../../bootstrap/cloud-registry.ts';
import { isHostList, SSH } from '../../../bootstrap/host-list.ts';
import { INSTANCES_MAX } from '../../../bootstrap/launch-request.ts';
import { monotonicNowMs } from '../../adapters/clock.ts';
import { openClouds } from '../../app/launch/clouds.ts';
import { type CostFlags, costLines, costOfLaunch, type LaunchCost } from '../../app/launch/cost.ts';
import type { LaunchedPlan } from '../../app/launch/demand.ts';
import { formatOnFlags, type InstanceFlags } from '../../app/launch/instance-mix.ts';
import { committeeOf, hasRemoteInstances, type LayoutFlags } from '../../app/launch/layout.ts';
import { currentPrices } from '../../app/launch/price-tables.ts';
import { NO_HOST } from '../../app/launch/requests.ts';
import { parseAssumeFlags, withAssumptions } from '../../app/options/assume-option.ts';
import { type PlacedPlan, placeOnInstances } from '../../app/plan/placed-plan.ts';
import type { StartRecord } from '../../app/report/start-record.ts';
import type { Problem } from '../../base/errors.ts';
import type { CloudRow, CostView, InstancesPlan, InstancesRequest, ProviderCost } from '../protocol.ts';
import { problemView } from './error-response.ts';
import { flagValues } from './run-arguments.ts';

/** How long a credentials check is cached. */
const CACHE_MS = 30_000;
const CACHE_ENTRIES_MAX = 64;

/** Cached, because looking for credentials may wait for a metadata server to time out. */
const problemCache = new Map<string, { readonly untilMs: number; readonly problems: Promise<readonly Problem[]> }>();

function checkCloud(name: string): Promise<readonly Problem[]> {
  const cached = problemCache.get(name);
  if (cached !== undefined && cached.untilMs > monotonicNowMs()) return cached.problems;
  const problems = openClouds([name]).then((clouds) => (clouds.ok ? [] : clouds.problems));
  // Limit the cache, because the names are user input.
  if (problemCache.size >= CACHE_ENTRIES_MAX) problemCache.clear();
  problemCache.set(name, { untilMs: monotonicNowMs() + CACHE_MS, problems });
  return problems;
}

export async function cloudRows(): Promise<readonly CloudRow[]> {
  const names = Object.keys(await cloudFiles()).sort(
    (left, right) => Number(right === 'local') - Number(left === 'local') || (left < right ? -1 : 1),
  );
  return Promise.all(
    names.map(async (name): Promise<CloudRow> => {
      const [type, [problem]] = [await loadCloudType(name), await checkCloud(name)];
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

/** Launch options that the form has no field for, but that affect the plan or its cost. */
export type ExtraLaunchOptions = Pick<StartRecord, 'machinesMax' | 'seedOn' | 'reserveAddresses' | 'words'>;
const NO_EXTRA_OPTIONS: ExtraLaunchOptions = { machinesMax: INSTANCES_MAX, seedOn: [], reserveAddresses: false, words: [] };

const flagsOf = (
  { on, mix, spotSharePercent, host, maxCostUsd }: InstancesRequest,
  { machinesMax, reserveAddresses, seedOn, words: args }: ExtraLaunchOptions,
): InstanceFlags & LayoutFlags & CostFlags => ({
  maxCost: maxCostUsd ?? undefined,
  committee: flagValues(args, '--committee').map(Number).at(-1),
  seedOn,
  host: host ?? undefined,
  on,
  mix,
  spotPercent: spotSharePercent,
  machinesMax,
  reserveAddresses,
});

/** Returns the arguments that `plan` and `launch` share. */
export function planArgs({ on, mix, spotSharePercent }: InstancesRequest): readonly string[] {
  const spotArgs = mix.length > 0 && spotSharePercent > 0 ? ['--spot-percent', String(spotSharePercent)] : [];
  return [...on.flatMap((placement) => ['--on', placement]), ...mix.flatMap((location) => ['--mix', location]), ...spotArgs];
}

export const launchArgs = (machines: InstancesRequest): readonly string[] => [
  ...planArgs(machines),
  ...(machines.host === null ? [] : ['--host', machines.host]),
  ...(machines.maxCostUsd === null ? [] : ['--max-cost', String(machines.maxCostUsd)]),
];

export function costView(cost: LaunchCost): CostView {
  const { estimate, usdPerHour, runMs } = cost;
  const vendors = [...Map.groupBy(estimate.lines, ({ cloud }) => cloud)].map(([cloud, lines]): ProviderCost => {
    const sum = (select: (line: (typeof lines)[number]) => number): number => lines.reduce((total, line) => total + select(line), 0);
    const parts = { machinesUsd: sum((line) => line.machinesUsd + line.disksUsd), addressesUsd: sum((line) => line.addressesUsd) };
    const trafficUsd = sum((line) => line.egressUsd);
    const totalUsd = parts.machinesUsd + parts.addressesUsd + trafficUsd;
    return { cloud, machines: sum(({ count }) => count), ...parts, trafficUsd, totalUsd };
  });
  const { totalUsd, worstUsd, missing, notes } = estimate;
  return { vendors, totalUsd, worstUsd, usdPerHour, runMs, missing, notes, lines: costLines(cost) };
}

export interface InstancePlacement {
  readonly placed: PlacedPlan | null;
  readonly machines: InstancesPlan;
}

const unplaced = (problems: readonly Problem[]): InstancePlacement => ({
  placed: null,
  machines: { on: [], cost: null, problems: problems.map(problemView) },
});

/** Places the load on the instances, and returns the cost and all problems that `launch` detects before it contacts a provider. */
export async function planOnInstances(
  written: LaunchedPlan,
  machines: InstancesRequest,
  extra = NO_EXTRA_OPTIONS,
): Promise<InstancePlacement> {
  const assumeFlags = parseAssumeFlags(flagValues(extra.words, '--assume'));
  const assumed = assumeFlags.ok ? withAssumptions(written, assumeFlags.value) : assumeFlags;
  if (!assumed.ok) return unplaced(assumed.problems);
  const planned = assumed.value;
  const placed = await placeOnInstances(planned, flagsOf(machines, extra));
  if (!placed.ok) return unplaced(placed.problems);
  const requests = placed.value.layout?.requests ?? [];
  const cost = costOfLaunch(planned, requests, { reserveAddresses: extra.reserveAddresses, maxCost: machines.maxCostUsd ?? undefined });
  // Listed hosts need no inventory, and `launch` asks ssh hosts for this computer's address.
  const configuredClouds = new Set(requests.filter(({ region }) => !isHostList(region)).map(({ cloud }) => cloud));
  const problems = (await Promise.all([...configuredClouds].map(checkCloud))).flat();
  const needsHost = hasRemoteInstances(requests.filter(({ cloud }) => cloud !== SSH));
  if (needsHost && machines.host === null && committeeOf(requests).length === 0) problems.push(NO_HOST);
  problems.push(...cost.limitProblems);
  const on = placed.value.machines.map((request) => formatOnFlags([request]).replace(/^--on /, ''));
  return { placed: placed.value, machines: { on, cost: costView(cost), problems: problems.map(problemView) } };
}

/** Returns a problem unless the launch is free or costs no more than the user accepted. */
export function checkAcceptedCost(cost: CostView, agreedUsd: number | undefined): Problem | null {
  const isFree = cost.totalUsd === 0 && cost.missing.length === 0;
  if (isFree || (agreedUsd !== undefined && cost.totalUsd <= agreedUsd + 1e-6)) return null;
  const costText = cost.missing.length > 0 ? 'an unknown amount' : `about ${cost.totalUsd.toFixed(4)} USD`;
  const message =
    agreedUsd === undefined
      ? `this launch costs ${costText}, and the cost was not accepted`
      : `this launch costs ${costText}, which is more than was accepted`;
  return { code: 'QUILT_COST_AGREE', message, hint: 'review the plan again and accept its cost (agreedUsd)' };
}
