// Estimates the cost of a launch, shows it, and gets confirmation from the user or --yes. The estimate has an expected
// cost and a worst case, in which every instance runs until its kill timer because the swarm never formed or the
// launcher died.
//
// --max-cost is enforced in three places: the launch is rejected here if it may exceed the limit, each kill timer is
// set so that the worst case stays within it, and the coordinator ends the run when the nodes' measured spending
// approaches it (node/results/measure/spending.ts).

import { regionText } from '../../../bootstrap/host-list.ts';
import { instanceSizeOf } from '../../../bootstrap/instance-size.ts';
import { addressModeOf, type InstanceRequest } from '../../../bootstrap/launch-request.ts';
import {
  type CostEstimate,
  type CostInput,
  type CostLine,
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
import type { ValidGroup, ValidScenario } from '../../plan/scenario-types.ts';
import { sum } from '../../stats/numbers.ts';
import { formatBytes, formatElapsed, formatUsd } from '../../stats/units.ts';
import { JOIN_WITHIN_MS_DEFAULT } from '../options/node-options.ts';
import { type GroupDemand, groupDemandsOf, type LaunchedPlan } from './demand.ts';
import { isLoopbackTarget } from './host.ts';
import { currentPrices } from './price-tables.ts';

/** The flags that change the cost of a launch. */
export interface CostFlags {
  readonly reserveAddresses?: boolean;
  readonly joinWithin?: number;
  readonly maxRunTime?: number;
  readonly maxCost?: number;
}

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
  /** The reasons why --max-cost rejects the launch. */
  readonly limitProblems: readonly Problem[];
  /** True if --max-cost accepts the launch, but does not cover all of the estimated traffic. */
  readonly mayStopEarly: boolean;
  /** Mean egress over the plan, divided by the peak number of endpoints. */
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
/** Traffic is an estimate, so only this fraction of it can get a launch rejected, and none that rests on a default. */
const CERTAIN_TRAFFIC_FRACTION = 0.5;

/** Means over the whole plan, of the groups that send to other machines. */
interface MeanTraffic {
  readonly sentBps: number;
  readonly certainBps: number;
  /** Groups with unknown egress. */
  readonly unknown: readonly string[];
}

/** A group can also reach the scenario's `targets`, such as a media server that its signaling names. */
function staysOnLoopback(scenario: ValidScenario, group: ValidGroup): boolean {
  const hasOnlyLiteralTargets = group.targets.length > 0 && group.targets.every((target) => targetPatternOf(target) !== null);
  return hasOnlyLiteralTargets && targetsOf({ ...scenario, groups: [group] }).every(isLoopbackTarget);
}

function meanTraffic(planned: LaunchedPlan): MeanTraffic {
  const { scenario } = planned;
  const billed = groupDemandsOf(planned).filter((_, index) => !staysOnLoopback(scenario, scenario.groups[index]!));
  // The profile of a WebRTC participant fixes what it sends, whatever it is assumed to receive.
  const isCertain = ({ group, defaults }: GroupDemand): boolean =>
    defaults.every((name) => name === 'memory') || scenario.groups.some(({ name, type }) => name === group && type === 'webrtc');
  const bpsOf = (groups: typeof billed): number => sum(groups.map(({ meanSentBps }) => meanSentBps ?? 0));
  return {
    sentBps: bpsOf(billed),
    certainBps: CERTAIN_TRAFFIC_FRACTION * bpsOf(billed.filter(isCertain)),
    unknown: billed.filter(({ meanSentBps }) => meanSentBps === null).map(({ group }) => group),
  };
}

function pricedPartOf(request: InstanceRequest, { reserveAddresses }: CostFlags) {
  return { cloud: request.cloud, request: { ...request, address: addressModeOf(request, reserveAddresses) } };
}

export function costOfLaunch(planned: LaunchedPlan, requests: readonly InstanceRequest[], flags: CostFlags = {}): LaunchCost {
  const {
    joinWithin: joinWithinMs = JOIN_WITHIN_MS_DEFAULT,
    maxRunTime: wallMsMax = planned.scenario.deadlineMs,
    maxCost: maxCostUsd,
  } = flags;
  const tables = currentPrices();
  const { sentBps, certainBps, unknown } = meanTraffic(planned);
  const endpoints = Math.max(1, planned.plan.activeMax);
  const egressBps = sentBps / endpoints;
  const { durationMs, gracefulStopMs } = planned.plan;
  const loadMs = Math.min(durationMs + gracefulStopMs, wallMsMax);
  const runMs = STARTUP_MS + loadMs + SHUTDOWN_MS;
  const lateS = (Math.max(runMs, joinWithinMs + loadMs + SHUTDOWN_MS) + BILLED_OUTSIDE_TIMER_MS) / 1000;
  const lifetimeMsMax = joinWithinMs + wallMsMax + END_SLACK_MS;
  const committeeExtraMs = requests.some(({ isCommittee }) => isCommittee) ? joinWithinMs + DEFAULT_TIMING.observerWaitMs : 0;
  const parts = requests.map((request) => pricedPartOf(request, flags));
  const rates = parts.map((part) => instanceRate(tables, part));
  // Load is distributed by cores. An instance of unknown size counts as one core.
  const weights = parts.map(({ cloud, request }) =>
    request.isSeed ? 0 : request.count * instanceSizeOf(tables.get(cloud), request, 1).cores,
  );
  const totalWeight = sum(weights);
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
  const certainInputs = inputs.map((input) => ({ ...input, egressBps: certainBps / endpoints }));
  const isRejected = maxCostUsd !== undefined && checkCostLimit(estimateCost(tables, certainInputs), maxCostUsd).length > 0;
  // A limit that rejects the launch does not shorten the lifetime. One that covers only part of the traffic leaves no slack.
  const billedS =
    maxCostUsd === undefined || isRejected
      ? billedSMax
      : Math.max(Math.min(lateS, billedSMax), lifetimeWithinBudgetS(tables, inputs, { usdMax: maxCostUsd, lifetimeSMax: billedSMax }));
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
    egressBps,
    limitProblems: isRejected ? checkCostLimit(estimate, maxCostUsd) : [],
    mayStopEarly: maxCostUsd !== undefined && !isRejected && estimate.totalUsd > maxCostUsd,
    trafficBytes: egressBytes(endpoints, sendS, egressBps),
    usdPerHour: sum(parts.map(({ request }, index) => request.count * (rates[index]?.usdPerHourMax ?? 0))),
  };
}

/** Returns the `join` arguments that give a node the price of its instance. An upper bound serves only to enforce --max-cost. */
export function priceFlags(request: InstanceRequest, flags: CostFlags, paidSinceWallMs: number): string[] {
  const rate = instanceRate(currentPrices(), pricedPartOf(request, flags));
  if (rate === null || (rate.isBound && flags.maxCost === undefined)) return [];
  const billingPeriodS = currentPrices().get(request.cloud)?.billingPeriodS;
  const args = [
    ['--usd-per-hour', rate.usdPerHour],
    ['--usd-per-gb', rate.usdPerGB],
    ['--paid-since', paidSinceWallMs],
    ...(billingPeriodS === undefined ? [] : [['--paid-period', billingPeriodS]]),
  ];
  return args.flat().map(String);
}

/** Never shows a positive amount as zero. */
const formatCostPart = (usd: number): string => (usd > 0 && usd < 0.01 ? 'under 0.01 USD' : formatUsd(usd));

export function costLines({ estimate, runMs, lifeMs, committeeExtraMs, usdPerHour, trafficBytes, mayStopEarly }: LaunchCost): string[] {
  const { lines, totalUsd, expectedUsd, worstUsd, missing, excluded, notes } = estimate;
  if (isFree(estimate))
    return [
      excluded.length === 0
        ? 'cost        none: these instances are free'
        : `cost        unknown, and not limited by --max-cost: ${excluded.join('; ')}`,
    ];
  // Instances that differ only in their disks are requested separately but share a row.
  const byKind = Map.groupBy(
    lines,
    (line) => `${line.cloud} ${regionText(line.region)} ${line.machineType}${line.isCommittee ? ' (committee)' : ''}`,
  );
  const rows = [...byKind].map(([kind, kindLines]) => {
    const sumOf = (field: 'count' | `${'machines' | 'disks' | 'addresses' | 'egress'}Usd`): number =>
      kindLines.reduce((total, line) => total + line[field], 0);
    const parts = `instances ${formatCostPart(sumOf('machinesUsd'))}, disks ${formatCostPart(sumOf('disksUsd'))}, public IPs ${formatCostPart(sumOf('addressesUsd'))}`;
    return `  ${sumOf('count')} x ${kind}${kindLines.some(isBound) ? ', at the upper bound' : ''}: ${parts}, traffic ${formatCostPart(sumOf('egressUsd'))}`;
  });
  const time = `in total${lines.some(isBound) ? ', with an upper bound for missing prices' : ''} (each instance runs for ${formatElapsed(runMs)})`;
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
    ...(mayStopEarly ? [EARLY_STOP_WARNING] : []),
  ];
}

const isBound = ({ isUpperBound }: CostLine): boolean => isUpperBound === true;

export const EARLY_STOP_WARNING =
  'warning: this estimate exceeds --max-cost; if its traffic is right, the run is stopped early, before it reaches the limit';
const ALWAYS_EXCLUDED = ['traffic between nodes', 'artifact storage', 'taxes and discounts'];

/** Self-hosted machines are free, so no confirmation is needed. */
const isFree = ({ lines, totalUsd, missing }: CostEstimate): boolean =>
  totalUsd === 0 && missing.length === 0 && lines.every(({ worstUsd }) => worstUsd === 0);

/** Shows the estimate and prompts for confirmation. Returns the reasons why the launch must not start. */
export async function confirmCost(cost: LaunchCost, flags: { readonly yes?: boolean }): Promise<readonly Problem[]> {
  const { estimate, limitProblems } = cost;
  if (limitProblems.length === 0 && isFree(estimate) && estimate.excluded.length === 0) return [];
  for (const line of costLines(cost)) err(line);
  if (limitProblems.length > 0) return limitProblems;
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
