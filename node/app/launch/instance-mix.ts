// Selects the instances of a launch: those in --on, or the cheapest mix that can generate the load in the --mix
// regions, found by an integer program over the price tables (bootstrap/cheapest-mix.ts) and checked by utilization.ts.
// Groups with a `vendor` or region constraint get capacity there. The choice is printed as equivalent --on flags, so
// that it can be repeated or edited.

import { Option } from 'commander';
import { buildMixOffers, cheapestMix, type Mix, type MixArea, type MixOffer } from '../../../bootstrap/cheapest-mix.ts';
import type { CloudError, CloudErrorCause } from '../../../bootstrap/cloud.ts';
import { isHostList } from '../../../bootstrap/host-list.ts';
import { type InstanceSize, instanceSizeOf } from '../../../bootstrap/instance-size.ts';
import { INSTANCES_MAX, type LaunchRequest, parseLaunchRequests } from '../../../bootstrap/launch-request.ts';
import { offeredTypes } from '../../../bootstrap/prices/upper-bound.ts';
import { formatRequestSettings } from '../../../bootstrap/request-settings.ts';
import { solveIntegerProgram } from '../../adapters/integer-program.ts';
import { err } from '../../adapters/terminal.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { Shard } from '../../plan/plan-types.ts';
import { sum } from '../../stats/numbers.ts';
import { repeated, wholeNumber, wholePercent } from '../finish.ts';
import { assumeOption } from '../options/assume-option.ts';
import { type CostFlags, costOfLaunch } from './cost.ts';
import { groupDemandsOf, type LaunchedPlan, RESOURCES, type Resources, shardDemands } from './demand.ts';
import { type LayoutFlags, planLayout } from './layout.ts';
import { currentPrices } from './price-tables.ts';
import { instanceFitOf, ratioOf, usableOf } from './utilization.ts';

export interface InstanceFlags {
  readonly on: readonly string[];
  readonly mix: readonly string[];
  readonly spotPercent: number;
  readonly machinesMax: number;
  readonly reserveAddresses?: boolean;
  /** Set after a provider has rejected the instances that memory and bandwidth need. */
  readonly isSizedByCpu?: boolean;
}

type SelectionFlags = InstanceFlags & LayoutFlags & CostFlags;

/** Declared costs are averages, and a saturated worker falls behind schedule. The other estimates may be 20 % too low. */
const UTILIZATION_PLANNED: Resources = { cores: 0.7, memoryBytes: 0.8, sentBps: 0.8, receivedBps: 0.8 };
const MARGINS = [1, 1.03, 1.1, 1.25, 1.5, 2, 4];
const PERCENT_MAX = 100;

export const instanceOptions = (): Option[] => [
  new Option(
    '--on <cloud:region:type=count>',
    'cloud instances to provision, your own machines as ssh:host,host, or pods as k8s:context/namespace=count; repeatable',
  )
    .argParser(repeated)
    .default([], ''),
  new Option('--mix <cloud:region>', 'instead of --on, choose the cheapest instances in this region that can generate the load; repeatable')
    .argParser(repeated)
    .default([], ''),
  new Option('--spot-percent <percent>', 'with --mix, maximum percentage of CPU cores on spot instances')
    .argParser(wholePercent(0, PERCENT_MAX))
    .default(0),
  new Option('--machines-max <count>', 'with --mix, maximum number of instances')
    .argParser(wholeNumber(1, INSTANCES_MAX))
    .default(INSTANCES_MAX),
  assumeOption(),
];

/** Fails with QUILT_LAUNCH_REQUEST or QUILT_MIX_*. */
export async function selectInstances(planned: LaunchedPlan, flags: SelectionFlags): Promise<Result<readonly LaunchRequest[]>> {
  if (flags.mix.length === 0) return parseLaunchRequests(flags.on);
  if (flags.on.length > 0)
    return fail({
      code: 'QUILT_MIX_NEED',
      message: '--on and --mix cannot be combined',
      hint: 'either specify the instances with --on, or let --mix choose them',
    });
  const invalid = flags.mix.find((location) => !/^[a-z][a-z0-9-]*:[A-Za-z0-9][A-Za-z0-9._-]*$/.test(location));
  if (invalid !== undefined)
    return fail({ code: 'QUILT_MIX_NEED', message: `invalid --mix ${invalid}`, hint: 'use CLOUD:REGION, for example aws:us-east-1' });
  const unpriced = flags.mix.filter((location) => !hasOffers(location));
  if (unpriced.length > 0)
    return fail({
      code: 'QUILT_MIX_NONE',
      message: `no prices for ${unpriced.join(', ')}`,
      hint: '--mix takes a region of aws or gce, such as aws:us-east-2; name other instances with --on',
    });
  return chooseMix(planned, flags);
}

function hasOffers(location: string): boolean {
  const [cloud = '', region = ''] = location.split(':');
  const table = currentPrices().get(cloud);
  return table !== undefined && offeredTypes(table, region).length > 0;
}

const requestOf = ({ offer: { cloud, region, machineType, market }, machines }: Mix['parts'][number]): LaunchRequest => ({
  cloud,
  region,
  zones: [],
  machineTypes: [machineType],
  count: machines,
  // The capacity is needed even if no spot instance is available.
  markets: market === 'spot' ? ['spot', 'on-demand'] : ['on-demand'],
});

/** Returns the equivalent --on flags. */
export const formatOnFlags = (requests: readonly LaunchRequest[]): string =>
  requests
    .map(({ cloud, region, zones, machineTypes, count, markets, settings }) => {
      const suffix = formatRequestSettings(settings);
      if (isHostList(region)) return `--on ${cloud}:${region.slice(1)}${suffix}`;
      const market = markets.length > 1 ? '@spot+' : markets[0] === 'spot' ? '@spot' : '';
      return `--on ${cloud}:${[region, ...(zones.length > 0 ? [zones.join(',')] : [])].join('/')}:${machineTypes.join(',')}=${count}${market}${suffix}`;
    })
    .join(' ');

/** Returns the cores of a type that the demand needs. A swarm divides its load by cores, so the scarcest resource per core decides. */
const coresNeeded = (demand: Resources, size: InstanceSize): number =>
  Math.max(...RESOURCES.map((resource) => (demand[resource] * size.cores) / usableOf(size, resource) / UTILIZATION_PLANNED[resource]));

const isSufficient = (planned: LaunchedPlan, requests: readonly LaunchRequest[]): boolean =>
  instanceFitOf(planned, requests).utilizations.every(
    (each) => ratioOf(each) <= (each.resource === 'cores' ? 1 : UTILIZATION_PLANNED[each.resource]),
  );

/** Solves for instances that have `coresOf(shards)` cores wherever these shards may run. */
async function solveMix(
  planned: LaunchedPlan,
  flags: InstanceFlags,
  coresOf: (shards: readonly Shard[]) => number,
  isEligible = (_offer: MixOffer): boolean => true,
): Promise<Result<Mix>> {
  const { shards, activeMax } = planned.plan;
  const wholeCoresOf = (subset: readonly Shard[]): number => Math.max(1, Math.ceil(coresOf(subset)));
  const areas = areasOf(planned, flags.mix, wholeCoresOf);
  if (!areas.ok) return areas;
  const cores = wholeCoresOf(shards);
  const offers = offersFor(planned, flags, Math.max(1, Math.ceil(activeMax / cores))).filter(isEligible);
  const requirements = {
    cores,
    endpoints: activeMax,
    areas: areas.value,
    spotPercentMax: flags.spotPercent,
    machinesMax: flags.machinesMax,
  };
  return cheapestMix(offers, requirements, solveIntegerProgram);
}

function offersFor(planned: LaunchedPlan, { mix }: InstanceFlags, endpointsPerCore: number): readonly MixOffer[] {
  const { runMs, egressBps } = costOfLaunch(planned, []);
  return buildMixOffers(currentPrices(), { regions: mix, runS: runMs / 1000, endpointsPerCore, egressBps });
}

/**
 * Returns the cheapest mix in which every instance sustains its share, or null. The type that needs the most cores sets the number for
 * the whole mix, so each such number is tried with the types that need no more. A margin makes up for shards that divide unevenly.
 */
async function cheapestSufficientMix(planned: LaunchedPlan, flags: InstanceFlags): Promise<LaunchRequest[] | null> {
  const tables = currentPrices();
  const demandOf = shardDemands(planned.plan, groupDemandsOf(planned));
  const total = demandOf(planned.plan.shards);
  const sizeOf = ({ cloud, machineType, cores }: MixOffer): InstanceSize =>
    instanceSizeOf(tables.get(cloud), { machineTypes: [machineType] }, cores);
  const totalCoresOf = (offer: MixOffer): number => Math.ceil(coresNeeded(total, sizeOf(offer)));
  const limiting = new Map(offersFor(planned, flags, 1).map((offer) => [totalCoresOf(offer), sizeOf(offer)]));
  let best: Mix | null = null;
  for (const [totalCores, size] of [...limiting].sort(([one], [other]) => one - other)) {
    for (const margin of MARGINS) {
      const coresOf = (shards: readonly Shard[]): number => margin * coresNeeded(demandOf(shards), size);
      const mix = await solveMix(planned, flags, coresOf, (offer) => totalCoresOf(offer) <= totalCores);
      if (!mix.ok || (best !== null && mix.value.totalUsd >= best.totalUsd)) break;
      if (!isSufficient(planned, mix.value.parts.map(requestOf))) continue;
      best = mix.value;
      break;
    }
  }
  return best?.parts.map(requestOf) ?? null;
}

function isAccepted(planned: LaunchedPlan, requests: readonly LaunchRequest[], flags: SelectionFlags): boolean {
  const layout = planLayout(planned, requests, flags);
  return layout.ok && costOfLaunch(planned, layout.value.requests, flags).limitProblems.length === 0;
}

/** Memory and bandwidth rest on assumptions, so they never get a launch rejected: it then gets the instances for its CPU, and a warning. */
async function chooseMix(planned: LaunchedPlan, flags: SelectionFlags): Promise<Result<readonly LaunchRequest[]>> {
  const cpuMix = await solveMix(
    planned,
    flags,
    (shards) => sum(shards.map(({ costMillicores }) => costMillicores)) / 1000 / UTILIZATION_PLANNED.cores,
  );
  if (!cpuMix.ok) return cpuMix;
  const forCpu = cpuMix.value.parts.map(requestOf);
  if (flags.isSizedByCpu || isSufficient(planned, forCpu)) return ok(forCpu);
  const sufficient = await cheapestSufficientMix(planned, flags);
  const fallsBack = sufficient === null || (!isAccepted(planned, sufficient, flags) && isAccepted(planned, forCpu, flags));
  return ok(fallsBack ? forCpu : sufficient);
}

/** Other instances cannot help with credentials or a provider that is out of reach. A type that a region lacks is not found. */
const CAUSES_OF_SIZE: readonly (CloudErrorCause | undefined)[] = ['quota', 'capacity', 'invalid', 'not-found'];

/** Returns true, and says so, if a provider has rejected instances that --mix chose for memory or bandwidth. */
export async function triesSmallerMix(
  problems: readonly Problem[],
  planned: LaunchedPlan,
  load: readonly LaunchRequest[],
  flags: SelectionFlags,
): Promise<boolean> {
  const concernsInstances = (problem: Problem): boolean => CAUSES_OF_SIZE.includes((problem as Partial<CloudError>).cause);
  if (problems.length === 0 || flags.mix.length === 0 || !problems.every(concernsInstances)) return false;
  const forCpu = await chooseMix(planned, { ...flags, isSizedByCpu: true });
  if (!forCpu.ok || formatOnFlags(forCpu.value) === formatOnFlags(load)) return false;
  for (const { message } of problems) err(`trying fewer instances: ${message}`);
  return true;
}

/** Returns one area per set of constraints. Only the vendor and region labels can be satisfied by a provider. */
function areasOf({ plan }: LaunchedPlan, locations: readonly string[], coresOf: (shards: typeof plan.shards) => number): Result<MixArea[]> {
  const constrained = Map.groupBy(
    plan.shards.filter(({ constraints }) => Object.keys(constraints).length > 0),
    ({ constraints }) => JSON.stringify(Object.entries(constraints).sort()),
  );
  const areas: MixArea[] = [];
  const problems: Problem[] = [];
  for (const [key, shards] of constrained) {
    const requiredLabels = new Map(JSON.parse(key) as [string, string][]);
    const unsupportedLabel = [...requiredLabels.keys()].find((label) => label !== 'vendor' && label !== 'region');
    if (unsupportedLabel !== undefined) {
      const message = `part of the load requires instances with the label ${unsupportedLabel}=${requiredLabels.get(unsupportedLabel)}`;
      problems.push({
        code: 'QUILT_MIX_NEED',
        message,
        hint: '--mix supports only the vendor and region labels: specify the instances with --on',
      });
    }
    const fits = (location: string): boolean => {
      const [cloud, region] = location.split(':');
      return (requiredLabels.get('vendor') ?? cloud) === cloud && (requiredLabels.get('region') ?? region) === region;
    };
    const name = [...requiredLabels].map(([label, value]) => `${label} ${value}`).join(', ');
    const endpoints = Math.round(sum(shards.map(({ kind, activeMax }) => (kind === 'endpoints' ? activeMax : 0))));
    areas.push({ name, regions: locations.filter(fits), cores: coresOf(shards), endpoints });
  }
  return problems.length > 0 ? fail(...problems) : ok(areas);
}
