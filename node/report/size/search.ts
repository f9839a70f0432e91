// The search for the highest load at which the thresholds hold, as a machine: a second goes in, at most one new load
// comes out. The load doubles until a step does not hold, then the gap is halved. After such a step the load rests below
// what has held until the thresholds hold again, so that no step is blamed for the backlog of another. It assumes that
// what breaks at one load breaks at every higher one.

import { mean } from '../numbers.ts';
import type { ThresholdResult } from '../summary-types.ts';
import { formatMeasured } from '../units.ts';
import { driftOf } from './settling.ts';
import type { Ending, Outcome, Second, Step } from './types.ts';

export interface SearchRules {
  readonly from: number;
  readonly upTo: number;
  /** Endpoints come whole, rates do not. */
  readonly isWhole: boolean;
  /** The search ends when the gap is this share of what held. */
  readonly precision: number;
  /** Length of the stretch that is judged, and how long a load may take to give one. */
  readonly holdS: number;
  readonly patienceS: number;
}

export interface SearchPorts {
  /** The thresholds on these seconds from T0. */
  judge(fromS: number, untilS: number): readonly ThresholdResult[];
  /** Orders a load; answers when the change begins, and the first second that has all of it. */
  order(load: number): Change;
}

export interface Change {
  readonly beginS: number;
  readonly fullS: number;
}

export interface Search {
  readonly rules: SearchRules;
  readonly steps: Step[];
  load: number;
  change: Change;
  isResting: boolean;
  /** The last `holdS` seconds at this load. */
  stretch: Second[];
  /** Of all seconds since the change began. */
  readonly taints: Set<string>;
  /** Requests went on at a load that held: they are not only made as endpoints come. */
  hasFlow: boolean;
  ending: Ending | null;
}

/** A late generator makes figures worse, never better: a load may hold in spite of a few such seconds. */
export const TAINTED_SHARE_MAX = 0.2;
/** With more users gone, thresholds hold for another load than the one that is named. */
export const ABSENT_SHARE_MAX = 0.05;
/** What fails at an eighth of the first load does not fail of load. */
const STEPS_DOWN_MAX = 3;

export function createSearch(rules: SearchRules, change: Change): Search {
  return { rules, steps: [], load: rules.from, change, isResting: false, stretch: [], taints: new Set(), hasFlow: false, ending: null };
}

export function bracketOf(steps: readonly Step[]): { carries: Step | null; limit: Step | null } {
  const sorted = steps.toSorted((a, b) => a.load - b.load);
  return {
    carries: sorted.findLast(({ outcome }) => outcome === 'held') ?? null,
    limit: sorted.find(({ outcome }) => outcome !== 'held') ?? null,
  };
}

export const roundLoad = (load: number, isWhole: boolean): number =>
  isWhole ? Math.max(1, Math.round(load)) : Number(load.toPrecision(3));

function nextLoad({ steps, rules: { upTo, isWhole, precision } }: Search): number | null {
  const { carries, limit } = bracketOf(steps);
  const low = carries?.load ?? 0;
  if (limit === null) return low < upTo ? Math.min(upTo, low * 2) : null;
  if (limit.outcome === 'unjudged' || (carries === null && steps.length > STEPS_DOWN_MAX)) return null;
  const middle = roundLoad((low + limit.load) / 2, isWhole);
  return limit.load - low > precision * low && middle > low && middle < limit.load ? middle : null;
}

const failureText = ({ selector, expression, observed, limit, unit }: ThresholdResult): string =>
  `${selector} ${expression}, ${observed === null ? 'no samples' : `observed ${formatMeasured(observed, limit, unit)}`}`;

/** A target that hangs gives no samples, and so breaks no threshold. */
const isSilent = ({ stretch, hasFlow }: Search): boolean => stretch.every(({ throughputPerS }) => throughputPerS === 0) && hasFlow;

/** Null = too early to say. */
function outcomeOf(search: Search, thresholds: readonly ThresholdResult[], spentS: number): readonly [Outcome, string] | null {
  const { stretch, steps, rules } = search;
  const isLast = spentS >= rules.patienceS;
  const isLong = spentS >= 2 * rules.holdS;
  const failed = thresholds.find(({ state }) => state === 'fail');
  const tainted = stretch.filter((second) => second.tainted.length > 0);
  const isWell = failed === undefined && !isSilent(search);
  if (tainted.length > (isWell ? TAINTED_SHARE_MAX * stretch.length : 0)) {
    const reasons = new Set(tainted.flatMap((second) => second.tainted));
    return isLast || (isLong && tainted.length > stretch.length / 2) ? ['generator', [...reasons].join(', ')] : null;
  }
  const drift = driftOf(stretch);
  if (failed !== undefined) {
    // While nothing has held there is no load to rest at, and this may be the backlog of the step before.
    const mayBeBacklog = steps.length > 0 && bracketOf(steps).carries === null;
    // Two stretches: one hiccup must not halve the answer, for the search never goes above a load that broke.
    const isSure = isLong && !mayBeBacklog && drift !== 'latency falls' && drift !== 'throughput rises';
    return isLast || isSure ? ['broke', failureText(failed)] : null;
  }
  if (!isWell) return isLast ? ['broke', 'no request succeeds'] : null;
  const empty = thresholds.find(({ state }) => state === 'no-samples');
  if (empty !== undefined) return isLast ? ['unjudged', failureText(empty)] : null;
  const absent = Math.floor(mean(stretch.map((second) => second.absent)));
  if (absent > Math.max(1, ABSENT_SHARE_MAX * search.load)) return isLast ? ['unsettled', `${absent} users had failed or were done`] : null;
  if (drift !== null) return isLast ? ['unsettled', `${drift} after ${spentS} s`] : null;
  return ['held', ''];
}

function moveTo(search: Search, load: number | null, isResting: boolean, ports: SearchPorts): void {
  if (load === null) {
    search.ending = 'done';
    return;
  }
  search.load = load;
  search.isResting = isResting;
  search.stretch = [];
  search.taints.clear();
  search.change = ports.order(load);
}

function rest(search: Search, thresholds: readonly ThresholdResult[], spentS: number, ports: SearchPorts): void {
  const isWell = !isSilent(search) && thresholds.every(({ state }) => state !== 'fail');
  const isLast = spentS >= search.rules.patienceS;
  if (isWell && (isLast || driftOf(search.stretch) === null)) moveTo(search, nextLoad(search), false, ports);
  else if (isLast) search.ending = search.stretch.some(({ tainted }) => tainted.length > 0) ? 'swarm-failed' : 'not-recovered';
}

/** Takes the second `atS` from T0; answers the step that it completes. */
export function advance(search: Search, atS: number, second: Second, ports: SearchPorts): Step | null {
  const { rules, change, stretch, steps, load } = search;
  if (atS >= change.beginS) for (const reason of second.tainted) search.taints.add(reason);
  if (search.ending !== null || atS < change.fullS) return null;
  if (stretch.push(second) > rules.holdS) stretch.shift();
  if (stretch.length < rules.holdS) return null;
  const untilS = atS + 1;
  const fromS = untilS - rules.holdS;
  const settled = ports.judge(fromS, untilS);
  if (search.isResting) {
    rest(search, settled, untilS - change.fullS, ports);
    return null;
  }
  // What happens only as endpoints come, such as connecting, is judged on those that came for this step.
  const whole = settled.some(({ state }) => state === 'no-samples') ? ports.judge(change.beginS, untilS) : settled;
  const thresholds = settled.map((result, at) => (result.state === 'no-samples' ? whole[at]! : result));
  const found = outcomeOf(search, thresholds, untilS - change.fullS);
  if (found === null) return null;
  const isOfComing = found[0] === 'broke' && !isSilent(search) && settled.every(({ state }) => state !== 'fail');
  const [outcome, why] = isOfComing && search.taints.size > 0 ? (['generator', [...search.taints].join(', ')] as const) : found;
  search.hasFlow ||= outcome === 'held' && stretch.every(({ throughputPerS }) => throughputPerS > 0);
  const latencies = stretch.flatMap(({ latencyMs }) => latencyMs ?? []);
  const step: Step = {
    load,
    outcome,
    why,
    fromS,
    untilS,
    throughputPerS: mean(stretch.map(({ throughputPerS }) => throughputPerS)),
    latencyMs: latencies.length === 0 ? null : mean(latencies),
    cpuCores: mean(stretch.map(({ cpuCores }) => cpuCores)),
    thresholds,
  };
  steps.push(step);
  const next = nextLoad(search);
  const { carries } = bracketOf(steps);
  if (next === null || outcome === 'held' || carries === null) moveTo(search, next, false, ports);
  else moveTo(search, roundLoad(carries.load / 2, rules.isWhole), true, ports);
  return step;
}
