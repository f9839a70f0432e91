// What a launch costs, before it is one: the plan's endpoints and their traffic spread over the machines that were
// named, priced by the tables, shown, and agreed to by a person or by --yes. Two figures: what is expected, and what is
// paid when every machine stays until its own timer ends it, because the swarm never formed or this program died. A
// limit (--max-cost) is kept in three places: here the launch is refused when it may be dearer; each machine's kill
// timer is set to when its share would be used up, so the limit is the worst case; and the coordinator ends the run
// when the nodes' own counts come near it (node/report/spending.ts).

import type { MachineRequest } from '../../../bootstrap/launch-request.ts';
import { type CostEstimate, type CostQuestion, estimateCost, lifeWithinS, machineRate, refusedByCost } from '../../../bootstrap/prices.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { askLine } from '../../adapters/keyboard.ts';
import { err } from '../../adapters/terminal.ts';
import type { Problem } from '../../base/errors.ts';
import { DEFAULT_TIMING } from '../../core/config.ts';
import type { Plan } from '../../plan/plan-types.ts';
import { curve } from '../../plan/planned.ts';
import { UPLINK_BPS_DEFAULT, type ValidScenario } from '../../plan/scenario-types.ts';
import { formatDuration, formatUsd } from '../../report/units.ts';
import { JOIN_WITHIN_MS_DEFAULT } from './node-options.ts';
import { currentPrices } from './price-tables.ts';

export interface LaunchedPlan {
  readonly scenario: ValidScenario;
  readonly plan: Plan;
}

/** What bounds the machines' time; each has the default of `launch`. */
export interface LaunchLimits {
  readonly joinWithinMs?: number;
  readonly wallMsMax?: number;
  readonly maxCostUsd?: number;
}

export interface LaunchCost {
  readonly estimate: CostEstimate;
  /** How long each machine is expected to be paid for. */
  readonly runMs: number;
  /** From the first call to the last machine's kill timer. */
  readonly lifeMs: number;
  /** How much longer the committee may live: it starts first, and waits for the launcher at the end. 0 without one. */
  readonly committeeExtraMs: number;
  /** All machines together, while they are there; spot ones at what others cost, which is their most. */
  readonly usdPerHour: number;
  /** What an endpoint sends, on average over the plan; a video call where nobody can know. */
  readonly egressBps: number;
}

/** From the order until the first endpoint starts, and from the last one's end until the machine is off. */
const BEFORE_MS = 180_000;
const AFTER_MS = 90_000;
/** Machines outlive the run's own limit by this much, for their evidence; then the kill timer. */
const END_SLACK_MS = 10 * 60_000;
/** A machine is paid for from its start: before it boots and sets its timer, and while it powers off. */
const TIMER_LATE_MS = 120_000;
const CURVE_SAMPLES = 241;

const addressOf = (isReserved: boolean): 'reserved' | 'ephemeral' => (isReserved ? 'reserved' : 'ephemeral');

interface MeanTraffic {
  /** Of whom it is known what they send, on average over the plan; and what one of them sends on average. */
  readonly endpoints: number;
  readonly egressBps: number;
  /** The same over all, with a guess for the others. */
  readonly guessedBps: number;
  /** Groups of whom it is not known. */
  readonly unknown: readonly string[];
}

function meanTraffic({ scenario, plan }: LaunchedPlan): MeanTraffic {
  const groups = curve(scenario, plan.durationMs, CURVE_SAMPLES).groups.map(({ active }, index) => ({
    mean: active.reduce((sum, count) => sum + count, 0) / Math.max(1, active.length),
    bps: scenario.groups[index]?.uplinkBps ?? null,
    name: scenario.groups[index]?.name ?? '',
  }));
  const known = groups.filter(({ bps }) => bps !== null);
  const endpointsOf = (some: typeof groups): number => some.reduce((sum, { mean }) => sum + mean, 0);
  const bpsOf = (some: typeof groups): number => {
    const total = some.reduce((sum, { mean, bps }) => sum + mean * (bps ?? UPLINK_BPS_DEFAULT), 0);
    return total === 0 ? 0 : total / endpointsOf(some);
  };
  return {
    endpoints: endpointsOf(known),
    egressBps: bpsOf(known),
    guessedBps: bpsOf(groups),
    unknown: groups.filter(({ bps }) => bps === null).map(({ name }) => name),
  };
}

export function costOfLaunch(
  planned: LaunchedPlan,
  requests: readonly MachineRequest[],
  hasReserved: boolean,
  { joinWithinMs = JOIN_WITHIN_MS_DEFAULT, wallMsMax = planned.scenario.deadlineMs, maxCostUsd }: LaunchLimits = {},
): LaunchCost {
  const tables = currentPrices();
  const { endpoints, egressBps, guessedBps, unknown } = meanTraffic(planned);
  const { durationMs, gracefulStopMs } = planned.plan;
  const loadMs = Math.min(durationMs + gracefulStopMs, wallMsMax);
  const runMs = BEFORE_MS + loadMs + AFTER_MS;
  const lateS = (Math.max(runMs, joinWithinMs + loadMs + AFTER_MS) + TIMER_LATE_MS) / 1000;
  const lifeMsMax = joinWithinMs + wallMsMax + END_SLACK_MS;
  const committeeExtraMs = requests.some(({ isCommittee }) => isCommittee) ? joinWithinMs + DEFAULT_TIMING.observerWaitMs : 0;
  const orders = requests.map((request) => ({ cloud: request.cloud, order: { ...request, address: addressOf(hasReserved) } }));
  const rates = orders.map((order) => machineRate(tables, order));
  // Load goes by cores; where they are not known, a machine is a machine.
  const weights = orders.map(({ order }, index) => (order.isSeed ? 0 : order.count * (rates[index]?.vcpus ?? 1)));
  const weightAll = weights.reduce((sum, weight) => sum + weight, 0);
  const questions = orders.map(
    (order, index): CostQuestion => ({
      ...order,
      runS: (runMs + (order.order.isCommittee ? Math.min(BEFORE_MS, joinWithinMs) : 0)) / 1000,
      extraS: order.order.isCommittee ? committeeExtraMs / 1000 : 0,
      lateS,
      sendS: Math.min(durationMs, wallMsMax) / 1000,
      egressBps,
      endpoints: (endpoints * (weights[index] ?? 0)) / Math.max(1, weightAll),
    }),
  );
  const paidSMax = (lifeMsMax + TIMER_LATE_MS) / 1000;
  const withinS = maxCostUsd === undefined ? paidSMax : lifeWithinS(tables, questions, { usdMax: maxCostUsd, lifeSMax: paidSMax });
  // A limit that does not even pay for the run is refused, and bounds nothing.
  const paidS = withinS < lateS ? paidSMax : withinS;
  const estimate = estimateCost(
    tables,
    questions.map((question) => ({ ...question, lifeS: paidS })),
    wallNowMs(),
  );
  const unsaid = unknown.length === 0 ? [] : [`traffic of ${unknown.join(', ')}: nobody can know what such endpoints send`];
  return {
    estimate: { ...estimate, excluded: [...estimate.excluded, ...(isFree(estimate) ? [] : unsaid)] },
    runMs,
    lifeMs: Math.max(0, paidS * 1000 - TIMER_LATE_MS),
    committeeExtraMs,
    egressBps: guessedBps,
    usdPerHour: orders.reduce((sum, { order }, index) => sum + order.count * (rates[index]?.usdPerHourMax ?? 0), 0),
  };
}

/** `join`'s words for the price of the machine that it runs on. */
export function priceFlags(request: MachineRequest, hasReserved: boolean, paidSinceWallMs: number): string[] {
  const rate = machineRate(currentPrices(), { cloud: request.cloud, order: { ...request, address: addressOf(hasReserved) } });
  if (rate === null) return [];
  const flags = [
    ['--usd-per-hour', rate.usdPerHour],
    ['--usd-per-gb', rate.usdPerGB],
    ['--paid-since', paidSinceWallMs],
  ];
  return flags.flat().map(String);
}

/** What rounds to nothing is not nothing. */
const partUsd = (usd: number): string => (usd > 0 && usd < 0.01 ? 'under 0.01 USD' : formatUsd(usd));

export function costLines({ estimate, runMs, lifeMs, committeeExtraMs, usdPerHour }: LaunchCost): string[] {
  const { lines, totalUsd, expectedUsd, worstUsd, missing, excluded, notes } = estimate;
  if (isFree(estimate)) return ['cost        nothing: nobody is paid for these machines'];
  // Instances that differ only in their disks are ordered separately, and share a row.
  const byKind = Map.groupBy(lines, (line) => `${line.cloud} ${line.region} ${line.machineType}${line.isCommittee ? ' (committee)' : ''}`);
  const rows = [...byKind].map(([kind, alike]) => {
    const sum = (field: 'count' | `${'machines' | 'disks' | 'addresses' | 'egress'}Usd`): number =>
      alike.reduce((total, line) => total + line[field], 0);
    const parts = `machines ${partUsd(sum('machinesUsd'))}, disks ${partUsd(sum('disksUsd'))}, addresses ${partUsd(sum('addressesUsd'))}`;
    return `  ${sum('count')} x ${kind}: ${parts}, traffic ${partUsd(sum('egressUsd'))}`;
  });
  const time = `for ${formatDuration(runMs)} of each machine, waiting included`;
  const rate = `${formatUsd(usdPerHour)} an hour`;
  const total =
    expectedUsd === null || worstUsd === null
      ? [
          'cost        unknown',
          ...missing.map((what) => `  ${what}`),
          ...(lines.length === 0 ? [] : [`  the others: about ${formatUsd(totalUsd)} ${time}, ${rate}`]),
        ]
      : [
          `cost        about ${formatUsd(expectedUsd)} ${time}; at worst ${formatUsd(worstUsd)}`,
          `  at worst: no run begins, or nobody ends the machines, until their own timers do after ${formatDuration(lifeMs)}, ${rate}`,
        ];
  const wait = `the committee starts first, and waits up to ${formatDuration(DEFAULT_TIMING.observerWaitMs)} for this machine after the run`;
  const committee = committeeExtraMs === 0 ? [] : [`  ${wait}: the worst case has ${formatDuration(committeeExtraMs)} more for it`];
  return [
    ...total,
    ...committee,
    ...rows,
    `  not in it: ${[...excluded, ...ALWAYS_EXCLUDED].join('; ')}`,
    ...notes.map((note) => `  ${note}`),
  ];
}

const ALWAYS_EXCLUDED = ["the swarm's own messages", 'evidence that is kept in a store', 'taxes and discounts'];

/** Nobody is paid for own machines: nothing to agree to. */
const isFree = ({ lines, totalUsd, missing }: CostEstimate): boolean =>
  totalUsd === 0 && missing.length === 0 && lines.every(({ worstUsd }) => worstUsd === 0);

/** Shows the estimate and asks; the problems are why it must not start. */
export async function agreeToCost(
  cost: LaunchCost,
  flags: { readonly yes?: boolean; readonly maxCost?: number },
): Promise<readonly Problem[]> {
  const { estimate } = cost;
  if (flags.maxCost !== undefined) {
    const refused = refusedByCost(estimate, flags.maxCost);
    if (refused.length > 0) {
      if (estimate.expectedUsd !== null) for (const line of costLines(cost)) err(line);
      return refused;
    }
  }
  if (isFree(estimate)) return [];
  for (const line of costLines(cost)) err(line);
  if (flags.yes === true) return [];
  const answer = await askLine('rent these machines? [y/N] ');
  if (answer === null) {
    const message = 'this launch costs money, and nobody is there to be asked';
    return [{ code: 'QUILT_COST_AGREE', message, hint: 'add --yes, best together with --max-cost' }];
  }
  if (/^y(es)?$/i.test(answer.trim())) return [];
  return [
    { code: 'QUILT_COST_AGREE', message: 'not agreed to: nothing was rented', hint: 'fewer machines or a shorter scenario cost less' },
  ];
}
