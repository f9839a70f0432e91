// `quilt-swarm prices`: shows the price tables that estimates use, and their age. --refresh downloads a provider's
// public price list, which needs no account, and current spot prices if there are credentials. Spot prices are cached
// for a week, and the others until newer ones exist.

import { Command } from 'commander';
import { loadCloudType } from '../../../bootstrap/cloud-registry.ts';
import type { FleetRegion } from '../../../bootstrap/fleet-record.ts';
import type { PriceTable, RegionPrice } from '../../../bootstrap/prices/table.ts';
import { boundText, exactPriceHint } from '../../../bootstrap/prices/upper-bound.ts';
import { formatAgeMonths, monthsSince } from '../../../bootstrap/prices.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import { useProxies } from '../../adapters/proxies.ts';
import { err, out, print } from '../../adapters/terminal.ts';
import { finishWithProblems, repeated } from '../../app/finish.ts';
import { openClouds } from '../../app/launch/clouds.ts';
import { cachePriceList, cacheSpotRows, currentPrices, readPriceCache, type SpotRow } from '../../app/launch/price-tables.ts';
import { ok, type Problem, type Result } from '../../base/errors.ts';
import { problemsIn } from '../../base/results.ts';

interface Flags {
  readonly refresh: readonly string[];
  readonly json?: boolean;
}

async function prices({ refresh, json }: Flags): Promise<void> {
  const problems: Problem[] = [];
  for (const location of refresh) problems.push(...(await refreshRegion(location)));
  if (problems.length > 0) return finishWithProblems(problems);
  const tables = [...currentPrices().values()].filter(({ isOwn }) => isOwn !== true);
  if (json) return out(JSON.stringify(tables));
  const spotDays = new Map(readPriceCache().spot.map((row) => [`${row.cloud} ${row.region} ${row.machineType}`, dayOf(row.readWallMs)]));
  for (const table of tables) {
    print(`${table.provider}, prices as of ${ageOf(table.asOf)}. ${table.note}`);
    print(`  from ${table.source}`);
    for (const location of table.regions) printRegion(table, location, spotDays);
    if (table.upperBound) print(`  upper bound for missing prices: ${boundText(table.upperBound)}. ${table.upperBound.source}`);
  }
}

const dayOf = (wallMs: number): string => new Date(wallMs).toISOString().slice(0, 10);

function ageOf(asOf: string): string {
  const months = monthsSince(asOf, wallNowMs());
  return months === 0 ? asOf : `${asOf} (${formatAgeMonths(months)})`;
}

function printRegion(table: PriceTable, location: RegionPrice, spotDays: ReadonlyMap<string, string>): void {
  const { region, asOf, egressUsdPerGB, addressUsdPerHour, diskUsdPerGBMonth } = location;
  const disk = diskUsdPerGBMonth === undefined ? '' : `, disk ${diskUsdPerGBMonth} USD per GB-month`;
  const age = asOf === undefined ? '' : `, as of ${ageOf(asOf)}`;
  print(`  ${region}: traffic ${egressUsdPerGB} USD per GB, public address ${addressUsdPerHour} USD per hour${disk}${age}`);
  const typePrices = table.machines.filter((each) => each.region === region);
  for (const { machineType, vcpus, onDemandUsdPerHour, spotUsdPerHour } of typePrices.filter(({ isNamedOnly }) => !isNamedOnly)) {
    const day = spotDays.get(`${table.provider} ${region} ${machineType}`);
    const spot = spotUsdPerHour === undefined ? '' : `, spot at most ${spotUsdPerHour}${day === undefined ? '' : ` (read ${day})`}`;
    print(`    ${machineType.padEnd(18)} ${vcpus} cores  ${onDemandUsdPerHour} USD per hour${spot}`);
  }
  const others = typePrices.filter(({ isNamedOnly }) => isNamedOnly).length;
  if (others > 0) print(`    and ${others} more that --on accepts; --json lists all`);
}

/** Succeeds if either the public list or the spot prices could be read, and warns about the other. */
async function refreshRegion(text: string): Promise<readonly Problem[]> {
  const [, cloud, region] = /^([a-z][a-z0-9-]*):([A-Za-z0-9._-]+)$/.exec(text) ?? [];
  const table = currentPrices().get(cloud ?? '');
  if (cloud === undefined || region === undefined || table === undefined || table.isOwn)
    return [regionProblem(`there is no price table for ${text}`, 'use CLOUD:REGION as listed by `quilt-swarm prices`')];
  const type = await loadCloudType(cloud);
  if (!type.ok) return type.problems;
  const { publicPrices } = type.value;
  if (publicPrices === undefined) {
    const message = `${cloud} publishes no price list that can be read without an account`;
    return [regionProblem(message, exactPriceHint(table, region))];
  }
  const proxies = await useProxies(environmentVariable, err);
  if (!proxies.ok) return proxies.problems;
  err(`reading the public price list of ${text}: several hundred megabytes, which may take minutes`);
  const listed = await publicPrices({ environment: environmentVariable }, region);
  if (listed.ok) cachePriceList({ cloud, region, prices: listed.value });
  else if (!table.regions.some((each) => each.region === region)) return listed.problems;
  const spot = await fetchSpotRows({ cloud, region }, table);
  if (spot.ok) cacheSpotRows(spot.value);
  const problems = problemsIn([listed, spot]);
  if (!listed.ok && !spot.ok) return problems;
  for (const { message } of problems) err(`not updated: ${message}`);
  return [];
}

const regionProblem = (message: string, hint: string): Problem => ({ code: 'QUILT_PRICE_PLACE', message, hint });

/** Fetches spot prices for the types that the bundled table has in any region. */
async function fetchSpotRows({ cloud, region }: FleetRegion, table: PriceTable): Promise<Result<readonly SpotRow[]>> {
  const types = new Set(table.machines.filter(({ isNamedOnly }) => !isNamedOnly).map(({ machineType }) => machineType));
  const clouds = await openClouds([cloud]);
  if (!clouds.ok) return clouds;
  const { spotPrices } = clouds.value.cloudOf(cloud);
  if (spotPrices === undefined) return ok([]);
  const found = await spotPrices(region, [...types]);
  if (!found.ok) return found;
  return ok([...found.value].map(([machineType, usd]) => ({ cloud, region, machineType, spotUsdPerHour: usd, readWallMs: wallNowMs() })));
}

export function command(): Command {
  return new Command('prices')
    .description('show the cloud instance prices that cost estimates use')
    .option('--refresh <cloud:region>', 'download current prices for this region; spot prices need credentials; repeatable', repeated, [])
    .option('--json', 'print the price tables as JSON')
    .action(prices);
}
