// Finds the cheapest mix of instances for a plan: the count per type, provider, region and market, and the endpoints on
// each. Endpoints are part of the model because egress costs more than instances and its price varies by provider.
//
// The model is a small integer program in CPLEX LP format. The solver is injected (node/adapters/integer-program.ts
// wraps HiGHS), and its solution is verified against the requirements. The spot limit is a percentage of cores, and
// spot is offered only where its price is known. Offers come from the price tables of the providers and regions that
// the caller selects.

import { fail, ok, type Problem, type Result } from '../node/base/errors.ts';
import { UPLINK_BPS_DEFAULT } from '../node/plan/scenario-types.ts';
import { GB_BYTES } from '../node/results/measure/spending.ts';
import { sumOf } from '../node/stats/numbers.ts';
import { plural } from '../node/stats/units.ts';
import type { Market } from './cloud.ts';
import type { PriceTable } from './prices/table.ts';
import { offeredTypes, quoteRegion } from './prices/upper-bound.ts';
import { addressUsd, diskUsdPerHour, egressBytes, hoursUsd } from './prices.ts';

export interface MixOffer {
  readonly cloud: string;
  readonly region: string;
  readonly machineType: string;
  readonly market: Market;
  readonly cores: number;
  /** Maximum number of endpoints per instance. An integer. */
  readonly endpointsMax: number;
  /** Cost for the whole run. */
  readonly usdPerMachine: number;
  readonly usdPerEndpoint: number;
}

export interface MixRequirements {
  readonly cores: number;
  readonly endpoints: number;
  /** Minimum capacity per area, summed over its regions (written `cloud:region`). A region may belong to several areas. */
  readonly areas: readonly MixArea[];
  /** Maximum percentage of cores on spot instances: an integer from 0 to 100. */
  readonly spotPercentMax: number;
  readonly machinesMax: number;
}

export interface MixArea {
  readonly name: string;
  readonly regions: readonly string[];
  readonly cores: number;
  readonly endpoints: number;
}

export interface MixPart {
  readonly offer: MixOffer;
  readonly machines: number;
  readonly endpoints: number;
}

export interface Mix {
  readonly parts: readonly MixPart[];
  readonly totalUsd: number;
}

/** Returns the variable values by name, or null if the program is infeasible. */
export type IntegerProgramSolver = (lpText: string) => Promise<Result<ReadonlyMap<string, number> | null>>;

/** Keeps the solve time short, because the user waits for it. More offers would amount to a provider's full list in all regions. */
const OFFERS_MAX = 400;

export interface OfferInit {
  /** Regions to make offers for, as `cloud:region`. */
  readonly regions: readonly string[];
  readonly runS: number;
  readonly endpointsPerCore: number;
  readonly egressBps?: number;
}

export function buildMixOffers(tables: ReadonlyMap<string, PriceTable>, init: OfferInit): readonly MixOffer[] {
  const { runS, endpointsPerCore, egressBps = UPLINK_BPS_DEFAULT } = init;
  const offers: MixOffer[] = [];
  for (const location of new Set(init.regions)) {
    const [cloud = '', region = ''] = location.split(':');
    const table = tables.get(cloud);
    const regionPrices = table && quoteRegion(table, region)?.price;
    if (table === undefined || regionPrices === undefined) continue;
    const usdPerEndpoint = (egressBytes(1, runS, egressBps) / GB_BYTES) * regionPrices.egressUsdPerGB;
    const diskAndAddressUsd = hoursUsd(diskUsdPerHour(table, regionPrices), runS) + addressUsd(regionPrices, runS);
    const usdOf = (usdPerHour: number): number => hoursUsd(usdPerHour, runS) + diskAndAddressUsd;
    for (const { machineType, vcpus, onDemandUsdPerHour, spotUsdPerHour } of offeredTypes(table, region)) {
      const common = { cloud, region, machineType, cores: vcpus, endpointsMax: Math.floor(endpointsPerCore * vcpus), usdPerEndpoint };
      offers.push({ ...common, market: 'on-demand', usdPerMachine: usdOf(onDemandUsdPerHour) });
      if (spotUsdPerHour !== undefined) offers.push({ ...common, market: 'spot', usdPerMachine: usdOf(spotUsdPerHour) });
    }
  }
  return offers;
}

/**
 * Fails with QUILT_MIX_NEED (an invalid number, or too many offers), QUILT_MIX_NONE (no offer, or no sufficient mix) or
 * QUILT_MIX_SOLVER.
 */
export async function cheapestMix(
  offers: readonly MixOffer[],
  requirements: MixRequirements,
  solve: IntegerProgramSolver,
): Promise<Result<Mix>> {
  const invalidInput = validateInput(offers, requirements);
  if (invalidInput !== null) return fail(invalidInput);
  const solved = offers.length === 0 ? ok(null) : await solve(programText(offers, requirements));
  if (!solved.ok) return solved;
  if (solved.value === null) return fail(infeasibleProblem(offers, requirements));
  const values = solved.value;
  const solvedValue = (name: string): number => Math.round(values.get(name) ?? 0);
  const allParts = offers.map((offer, index) => ({ offer, machines: solvedValue(`m${index}`), endpoints: solvedValue(`e${index}`) }));
  const violations = unmetRequirements(allParts, requirements);
  if (violations.length > 0) {
    const message = `the solver's solution violates these constraints: ${violations.join('; ')}`;
    return fail({ code: 'QUILT_MIX_SOLVER', message, hint: 'specify the instances with --on, and report this as a bug' });
  }
  const parts = allParts.filter(({ machines }) => machines > 0);
  return ok({ parts, totalUsd: mixCostUsd(parts) });
}

export const mixCostUsd = (parts: readonly MixPart[]): number =>
  parts.reduce((sum, { offer, machines, endpoints }) => sum + machines * offer.usdPerMachine + endpoints * offer.usdPerEndpoint, 0);

/** Describes each requirement that these parts do not meet. */
export function unmetRequirements(parts: readonly MixPart[], requirements: MixRequirements): string[] {
  const coresOf = ({ offer, machines }: MixPart): number => offer.cores * machines;
  const endpointsOf = ({ endpoints }: MixPart): number => endpoints;
  const violations: string[] = [];
  if (parts.some(({ machines, endpoints }) => machines < 0 || endpoints < 0)) violations.push('no negative counts');
  if (sumOf(parts, coresOf) < requirements.cores) violations.push(`${requirements.cores} cores`);
  if (sumOf(parts, endpointsOf) < requirements.endpoints) violations.push(`${requirements.endpoints} endpoints`);
  if (sumOf(parts, ({ machines }) => machines) > requirements.machinesMax)
    violations.push(`at most ${plural(requirements.machinesMax, 'instance')}`);
  if (parts.some(({ offer, machines, endpoints }) => endpoints > offer.endpointsMax * machines))
    violations.push('endpoint capacity per instance');
  const spot = parts.filter(({ offer }) => offer.market === 'spot');
  if (100 * sumOf(spot, coresOf) > requirements.spotPercentMax * sumOf(parts, coresOf))
    violations.push(`at most ${requirements.spotPercentMax} % spot`);
  for (const { name, regions, cores, endpoints } of requirements.areas) {
    const areaParts = parts.filter(({ offer }) => regions.includes(regionKeyOf(offer)));
    if (sumOf(areaParts, coresOf) < cores) violations.push(`${cores} cores in ${name}`);
    if (sumOf(areaParts, endpointsOf) < endpoints) violations.push(`${endpoints} endpoints in ${name}`);
  }
  return violations;
}

const regionKeyOf = ({ cloud, region }: MixOffer): string => `${cloud}:${region}`;

/** Renders the program in CPLEX LP format. For offer i, `mi` is the instance count and `ei` the endpoint count. */
function programText(offers: readonly MixOffer[], requirements: MixRequirements): string {
  const machines = (weight: (offer: MixOffer) => number): Term[] => offers.map((offer, index) => [weight(offer), `m${index}`]);
  const endpoints = (weight: (offer: MixOffer) => number): Term[] => offers.map((offer, index) => [weight(offer), `e${index}`]);
  const inArea = (area: MixArea, offer: MixOffer): number => (area.regions.includes(regionKeyOf(offer)) ? 1 : 0);
  const excessEndpoints = ({ endpointsMax }: MixOffer, index: number): Term[] => [
    [1, `e${index}`],
    [-endpointsMax, `m${index}`],
  ];
  const rows: ReadonlyArray<readonly [Term[], '>=' | '<=', number]> = [
    [machines(({ cores }) => cores), '>=', requirements.cores],
    [endpoints(() => 1), '>=', requirements.endpoints],
    [machines(() => 1), '<=', requirements.machinesMax],
    [machines(({ cores, market }) => cores * ((market === 'spot' ? 100 : 0) - requirements.spotPercentMax)), '<=', 0],
    ...offers.map((offer, index) => [excessEndpoints(offer, index), '<=', 0] as const),
    ...requirements.areas.flatMap((area) => [
      [machines((offer) => inArea(area, offer) * offer.cores), '>=', area.cores] as const,
      [endpoints((offer) => inArea(area, offer)), '>=', area.endpoints] as const,
    ]),
  ];
  const names = offers.flatMap((_offer, index) => [`m${index}`, `e${index}`]);
  return [
    'Minimize',
    ` cost: ${sumText([...machines(({ usdPerMachine }) => usdPerMachine), ...endpoints(({ usdPerEndpoint }) => usdPerEndpoint)])}`,
    'Subject To',
    ...rows.map(([terms, relation, bound], index) => ` r${index}: ${sumText(terms)} ${relation} ${bound}`),
    'General',
    ...names.map((name) => ` ${name}`),
    'End',
    '',
  ].join('\n');
}

type Term = readonly [weight: number, name: string];

/**
 * Writes one term per line, because LP parsers may reject lines longer than 255 characters. Zero weights are kept so
 * that no row is empty.
 */
const sumText = (terms: readonly Term[]): string =>
  terms.map(([weight, name]) => `${weight < 0 ? '-' : '+'} ${Math.abs(weight)} ${name}`).join('\n  ');

function validateInput(offers: readonly MixOffer[], requirements: MixRequirements): Problem | null {
  const invalidInput = (message: string, hint: string): Problem => ({ code: 'QUILT_MIX_NEED', message, hint });
  if (offers.length > OFFERS_MAX)
    return invalidInput(
      `${offers.length} offers are too many to choose from`,
      `specify regions to reduce the offers to at most ${OFFERS_MAX}`,
    );
  const counts = [
    requirements.cores,
    requirements.endpoints,
    requirements.machinesMax,
    ...requirements.areas.flatMap(({ cores, endpoints }) => [cores, endpoints]),
  ];
  const invalidCount = counts.find((value) => !Number.isSafeInteger(value) || value < 0 || value > 1e9);
  if (invalidCount !== undefined)
    return invalidInput(`invalid number of cores, endpoints or instances: ${invalidCount}`, 'use an integer from 0 to one billion');
  const { spotPercentMax } = requirements;
  if (!Number.isInteger(spotPercentMax) || spotPercentMax < 0 || spotPercentMax > 100)
    return invalidInput(`invalid spot percentage: ${spotPercentMax} %`, 'use an integer from 0 to 100');
  return null;
}

function infeasibleProblem(offers: readonly MixOffer[], { machinesMax, areas }: MixRequirements): Problem {
  const offered = new Set(offers.map(regionKeyOf));
  const areaWithoutOffers = areas.find(
    ({ regions, cores, endpoints }) => cores + endpoints > 0 && !regions.some((regionPrices) => offered.has(regionPrices)),
  );
  const message =
    areaWithoutOffers === undefined
      ? `no mix of ${offers.length} offers meets the requirements with at most ${plural(machinesMax, 'instance')}`
      : `no instance type is available in ${areaWithoutOffers.name} (${areaWithoutOffers.regions.join(', ')})`;
  return {
    code: 'QUILT_MIX_NONE',
    message,
    hint: 'allow more instances, other regions or other providers; types without a price are not considered',
  };
}
