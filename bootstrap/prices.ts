// Estimates the expected and worst-case cost of a launch from price tables (prices/table.ts). Instances and disks are
// billed per second with a minimum, public addresses per hour, and egress per gigabyte, which dominates at media
// bitrates. node/results/measure/spending.ts tracks the cost during a run.
//
// Every value is an upper bound: the most expensive fallback type, the on-demand price where no spot price is known,
// and the first egress tier. The worst case and cost limits count spot instances at the on-demand price. Where the
// table has no price, its stated upper bound applies. A price that has no bound either is never treated as zero: the
// estimate names it, its totals are null, and a cost limit rejects the launch.

import type { Problem } from '../node/base/errors.ts';
import { UPLINK_BPS_DEFAULT } from '../node/plan/scenario-types.ts';
import { BILLED_S_MIN, GB_BYTES } from '../node/results/measure/spending.ts';
import { formatUsd, plural } from '../node/stats/units.ts';
import type { CloudLaunchRequest, Market } from './cloud.ts';
import { bootDiskGB } from './disk-size.ts';
import { isPodRequest } from './pod-request.ts';
import type { InstancePrice, PriceTable, RegionPrice } from './prices/table.ts';
import { boundText, exactPriceHint, quoteInstance, quoteRegion } from './prices/upper-bound.ts';
import type { RequestSettings } from './request-settings.ts';

const HOUR_S = 3600;
const HOURS_PER_MONTH = 730;
const MONTH_MS = 30.44 * 86_400_000;

/** One launch request, with the duration and traffic of its instances. */
export interface CostInput {
  readonly cloud: string;
  readonly request: Pick<CloudLaunchRequest, 'region' | 'machineTypes' | 'count' | 'markets' | 'address' | 'dataGB'> & {
    readonly isCommittee?: boolean;
    readonly settings?: RequestSettings | undefined;
  };
  /** Expected lifetime of each instance, in seconds. */
  readonly runS: number;
  /** Lifetime if the run starts as late as allowed. Default: `runS`. */
  readonly lateS?: number;
  /** Maximum lifetime of an instance, whatever fails. Default: `lateS`. */
  readonly lifetimeS?: number;
  /** Added to `lateS` and `lifetimeS` for instances that start before the others or stay after them. */
  readonly extraS?: number;
  /** Total across the request's instances. Each endpoint sends `egressBps` for `sendS`. */
  readonly endpoints: number;
  readonly egressBps?: number;
  /** Default: all of `runS`. */
  readonly sendS?: number;
}

export interface CostLine {
  readonly cloud: string;
  readonly region: string;
  /** The most expensive type that the request allows. */
  readonly machineType: string;
  readonly count: number;
  /** Absent for all other instances. */
  readonly isCommittee?: true;
  /** Present if a price is missing, so that the line uses the provider's upper bound. */
  readonly isUpperBound?: true;
  readonly machinesUsd: number;
  readonly disksUsd: number;
  readonly addressesUsd: number;
  readonly egressUsd: number;
  /** Total cost if the instances run for `lifetimeS`. */
  readonly worstUsd: number;
  readonly asOf: string;
}

export interface CostEstimate {
  readonly lines: readonly CostLine[];
  /** Sum of `lines`, without the items in `missing`. */
  readonly totalUsd: number;
  /** Like `totalUsd`, but with the latest allowed start and spot instances at on-demand prices. */
  readonly lateUsd: number;
  /** Expected cost, or null if a price is missing. */
  readonly expectedUsd: number | null;
  /** Cost if every instance runs for its maximum lifetime, or null if a price is missing. */
  readonly worstUsd: number | null;
  /** Messages that name each missing price. */
  readonly missing: readonly string[];
  /** Billed items that no total includes. */
  readonly excluded: readonly string[];
  /** The excluded items that every instance has. A cost limit cannot be enforced without their price. */
  readonly unpriced: readonly string[];
  /** Notes for the operator on the age of the tables and on assumptions. */
  readonly notes: readonly string[];
}

/** Rounds to a millionth of a dollar, which removes floating-point noise. */
const roundUsd = (value: number): number => Math.round(value * 1e6) / 1e6;

/** Returns the total egress in bytes. */
export const egressBytes = (endpoints: number, sendS: number, egressBps = UPLINK_BPS_DEFAULT): number =>
  (endpoints * egressBps * sendS) / 8;

const billedS = (runS: number): number => Math.max(BILLED_S_MIN, Math.ceil(runS));

export const diskUsdPerHour = ({ diskGB = 0 }: PriceTable, { diskUsdPerGBMonth = 0 }: RegionPrice, dataGB?: number): number =>
  (bootDiskGB(dataGB, diskGB) * diskUsdPerGBMonth) / HOURS_PER_MONTH;

/** Returns the cost of one instance's address for `runS` seconds. */
export const addressUsd = ({ addressUsdPerHour }: RegionPrice, runS: number): number =>
  addressUsdPerHour * Math.ceil(billedS(runS) / HOUR_S);
export const hoursUsd = (usdPerHour: number, runS: number): number => (usdPerHour * billedS(runS)) / HOUR_S;

/** If `wallNowMs` is given, the notes include the age of the prices. */
export function estimateCost(
  tables: ReadonlyMap<string, PriceTable>,
  inputs: readonly CostInput[],
  wallNowMs: number | null = null,
): CostEstimate {
  const priced = inputs.map((input) => priceOf(tables.get(input.cloud), input, wallNowMs));
  const lines = priced.flatMap(({ line }) => (line === null ? [] : [line]));
  const missing = [...new Set(priced.flatMap((each) => each.missing))];
  const sum = (getValue: (each: PricedRequest) => number): number => roundUsd(priced.reduce((total, each) => total + getValue(each), 0));
  const totalUsd = sum(({ line }) => (line === null ? 0 : line.machinesUsd + line.disksUsd + line.addressesUsd + line.egressUsd));
  const isKnown = missing.length === 0;
  return {
    lines,
    totalUsd,
    lateUsd: sum(({ lateUsd }) => lateUsd),
    expectedUsd: isKnown ? totalUsd : null,
    worstUsd: isKnown ? sum(({ line }) => line?.worstUsd ?? 0) : null,
    missing,
    excluded: [...new Set(priced.flatMap(({ excluded }) => excluded))],
    unpriced: [...new Set(priced.flatMap(({ unpriced }) => unpriced))],
    notes: [...new Set(priced.flatMap(({ notes }) => notes))],
  };
}

interface PricedRequest {
  readonly line: CostLine | null;
  readonly lateUsd: number;
  readonly missing: readonly string[];
  readonly excluded: readonly string[];
  readonly unpriced: readonly string[];
  readonly notes: readonly string[];
}

const UNPRICED: PricedRequest = { line: null, lateUsd: 0, missing: [], excluded: [], unpriced: [], notes: [] };

function priceOf(table: PriceTable | undefined, input: CostInput, wallNowMs: number | null): PricedRequest {
  const { cloud, request, runS, lateS = runS, lifetimeS = lateS, extraS = 0, endpoints, egressBps, sendS = runS } = input;
  const { region, machineTypes, count, markets, address } = request;
  if (table === undefined) return { ...UNPRICED, missing: [`no price table for ${cloud}`] };
  const common = { cloud, region, count, ...(request.isCommittee ? { isCommittee: true as const } : {}) };
  if (table.isOwn) {
    const free = { machinesUsd: 0, disksUsd: 0, addressesUsd: 0, egressUsd: 0, worstUsd: 0 };
    const excluded = isPodRequest(input) ? ["the cluster's machines and traffic, because pods have no price"] : [];
    return { ...UNPRICED, excluded, line: { ...common, machineType: machineTypes[0] ?? '', ...free, asOf: table.asOf } };
  }
  const { regionPrice, found, isBound } = quotesOf(table, request);
  const missing = machineTypes
    .filter((_type, index) => found[index] === undefined)
    .map((type) => `no price for ${cloud} ${region} ${type}`);
  if (regionPrice === undefined) missing.push(`no price for traffic and addresses of ${cloud} ${region}`);
  const prices = found.filter((each) => each !== undefined);
  const [first] = prices;
  if (first === undefined || regionPrice === undefined || missing.length > 0) {
    const hint = `the upper bound of ${cloud} does not cover this; check the names, or ${exactPriceHint(table, region)}`;
    return { ...UNPRICED, missing, notes: [hint] };
  }
  const { billingPeriodS = 1 } = table;
  const usdFor = (usdPerHour: number, durationS: number): number =>
    count * hoursUsd(usdPerHour, Math.ceil(durationS / billingPeriodS) * billingPeriodS);
  const costliest = prices.reduce((highest, each) => (hourlyUsd(each, markets) > hourlyUsd(highest, markets) ? each : highest), first);
  const machinesUsd = usdFor(hourlyUsd(costliest, markets), runS);
  const ceilingUsd = Math.max(...prices.map(({ onDemandUsdPerHour }) => onDemandUsdPerHour));
  const disksUsd = (durationS: number): number => usdFor(diskUsdPerHour(table, regionPrice, request.dataGB), durationS);
  const addressesUsd = (durationS: number): number => (address === 'none' ? 0 : count * addressUsd(regionPrice, durationS));
  const egressUsd = (egressBytes(endpoints, sendS, egressBps) / GB_BYTES) * regionPrice.egressUsdPerGB;
  const totalUsdMax = (durationS: number): number =>
    roundUsd(usdFor(ceilingUsd, durationS) + disksUsd(durationS) + addressesUsd(durationS) + egressUsd);
  const asOf = regionPrice.asOf ?? table.asOf;
  const line = {
    ...common,
    machineType: costliest.machineType,
    ...(isBound && { isUpperBound: true as const }),
    machinesUsd: roundUsd(machinesUsd),
    disksUsd: roundUsd(disksUsd(runS)),
    addressesUsd: roundUsd(addressesUsd(runS)),
    egressUsd: roundUsd(egressUsd),
    worstUsd: totalUsdMax(lifetimeS + extraS),
    asOf,
  };
  const notes = isBound ? boundNotes(table, costliest, request.settings) : [ageNote(table, region, asOf, wallNowMs)];
  if (markets.includes('spot'))
    notes.push(
      hourlyUsd(costliest, markets) < costliest.onDemandUsdPerHour
        ? `${cloud} spot instances are billed at the market price, which is at most the on-demand price`
        : `${cloud} spot instances are estimated at the on-demand price, which is their maximum`,
    );
  const creditsUsd = creditsUsdPerHour(table, costliest);
  if (creditsUsd > 0)
    notes.push(
      `includes the maximum CPU credit charge for ${costliest.machineType}: ${formatUsd(creditsUsd)} per hour with all cores busy`,
    );
  const excluded = regionPrice.diskUsdPerGBMonth === undefined ? [`disks of ${cloud} ${region}`] : [];
  const unpriced = (table.diskGB ?? 0) > 0 ? excluded : [];
  return { line, lateUsd: totalUsdMax(lateS + extraS), missing, excluded, unpriced, notes };
}

function boundNotes(table: PriceTable, { region, machineType, vcpus, memoryGiB }: InstancePrice, settings?: RequestSettings): string[] {
  const place = `${table.provider} ${region}`;
  const ofInstance = `${place} ${machineType} counts as ${plural(vcpus, 'vCPU')} and ${memoryGiB} GiB; for the exact price, ${exactPriceHint(table, region)}`;
  const ofTraffic = `for the exact price of traffic from ${place}, append ,egress-price=DOLLARS (per GB) to --on`;
  return [
    `missing prices of ${table.provider} are replaced by an upper bound: ${boundText(table.upperBound!)}`,
    settings?.stated?.usdPerHour === undefined ? ofInstance : ofTraffic,
  ];
}

/** Returns the number of whole months since a date. */
export const monthsSince = (asOf: string, wallNowMs: number): number => Math.max(0, Math.floor((wallNowMs - Date.parse(asOf)) / MONTH_MS));

export const formatAgeMonths = (months: number): string => `${plural(months, 'month')} old`;

function ageNote({ provider, hasPublicList }: PriceTable, region: string, asOf: string, wallNowMs: number | null): string {
  const months = wallNowMs === null ? 0 : monthsSince(asOf, wallNowMs);
  const text = `prices of ${provider} ${region} as of ${asOf}`;
  if (months === 0) return text;
  const hint = hasPublicList ? `; to update them: quilt-swarm prices --refresh ${provider}:${region}` : '';
  return `${text}, ${formatAgeMonths(months)}${hint}`;
}

/**
 * Returns the longest instance lifetime that keeps the launch within `usdMax`, assuming all planned traffic. The result
 * is in whole seconds and at most `lifetimeSMax`; 0 means that no lifetime fits.
 */
export function lifetimeWithinBudgetS(
  tables: ReadonlyMap<string, PriceTable>,
  inputs: readonly CostInput[],
  { usdMax, lifetimeSMax }: { readonly usdMax: number; readonly lifetimeSMax: number },
): number {
  const isAffordable = (lifetimeS: number): boolean => {
    const { lines } = estimateCost(
      tables,
      inputs.map((input) => ({ ...input, lifetimeS })),
    );
    return lines.reduce((sum, { worstUsd }) => sum + worstUsd, 0) <= usdMax;
  };
  if (isAffordable(lifetimeSMax)) return lifetimeSMax;
  let [affordableS, unaffordableS] = [0, lifetimeSMax];
  if (!isAffordable(affordableS)) return 0;
  while (unaffordableS - affordableS > 1) {
    const middle = Math.floor((affordableS + unaffordableS) / 2);
    if (isAffordable(middle)) affordableS = middle;
    else unaffordableS = middle;
  }
  return affordableS;
}

/** Returns the rates of the most expensive type that a request allows, or null if its instances are free or have no price. */
export function instanceRate(
  tables: ReadonlyMap<string, PriceTable>,
  { cloud, request }: Pick<CostInput, 'cloud' | 'request'>,
): { readonly usdPerHour: number; readonly usdPerHourMax: number; readonly usdPerGB: number; readonly isBound: boolean } | null {
  const table = tables.get(cloud);
  if (table === undefined || table.isOwn) return null;
  const { regionPrice, found, isBound } = quotesOf(table, request);
  const known = found.filter((price) => price !== undefined);
  if (regionPrice === undefined || known.length === 0 || known.length < found.length) return null;
  const diskAndAddressUsd =
    diskUsdPerHour(table, regionPrice, request.dataGB) + (request.address === 'none' ? 0 : regionPrice.addressUsdPerHour);
  const usdPerHour = Math.max(...known.map((price) => hourlyUsd(price, request.markets))) + diskAndAddressUsd;
  const usdPerHourMax = Math.max(...known.map(({ onDemandUsdPerHour }) => onDemandUsdPerHour)) + diskAndAddressUsd;
  return { usdPerHour, usdPerHourMax, usdPerGB: regionPrice.egressUsdPerGB, isBound };
}

/**
 * Returns the vCPUs of the smallest allowed type, or null if a type is unknown. A type has the same size in every
 * region. For self-hosted instances, a type such as `c4` gives the core count.
 */
export function vcpusOf(table: PriceTable | undefined, machineTypes: readonly string[]): number | null {
  const sizes = machineTypes.map((type) =>
    Number(table?.isOwn ? /^c(\d+)(?:m\d+)?$/.exec(type)?.[1] : table?.machines.find(({ machineType }) => machineType === type)?.vcpus),
  );
  const vcpus = Math.min(...sizes);
  return Number.isFinite(vcpus) ? vcpus : null;
}

/** Returns the hourly CPU credit surcharge of a burstable type with all cores busy. */
const creditsUsdPerHour = ({ creditUsdPerVcpuHour = {} }: PriceTable, { machineType, vcpus }: InstancePrice): number =>
  (creditUsdPerVcpuHour[machineType.replace(/\..*/, '')] ?? 0) * vcpus;

/** Includes CPU credits, because generating load keeps the cores busy. */
function withCredits(table: PriceTable, price: InstancePrice): InstancePrice {
  const creditsUsd = creditsUsdPerHour(table, price);
  const { onDemandUsdPerHour, spotUsdPerHour } = price;
  const spot = spotUsdPerHour === undefined ? {} : { spotUsdPerHour: spotUsdPerHour + creditsUsd };
  return { ...price, onDemandUsdPerHour: onDemandUsdPerHour + creditsUsd, ...spot };
}

function quotesOf(table: PriceTable, { region, machineTypes, settings }: CostInput['request']) {
  const regionQuote = quoteRegion(table, region, settings?.stated);
  const quotes = machineTypes.map((type) => quoteInstance(table, region, type, settings?.stated));
  return {
    regionPrice: regionQuote?.price,
    found: quotes.map((quote) => quote && withCredits(table, quote.price)),
    isBound: [regionQuote, ...quotes].some((quote) => quote?.isBound),
  };
}

/** Returns the highest hourly price among the allowed markets. */
const hourlyUsd = ({ onDemandUsdPerHour, spotUsdPerHour }: InstancePrice, markets: readonly Market[]): number =>
  markets.every((market) => market === 'spot') ? (spotUsdPerHour ?? onDemandUsdPerHour) : onDemandUsdPerHour;

/**
 * Returns the reasons why a launch may not start under `--max-cost`. The limit must cover the latest allowed start; the
 * kill timers cut off anything beyond. Codes: QUILT_PRICE_MISSING, QUILT_COST_OVER.
 */
export function checkCostLimit({ totalUsd, lateUsd, missing, unpriced }: CostEstimate, costUsdMax: number): readonly Problem[] {
  if (!(costUsdMax > 0))
    return [{ code: 'QUILT_COST_OVER', message: `invalid cost limit: ${costUsdMax} USD`, hint: 'use a positive amount' }];
  const missingPriceProblems = [...missing, ...unpriced.map((item) => `no price for ${item}`)].map(
    (message): Problem => ({
      code: 'QUILT_PRICE_MISSING',
      message,
      hint: 'check the names, append ,price=DOLLARS (per instance and hour) to --on, choose an ordinary type, or omit --max-cost',
    }),
  );
  if (lateUsd <= costUsdMax) return missingPriceProblems;
  const lateStartNote =
    totalUsd > costUsdMax ? '' : ' if its instances join as late as --join-within allows and spot instances cost the on-demand price';
  const usd = formatUsd(totalUsd > costUsdMax ? totalUsd : lateUsd);
  const message = `the launch may cost ${usd}${lateStartNote}, but --max-cost is ${formatUsd(costUsdMax)}`;
  const hint = `use fewer instances, a shorter ${lateStartNote === '' ? '--max-run-time' : '--join-within'}, or a higher --max-cost`;
  return [...missingPriceProblems, { code: 'QUILT_COST_OVER', message, hint }];
}
