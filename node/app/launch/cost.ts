// Estimates the cost of a launch, shows it, and gets confirmation from the user or --yes. The estimate has an expected
// cost and a worst case, in which every instance runs until its kill timer because the swarm never formed or the
// launcher died.
//
// --max-cost is enforced in three places: the launch is rejected here if it may exceed the limit, each kill timer is
// set so that the worst case stays within it, and the coordinator ends the run when the nodes' measured spending
// approaches it (node/results/measure/spending.ts).

import { addressModeOf, type InstanceRequest } from '../../../bootstrap/launch-request.ts';
import {
  type CostEstimate,
  type CostInput,
  checkCostLimit,
  egressBytes,
  estimateCost,
  instanceRate,
  lifetimeWithinBudgetS,
} from '../../../bootstrap/prices.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { promptLine } from '../../adapters/keyboard.ts';
import { err } from '../../adapters/terminal.ts';
import type { Problem } from '../../base/errors.ts';
import { targetPatternOf } from '../../base/host-port.ts';
import { DEFAULT_TIMING } from '../../core/config.ts';
import { targetsOf } from '../../plan/allowed-targets.ts';
import { meanDurationOf } from '../../plan/arrivals.ts';
import type { Plan } from '../../plan/plan-types.ts';
import { plannedCurve } from '../../plan/planned-load.ts';
import { UPLINK_BPS_DEFAULT, type ValidGroup, type ValidScenario } from '../../plan/scenario-types.ts';
import { formatBytes, formatElapsed, formatUsd } from '../../stats/units.ts';
import { JOIN_WITHIN_MS_DEFAULT } from '../options/node-options.ts';
import { isLoopbackTarget } from './host.ts';
import { currentPrices } from './price-tables.ts';

export interface LaunchedPlan {
  readonly scenario: ValidScenario;
  readonly plan: Plan;
}

/** Limits on the instances' lifetime. Each defaults to the value that `launch` uses. */
export interface LaunchLimits {
  readonly joinWithinMs?: number;
  readonly wallMsMax?: number;
  readonly maxCostUsd?: number;
}

export interface LimitFlags {
  readonly joinWithin?: number;
  readonly maxRunTime?: number;
  readonly maxCost?: number;
}

export const limitsOf = ({ joinWithin, maxRunTime, maxCost }: LimitFlags): LaunchLimits => ({
  joinWithinMs: joinWithin,
  wallMsMax: maxRunTime,
  maxCostUsd: maxCost,
});

export interface LaunchCost {
  readonly estimate: CostEstimate;
  /** Expected billed time of each instance. */
  readonly runMs: number;
  /** Time from the first API call to the last instance's kill timer. */
  readonly lifeMs: number;
  /** Extra lifetime of the committee, which starts first and waits for the launcher at the end. 0 without a committee. */
  readonly committeeExtraMs: number;
  /** Hourly cost of all instances, with spot instances at the on-demand price, their maximum. */
  readonly usdPerHour: number;
  /** Mean egress of an endpoint over the plan. Where it is unknown, a video call is assumed. */
  readonly egressBps: number;
  /** The predictable traffic from all instances to the targets. */
  readonly trafficBytes: number;
}

/** Time from the launch request to the first endpoint's start, and from the last endpoint's end to power-off. */
const STARTUP_MS = 180_000;
const SHUTDOWN_MS = 90_000;
/** Time beyond the run's limit for uploading artifacts, before the kill timer fires. */
const END_SLACK_MS = 10 * 60_000;
/** Billed time outside the kill timer: booting before it is armed, and powering off. */
const BILLED_OUTSIDE_TIMER_MS = 120_000;
const CURVE_SAMPLES = 241;

interface MeanTraffic {
  /** Mean number of endpoints with known egress over the plan, and their mean egress. */
  readonly endpoints: number;
  readonly egressBps: number;
  /** Mean egress of all endpoints, with a default for the unknown ones. */
  readonly guessedBps: number;
  /** Groups with unknown egress. */
  readonly unknown: readonly string[];
}

/** Averages over the stay, for most of which an arrival that has done its work sends nothing. */
function meanUplinkBps({ uplinkBps, expectedUse, stay }: ValidGroup): number | null {
  if (expectedUse?.uplinkBps === undefined) return uplinkBps;
  const busyFraction = stay === null || expectedUse.busyMs === undefined ? 1 : Math.min(1, expectedUse.busyMs / meanDurationOf(stay));
  return expectedUse.uplinkBps * busyFraction;
}

/** A group can also reach the scenario's `targets`, such as a media server that its signaling names. */
function staysOnLoopback(scenario: ValidScenario, group: ValidGroup): boolean {
  const hasOnlyLiteralTargets = group.targets.length > 0 && group.targets.every((target) => targetPatternOf(target) !== null);
  return hasOnlyLiteralTargets && targetsOf({ ...scenario, groups: [group] }).every(isLoopbackTarget);
}

function meanTraffic({ scenario, plan }: LaunchedPlan): MeanTraffic {
  const groups = plannedCurve(scenario, plan.durationMs, CURVE_SAMPLES).groups.map(({ active }, index) => ({
    mean: active.reduce((sum, count) => sum + count, 0) / Math.max(1, active.length),
    bps: meanUplinkBps(scenario.groups[index]!),
    name: scenario.groups[index]?.name ?? '',
    isBilled: !staysOnLoopback(scenario, scenario.groups[index]!),
  }));
  const billed = groups.filter(({ isBilled }) => isBilled);
  const known = billed.filter(({ bps }) => bps !== null);
  const endpointsOf = (subset: typeof groups): number => subset.reduce((sum, { mean }) => sum + mean, 0);
  const bpsOf = (subset: typeof groups): number => {
    const total = subset.reduce((sum, { mean, bps }) => sum + mean * (bps ?? UPLINK_BPS_DEFAULT), 0);
    return total === 0 ? 0 : total / endpointsOf(subset);
  };
  return {
    endpoints: endpointsOf(known),
    egressBps: bpsOf(known),
    guessedBps: bpsOf(groups),
    unknown: billed.filter(({ bps }) => bps === null).map(({ name }) => name),
  };
}

export function costOfLaunch(
  planned: LaunchedPlan,
  requests: readonly InstanceRequest[],
  hasReserved: boolean,
  { joinWithinMs = JOIN_WITHIN_MS_DEFAULT, wallMsMax = planned.scenario.deadlineMs, maxCostUsd }: LaunchLimits = {},
): LaunchCost {
  const tables = currentPrices();
  const { endpoints, egressBps, guessedBps, unknown } = meanTraffic(planned);
  const { durationMs, gracefulStopMs } = planned.plan;
  const loadMs = Math.min(durationMs + gracefulStopMs, wallMsMax);
  const runMs = STARTUP_MS + loadMs + SHUTDOWN_MS;
  const lateS = (Math.max(runMs, joinWithinMs + loadMs + SHUTDOWN_MS) + BILLED_OUTSIDE_TIMER_MS) / 1000;
  const lifetimeMsMax = joinWithinMs + wallMsMax + END_SLACK_MS;
  const committeeExtraMs = requests.some(({ isCommittee }) => isCommittee) ? joinWithinMs + DEFAULT_TIMING.observerWaitMs : 0;
  const parts = requests.map((request) => ({
    cloud: request.cloud,
    request: { ...request, address: addressModeOf(request, hasReserved) },
  }));
  const rates = parts.map((part) => instanceRate(tables, part));
  // Load is distributed by cores. An instance of unknown size counts as one core.
  const weights = parts.map(({ request }, index) => (request.isSeed ? 0 : request.count * (rates[index]?.vcpus ?? 1)));
  const totalWeight = weights.reduce((sum, weight) => sum + weight, 0);
  const sendS = Math.min(durationMs, wallMsMax) / 1000;
  const inputs = parts.map(
    (part, index): CostInput => ({
      ...part,
      runS: (runMs + (part.request.isCommittee ? Math.min(STARTUP_MS, joinWithinMs) : 0)) / 1000,
      extraS: part.request.isCommittee ? committeeExtraMs / 1000 : 0,
      lateS,
      sendS,
      egressBps,
      endpoints: (endpoints * (weights[index] ?? 0)) / Math.max(1, totalWeight),
    }),
  );
  const billedSMax = (lifetimeMsMax + BILLED_OUTSIDE_TIMER_MS) / 1000;
  const affordableS =
    maxCostUsd === undefined ? billedSMax : lifetimeWithinBudgetS(tables, inputs, { usdMax: maxCostUsd, lifetimeSMax: billedSMax });
  // A limit that does not even cover the run is rejected later, and does not shorten the lifetime.
  const billedS = affordableS < lateS ? billedSMax : affordableS;
  const estimate = estimateCost(
    tables,
    inputs.map((input) => ({ ...input, lifetimeS: billedS })),
    wallNowMs(),
  );
  const unknownTraffic = unknown.length === 0 ? [] : [`traffic of ${unknown.join(', ')}, which cannot be predicted`];
  return {
    estimate: { ...estimate, excluded: [...estimate.excluded, ...(isFree(estimate) ? [] : unknownTraffic)] },
    runMs,
    lifeMs: Math.max(0, billedS * 1000 - BILLED_OUTSIDE_TIMER_MS),
    committeeExtraMs,
    egressBps: guessedBps,
    trafficBytes: egressBytes(endpoints, sendS, egressBps),
    usdPerHour: parts.reduce((sum, { request }, index) => sum + request.count * (rates[index]?.usdPerHourMax ?? 0), 0),
  };
}

/** Returns the `join` arguments that give a node the price of its instance. */
export function priceFlags(request: InstanceRequest, hasReserved: boolean, paidSinceWallMs: number): string[] {
  const rate = instanceRate(currentPrices(), {
    cloud: request.cloud,
    request: { ...request, address: addressModeOf(request, hasReserved) },
  });
  if (rate === null) return [];
  const flags = [
    ['--usd-per-hour', rate.usdPerHour],
    ['--usd-per-gb', rate.usdPerGB],
    ['--paid-since', paidSinceWallMs],
  ];
  return flags.flat().map(String);
}

/** Never shows a positive amount as zero. */
const formatCostPart = (usd: number): string => (usd > 0 && usd < 0.01 ? 'under 0.01 USD' : formatUsd(usd));

export function costLines({ estimate, runMs, lifeMs, committeeExtraMs, usdPerHour, trafficBytes }: LaunchCost): string[] {
  const { lines, totalUsd, expectedUsd, worstUsd, missing, excluded, notes } = estimate;
  if (isFree(estimate))
    return [
      excluded.length === 0
        ? 'cost        none: these instances are free'
        : `cost        unknown, and not limited by --max-cost: ${excluded.join('; ')}`,
    ];
  // Instances that differ only in their disks are requested separately but share a row.
  const byKind = Map.groupBy(lines, (line) => `${line.cloud} ${line.region} ${line.machineType}${line.isCommittee ? ' (committee)' : ''}`);
  const rows = [...byKind].map(([kind, kindLines]) => {
    const sum = (field: 'count' | `${'machines' | 'disks' | 'addresses' | 'egress'}Usd`): number =>
      kindLines.reduce((total, line) => total + line[field], 0);
    const parts = `instances ${formatCostPart(sum('machinesUsd'))}, disks ${formatCostPart(sum('disksUsd'))}, public IPs ${formatCostPart(sum('addressesUsd'))}`;
    return `  ${sum('count')} x ${kind}: ${parts}, traffic ${formatCostPart(sum('egressUsd'))}`;
  });
  const time = `in total (each instance runs for ${formatElapsed(runMs)})`;
  const rate = `${formatUsd(usdPerHour)} per hour plus traffic`;
  const total =
    expectedUsd === null || worstUsd === null
      ? [
          'cost        unknown',
          ...missing.map((message) => `  ${message}`),
          ...(lines.length === 0 ? [] : [`  the others: about ${formatUsd(totalUsd)} ${time}, ${rate}`]),
        ]
      : [
          `cost        about ${formatUsd(expectedUsd)} ${time}; at worst ${formatUsd(worstUsd)}`,
          `  at worst: the run never starts or teardown fails, and the shutdown timers fire after ${formatElapsed(lifeMs)}, at ${rate}`,
        ];
  const longer = `  the committee's instances can run ${formatElapsed(committeeExtraMs)} longer, which the worst case includes`;
  const committee = committeeExtraMs === 0 ? [] : [longer];
  return [
    ...total,
    ...committee,
    ...rows,
    ...(trafficBytes > 0 ? [`  traffic: about ${formatBytes(trafficBytes)} sent to the targets, priced as internet egress`] : []),
    `  not included: ${[...excluded, ...ALWAYS_EXCLUDED].join('; ')}`,
    ...notes.map((note) => `  ${note}`),
  ];
}

const ALWAYS_EXCLUDED = ['traffic between nodes', 'artifact storage', 'taxes and discounts'];

/** Self-hosted machines are free, so no confirmation is needed. */
const isFree = ({ lines, totalUsd, missing }: CostEstimate): boolean =>
  totalUsd === 0 && missing.length === 0 && lines.every(({ worstUsd }) => worstUsd === 0);

/** Shows the estimate and prompts for confirmation. Returns the reasons why the launch must not start. */
export async function confirmCost(
  cost: LaunchCost,
  flags: { readonly yes?: boolean; readonly maxCost?: number },
): Promise<readonly Problem[]> {
  const { estimate } = cost;
  if (flags.maxCost !== undefined) {
    const limitProblems = checkCostLimit(estimate, flags.maxCost);
    if (limitProblems.length > 0) {
      if (estimate.expectedUsd !== null) for (const line of costLines(cost)) err(line);
      return limitProblems;
    }
  }
  if (isFree(estimate) && estimate.excluded.length === 0) return [];
  for (const line of costLines(cost)) err(line);
  if (flags.yes === true || isFree(estimate)) return [];
  const answer = await promptLine('launch these instances? [y/N] ');
  if (answer === null) {
    const message = 'this launch costs money, and there is no terminal to confirm it';
    return [{ code: 'QUILT_COST_AGREE', message, hint: 'add --yes, preferably with --max-cost' }];
  }
  if (/^y(es)?$/i.test(answer.trim())) return [];
  return [
    {
      code: 'QUILT_COST_AGREE',
      message: 'canceled: nothing was launched',
      hint: 'use fewer instances or a shorter scenario to reduce the cost',
    },
  ];
}
