// What a launch would cost, from price tables (prices/table.ts): what is expected, and what it comes to at worst.
// Machines are billed by the second with a minimum, disks with them, public addresses by the hour, and what leaves a
// vendor by the gigabyte, which at media rates is more than the machines. Each figure is a ceiling of its kind: the
// dearest type of a plan B, on demand where a spot price is not known, the first and dearest egress tier. Spot machines
// cost what the market asks, up to the price on demand: that is what counts at worst, and for a limit. A price that no
// table has is never guessed and never a zero: the estimate names it, its sums are null, and a limit on cost refuses.
// What has been spent during a run is node/report/spending.ts.

import type { Problem } from '../node/base/errors.ts';
import { UPLINK_BPS_DEFAULT } from '../node/plan/scenario-types.ts';
import { BILLED_S_MIN, GB_BYTES } from '../node/report/spending.ts';
import { formatUsd, plural } from '../node/report/units.ts';
import type { LaunchOrder, Market } from './cloud.ts';
import { bootDiskGB } from './disk-size.ts';
import type { MachinePrice, PriceTable, RegionPrice } from './prices/table.ts';

const HOUR_S = 3600;
const HOURS_A_MONTH = 730;
const MONTH_MS = 30.44 * 86_400_000;

/** One order, and for how long and how busily its machines run. */
export interface CostQuestion {
  readonly cloud: string;
  readonly order: Pick<LaunchOrder, 'region' | 'machineTypes' | 'count' | 'markets' | 'address' | 'dataGB'> & {
    readonly isCommittee?: boolean;
  };
  /** Seconds from start to end of each machine, as expected. */
  readonly runS: number;
  /** The same when the run begins as late as it may. Default: `runS`. */
  readonly lateS?: number;
  /** The longest that a machine can be there, whatever fails. Default: `lateS`. */
  readonly lifeS?: number;
  /** Added to `lateS` and `lifeS` for instances that start before the others or stay after them. */
  readonly extraS?: number;
  /** Over all machines of the order: each sends `egressBps` for `sendS`. */
  readonly endpoints: number;
  readonly egressBps?: number;
  /** Default: all of `runS`. */
  readonly sendS?: number;
}

export interface CostLine {
  readonly cloud: string;
  readonly region: string;
  /** The dearest of those that the order allows. */
  readonly machineType: string;
  readonly count: number;
  /** Left out for all other instances. */
  readonly isCommittee?: true;
  readonly machinesUsd: number;
  readonly disksUsd: number;
  readonly addressesUsd: number;
  readonly egressUsd: number;
  /** All of it, when the machines are there for `lifeS`. */
  readonly worstUsd: number;
  readonly asOf: string;
}

export interface CostEstimate {
  readonly lines: readonly CostLine[];
  /** Of `lines`; what is in `missing` comes on top. */
  readonly totalUsd: number;
  /** As `totalUsd`, when the run begins as late as it may and spot machines cost what others do. */
  readonly lateUsd: number;
  /** What the launch will cost; null = something in it has no price. */
  readonly expectedUsd: number | null;
  /** What it costs when every machine stays as long as it can; null = something in it has no price. */
  readonly worstUsd: number | null;
  /** Sentences: what has no price. */
  readonly missing: readonly string[];
  /** What costs something and is in no figure here. */
  readonly excluded: readonly string[];
  /** Of them, what every machine there has: without its price no limit can be kept. */
  readonly unpriced: readonly string[];
  /** Sentences for the operator: the age of the tables, and what was assumed. */
  readonly notes: readonly string[];
}

/** To the millionth of a dollar: below it there is only binary dust. */
const roundUsd = (value: number): number => Math.round(value * 1e6) / 1e6;

/** What leaves, in bytes. */
export const egressBytes = (endpoints: number, sendS: number, egressBps = UPLINK_BPS_DEFAULT): number =>
  (endpoints * egressBps * sendS) / 8;

const billedS = (runS: number): number => Math.max(BILLED_S_MIN, Math.ceil(runS));

export const diskUsdPerHour = ({ diskGB = 0 }: PriceTable, { diskUsdPerGBMonth = 0 }: RegionPrice, dataGB?: number): number =>
  (bootDiskGB(dataGB, diskGB) * diskUsdPerGBMonth) / HOURS_A_MONTH;

/** Of one machine for so long. */
export const addressUsd = ({ addressUsdPerHour }: RegionPrice, runS: number): number =>
  addressUsdPerHour * Math.ceil(billedS(runS) / HOUR_S);
export const hoursUsd = (usdPerHour: number, runS: number): number => (usdPerHour * billedS(runS)) / HOUR_S;

/** With the wall clock the notes tell how old the prices are. */
export function estimateCost(
  tables: ReadonlyMap<string, PriceTable>,
  questions: readonly CostQuestion[],
  wallNowMs: number | null = null,
): CostEstimate {
  const priced = questions.map((question) => priceOf(tables.get(question.cloud), question, wallNowMs));
  const lines = priced.flatMap(({ line }) => (line === null ? [] : [line]));
  const missing = [...new Set(priced.flatMap((each) => each.missing))];
  const sum = (of: (each: Priced) => number): number => roundUsd(priced.reduce((total, each) => total + of(each), 0));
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

interface Priced {
  readonly line: CostLine | null;
  readonly lateUsd: number;
  readonly missing: readonly string[];
  readonly excluded: readonly string[];
  readonly unpriced: readonly string[];
  readonly notes: readonly string[];
}

const UNPRICED: Priced = { line: null, lateUsd: 0, missing: [], excluded: [], unpriced: [], notes: [] };

function priceOf(table: PriceTable | undefined, question: CostQuestion, wallNowMs: number | null): Priced {
  const { cloud, order, runS, lateS = runS, lifeS = lateS, extraS = 0, endpoints, egressBps, sendS = runS } = question;
  const { region, machineTypes, count, markets, address } = order;
  if (table === undefined) return { ...UNPRICED, missing: [`no price table for ${cloud}`] };
  const common = { cloud, region, count, ...(order.isCommittee ? { isCommittee: true as const } : {}) };
  if (table.isOwn) {
    const free = { machinesUsd: 0, disksUsd: 0, addressesUsd: 0, egressUsd: 0, worstUsd: 0 };
    return { ...UNPRICED, line: { ...common, machineType: machineTypes[0] ?? '', ...free, asOf: table.asOf } };
  }
  const place = table.regions.find((each) => each.region === region);
  const found = machineTypes.map((type) => machineIn(table, region, type));
  const missing = machineTypes
    .filter((_type, index) => found[index] === undefined)
    .map((type) => `no price for ${cloud} ${region} ${type}`);
  if (place === undefined) missing.push(`no price for traffic and addresses of ${cloud} ${region}`);
  const prices = found.filter((each) => each !== undefined);
  const [first] = prices;
  if (first === undefined || place === undefined || missing.length > 0) {
    const remedy = `what ${cloud} asks there today: quilt-swarm prices --refresh ${cloud}:${region}`;
    return { ...UNPRICED, missing, notes: table.hasPublicList ? [remedy] : [] };
  }
  const dearest = prices.reduce((most, each) => (hourlyUsd(each, markets) > hourlyUsd(most, markets) ? each : most), first);
  const machinesUsd = count * hoursUsd(hourlyUsd(dearest, markets), runS);
  const ceilingUsd = Math.max(...prices.map(({ onDemandUsdPerHour }) => onDemandUsdPerHour));
  const machinesUsdMax = (forS: number): number => count * hoursUsd(ceilingUsd, forS);
  const disksUsd = (forS: number): number => count * hoursUsd(diskUsdPerHour(table, place, order.dataGB), forS);
  const addressesUsd = (forS: number): number => (address === 'none' ? 0 : count * addressUsd(place, forS));
  const egressUsd = (egressBytes(endpoints, sendS, egressBps) / GB_BYTES) * place.egressUsdPerGB;
  const allUsd = (forS: number): number => roundUsd(machinesUsdMax(forS) + disksUsd(forS) + addressesUsd(forS) + egressUsd);
  const asOf = place.asOf ?? table.asOf;
  const line = {
    ...common,
    machineType: dearest.machineType,
    machinesUsd: roundUsd(machinesUsd),
    disksUsd: roundUsd(disksUsd(runS)),
    addressesUsd: roundUsd(addressesUsd(runS)),
    egressUsd: roundUsd(egressUsd),
    worstUsd: allUsd(lifeS + extraS),
    asOf,
  };
  const notes = [ageNote(table, region, asOf, wallNowMs)];
  if (markets.includes('spot'))
    notes.push(
      hourlyUsd(dearest, markets) < dearest.onDemandUsdPerHour
        ? `spot machines of ${cloud} cost what the market asks: at worst the on-demand price, which they do not exceed`
        : `spot machines of ${cloud} are counted at the on-demand price, which they do not exceed`,
    );
  const creditsUsd = creditsUsdPerHour(table, dearest);
  if (creditsUsd > 0)
    notes.push(`CPU credits of ${dearest.machineType} are in it at their most: ${formatUsd(creditsUsd)} an hour with all cores busy`);
  const excluded = place.diskUsdPerGBMonth === undefined ? [`disks of ${cloud} ${region}`] : [];
  const unpriced = (table.diskGB ?? 0) > 0 ? excluded : [];
  if (unpriced.length > 0 && table.hasPublicList)
    notes.push(`${unpriced.join()}: quilt-swarm prices --refresh ${cloud}:${region} reads the price`);
  return { line, lateUsd: allUsd(lateS + extraS), missing, excluded, unpriced, notes };
}

/** Whole months since a day; 0 in the first. */
export const monthsSince = (asOf: string, wallNowMs: number): number => Math.max(0, Math.floor((wallNowMs - Date.parse(asOf)) / MONTH_MS));

export const ageWords = (months: number): string => `${plural(months, 'month')} old`;

function ageNote({ provider, hasPublicList }: PriceTable, region: string, asOf: string, wallNowMs: number | null): string {
  const months = wallNowMs === null ? 0 : monthsSince(asOf, wallNowMs);
  const said = `prices of ${provider} ${region} as of ${asOf}`;
  if (months === 0) return said;
  const remedy = hasPublicList ? `; for today's: quilt-swarm prices --refresh ${provider}:${region}` : '';
  return `${said}, ${ageWords(months)}${remedy}`;
}

/**
 * How long the machines may be there before the launch has cost `usdMax`, if they sent all that is planned. Whole
 * seconds, at most `lifeSMax`; 0 = they may not be there at all.
 */
export function lifeWithinS(
  tables: ReadonlyMap<string, PriceTable>,
  questions: readonly CostQuestion[],
  { usdMax, lifeSMax }: { readonly usdMax: number; readonly lifeSMax: number },
): number {
  const isWithin = (lifeS: number): boolean => {
    const { lines } = estimateCost(
      tables,
      questions.map((question) => ({ ...question, lifeS })),
    );
    return lines.reduce((sum, { worstUsd }) => sum + worstUsd, 0) <= usdMax;
  };
  if (isWithin(lifeSMax)) return lifeSMax;
  let [within, over] = [0, lifeSMax];
  if (!isWithin(within)) return 0;
  while (over - within > 1) {
    const middle = Math.floor((within + over) / 2);
    if (isWithin(middle)) within = middle;
    else over = middle;
  }
  return within;
}

/**
 * What each machine of an order costs while it is there; null = nobody is paid for it, or there is no price. The
 * dearest that the order allows.
 */
export function machineRate(
  tables: ReadonlyMap<string, PriceTable>,
  { cloud, order }: Pick<CostQuestion, 'cloud' | 'order'>,
): { readonly usdPerHour: number; readonly usdPerHourMax: number; readonly usdPerGB: number; readonly vcpus: number } | null {
  const table = tables.get(cloud);
  const place = table?.regions.find(({ region }) => region === order.region);
  if (table === undefined || table.isOwn || place === undefined) return null;
  const prices = order.machineTypes.map((type) => machineIn(table, order.region, type));
  const known = prices.filter((price) => price !== undefined);
  if (known.length === 0 || known.length < prices.length) return null;
  const besideUsd = diskUsdPerHour(table, place, order.dataGB) + (order.address === 'none' ? 0 : place.addressUsdPerHour);
  const usdPerHour = Math.max(...known.map((price) => hourlyUsd(price, order.markets))) + besideUsd;
  const usdPerHourMax = Math.max(...known.map(({ onDemandUsdPerHour }) => onDemandUsdPerHour)) + besideUsd;
  return { usdPerHour, usdPerHourMax, usdPerGB: place.egressUsdPerGB, vcpus: Math.min(...known.map(({ vcpus }) => vcpus)) };
}

/**
 * The vCPUs of the smallest type that an order allows, or null if a type is unknown. A type has the same size in every region,
 * and a type such as `c4` of an own machine names its cores.
 */
export function vcpusOf(table: PriceTable | undefined, machineTypes: readonly string[]): number | null {
  const sizes = machineTypes.map((type) =>
    Number(table?.isOwn ? /^c(\d+)$/.exec(type)?.[1] : table?.machines.find(({ machineType }) => machineType === type)?.vcpus),
  );
  const vcpus = Math.min(...sizes);
  return Number.isFinite(vcpus) ? vcpus : null;
}

/** Of a type that has its cores in bursts, what an hour with all of them busy costs beside the machine's price. */
const creditsUsdPerHour = ({ creditUsdPerVcpuHour = {} }: PriceTable, { machineType, vcpus }: MachinePrice): number =>
  (creditUsdPerVcpuHour[machineType.replace(/\..*/, '')] ?? 0) * vcpus;

/** With its credits: load keeps cores busy. */
function machineIn(table: PriceTable, region: string, type: string): MachinePrice | undefined {
  const price = table.machines.find((each) => each.region === region && each.machineType === type);
  if (price === undefined) return undefined;
  const creditsUsd = creditsUsdPerHour(table, price);
  const { onDemandUsdPerHour, spotUsdPerHour } = price;
  const spot = spotUsdPerHour === undefined ? {} : { spotUsdPerHour: spotUsdPerHour + creditsUsd };
  return { ...price, onDemandUsdPerHour: onDemandUsdPerHour + creditsUsd, ...spot };
}

/** The dearest that the markets allow. */
const hourlyUsd = ({ onDemandUsdPerHour, spotUsdPerHour }: MachinePrice, markets: readonly Market[]): number =>
  markets.every((market) => market === 'spot') ? (spotUsdPerHour ?? onDemandUsdPerHour) : onDemandUsdPerHour;

/**
 * Why a launch with `--max-cost` may not start. The limit must pay for a run that begins as late as it may; what is
 * beyond, the machines' own timers cut off. Codes: QUILT_PRICE_MISSING, QUILT_COST_OVER.
 */
export function refusedByCost({ totalUsd, lateUsd, missing, unpriced }: CostEstimate, costUsdMax: number): readonly Problem[] {
  if (!(costUsdMax > 0))
    return [{ code: 'QUILT_COST_OVER', message: `a limit of ${costUsdMax} USD pays for nothing`, hint: 'give a positive amount' }];
  const unknown = [...missing, ...unpriced.map((what) => `no price for ${what}`)].map(
    (message): Problem => ({
      code: 'QUILT_PRICE_MISSING',
      message,
      hint: 'read the prices there (quilt-swarm prices --refresh CLOUD:REGION), choose what has a price, or leave --max-cost away',
    }),
  );
  if (lateUsd <= costUsdMax) return unknown;
  const late = totalUsd > costUsdMax ? '' : ' if its machines join as late as --join-within allows, and spot ones cost what others do';
  const usd = formatUsd(totalUsd > costUsdMax ? totalUsd : lateUsd);
  const message = `the launch may cost ${usd}${late}, and --max-cost is ${formatUsd(costUsdMax)}`;
  const hint = `fewer machines, a shorter ${late === '' ? '--max-wall' : '--join-within'}, or a higher --max-cost`;
  return [...unknown, { code: 'QUILT_COST_OVER', message, hint }];
}
