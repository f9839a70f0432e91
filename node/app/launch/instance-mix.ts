// Selects the instances of a launch: those in --on, or the cheapest mix that can generate the load in the --mix
// regions, found by an integer program over the price tables (bootstrap/cheapest-mix.ts). Groups with a `vendor` or
// region constraint get capacity there. The choice is printed as equivalent --on flags, so that it can be repeated or
// edited.

import { Option } from 'commander';
import { buildMixOffers, cheapestMix, type Mix, type MixArea } from '../../../bootstrap/cheapest-mix.ts';
import { isHostList } from '../../../bootstrap/host-list.ts';
import { INSTANCES_MAX, type LaunchRequest, parseLaunchRequests } from '../../../bootstrap/launch-request.ts';
import { vcpusOf } from '../../../bootstrap/prices.ts';
import { formatRequestSettings } from '../../../bootstrap/request-settings.ts';
import { solveIntegerProgram } from '../../adapters/integer-program.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { RosterMember } from '../../core/messages.ts';
import { wholeNumber, wholePercent } from '../finish.ts';
import { costOfLaunch, type LaunchedPlan } from './cost.ts';
import { currentPrices } from './price-tables.ts';

export interface InstanceFlags {
  readonly on: readonly string[];
  readonly mix: readonly string[];
  readonly spotPercent: number;
  readonly machinesMax: number;
  readonly reserveAddresses?: boolean;
}

/** Target CPU utilization. Declared costs are averages, and a saturated worker falls behind schedule. */
const CPU_UTILIZATION = 0.7;
const NETWORK_UTILIZATION = 0.5;
const PERCENT_MAX = 100;

const collect = (text: string, all: readonly string[]): readonly string[] => [...all, text];

export const instanceOptions = (): Option[] => [
  new Option(
    '--on <cloud:region:type=count>',
    'cloud instances to provision, your own machines as ssh:host,host, or pods as k8s:context/namespace=count; repeatable',
  )
    .argParser(collect)
    .default([], ''),
  new Option('--mix <cloud:region>', 'instead of --on, choose the cheapest instances in this region that can generate the load; repeatable')
    .argParser(collect)
    .default([], ''),
  new Option('--spot-percent <percent>', 'with --mix, maximum percentage of CPU cores on spot instances')
    .argParser(wholePercent(0, PERCENT_MAX))
    .default(0),
  new Option('--machines-max <count>', 'with --mix, maximum number of instances')
    .argParser(wholeNumber(1, INSTANCES_MAX))
    .default(INSTANCES_MAX),
];

/** Fails with QUILT_LAUNCH_REQUEST or QUILT_MIX_*. */
export async function selectInstances(planned: LaunchedPlan, flags: InstanceFlags): Promise<Result<readonly LaunchRequest[]>> {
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
  const unpriced = flags.mix.filter((location) => !isPriced(location));
  if (unpriced.length > 0)
    return fail({
      code: 'QUILT_MIX_NONE',
      message: `no prices for ${unpriced.join(', ')}`,
      hint: `prices are available for ${pricedRegions().join(', ')}`,
    });
  const mix = await findCheapestMix(planned, flags);
  return mix.ok ? ok(mix.value.parts.map(requestOf)) : mix;
}

const pricedRegions = (): string[] =>
  [...currentPrices().values()].flatMap(({ provider, regions }) => regions.map(({ region }) => `${provider}:${region}`));
const isPriced = (location: string): boolean => pricedRegions().includes(location);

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

async function findCheapestMix(planned: LaunchedPlan, flags: InstanceFlags): Promise<Result<Mix>> {
  const { shards, activeMax } = planned.plan;
  const coresOf = (all: typeof shards): number =>
    Math.max(1, Math.ceil(all.reduce((sum, { costMillicores }) => sum + costMillicores, 0) / 1000 / CPU_UTILIZATION));
  const areas = areasOf(planned, flags.mix, coresOf);
  if (!areas.ok) return areas;
  const cores = coresOf(shards);
  const { runMs, egressBps } = costOfLaunch(planned, [], false);
  const offers = buildMixOffers(currentPrices(), {
    regions: flags.mix,
    runS: runMs / 1000,
    endpointsPerCore: Math.max(1, Math.ceil(activeMax / cores)),
    egressBps,
    hasAddress: true,
    networkUtilizationMax: NETWORK_UTILIZATION,
  });
  const requirements = {
    cores,
    endpoints: activeMax,
    areas: areas.value,
    spotPercentMax: flags.spotPercent,
    machinesMax: flags.machinesMax,
  };
  return cheapestMix(offers, requirements, solveIntegerProgram);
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
    const endpoints = shards.reduce((sum, { kind, activeMax }) => sum + (kind === 'endpoints' ? activeMax : 0), 0);
    areas.push({ name, regions: locations.filter(fits), cores: coresOf(shards), endpoints });
  }
  return problems.length > 0 ? fail(...problems) : ok(areas);
}

/** Returns the instances as swarm members, for shard placement. `defaultCores` applies to types of unknown size. */
export function plannedMembersOf(requests: readonly LaunchRequest[], types: readonly string[], defaultCores: number): RosterMember[] {
  const counts = new Map<string, number>();
  return requests.flatMap((request) => {
    // Several requests can name the same region, and the assignment tells nodes apart by name.
    const place = `${request.cloud} ${request.region}`;
    const before = counts.get(place) ?? 0;
    counts.set(place, before + request.count);
    const cores = vcpusOf(currentPrices().get(request.cloud), request.machineTypes) ?? defaultCores;
    const labels = { vendor: request.cloud, region: request.region };
    const capabilities = { types, cores, memoryMb: 0, capacityMillicores: Math.floor(cores * 1000), labels };
    return Array.from({ length: request.count }, (_, index) => {
      const node = `${place} ${before + index + 1}`;
      return { node, voter: true, role: 'load', capabilities };
    });
  });
}
