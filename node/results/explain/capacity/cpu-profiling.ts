// Measures the generator CPU cost of each endpoint type. Types share worker processes and grow together during a
// capacity search, so the search steps cannot separate them. After the search, all types drop to a baseline load, one
// type at a time rises to the load that held, and the baseline is measured again because machine speed drifts. A type's
// cost is the CPU it adds to the baseline, including work that it causes for other types (as a sender does for
// listeners).

import { mean, sum } from '../../../stats/numbers.ts';
import { criticalT } from '../../judge/compare/student.ts';
import { VERDICT_LIMITS } from '../../judge/limits.ts';
import { isCertainMiss } from '../../measure/uncertainty.ts';
import { driftOf } from './steady-state.ts';
import { taintedSecondsOf } from './trial.ts';
import type { CpuSplit, Estimate, LoadChange, SearchConfig, SearchPorts, SwarmSecond } from './types.ts';

export interface CpuProfilingPorts extends SearchPorts {
  /** Sets the groups of one type to their part of this load, until the next `setLoad`. */
  raise(type: string, load: number): LoadChange;
}

export interface ProfiledGroup {
  readonly type: string;
  /** The group's users, or arrivals per second, at a total load of 1. */
  readonly share: number;
  readonly isWhole: boolean;
}

export interface CpuProfiling {
  readonly rules: SearchConfig;
  readonly load: number;
  /** `raised` is the fraction of a type's endpoints that is absent at the baseline. */
  readonly types: readonly { readonly type: string; readonly raised: number }[];
  /** Per-second CPU core usage for the baseline, for each type, and for the baseline again. */
  readonly cores: number[][];
  change: LoadChange;
  interval: SwarmSecond[];
  split: CpuSplit | null;
}

/** The baseline as a fraction of the load that held. It is not zero, because listeners need a sender. */
const BASELINE_FRACTION = 0.25;
/** Settling time after a load change. Starting and stopping endpoints costs more CPU than running them. */
const SETTLE_S = 2;
/** A fraction with a larger margin of error is discarded. */
const MARGIN_MAX = 0.25;

/** `load` is the highest load that held. */
export function startCpuProfiling(
  rules: SearchConfig,
  groups: readonly ProfiledGroup[],
  load: number,
  ports: CpuProfilingPorts,
): CpuProfiling {
  const types = [...Map.groupBy(groups, ({ type }) => type)].map(([type, typeGroups]) => {
    const amountAt = (totalLoad: number): number =>
      sum(typeGroups.map(({ share, isWhole }) => (isWhole ? Math.ceil(share * totalLoad) : share * totalLoad)));
    return { type, raised: 1 - amountAt(load * BASELINE_FRACTION) / amountAt(load) };
  });
  const fixed = types.find(({ raised }) => raised === 0);
  const split = fixed === undefined ? null : { why: `${fixed.type} has too few users to vary their number` };
  return { rules, load, types, cores: [], change: ports.setLoad(load * BASELINE_FRACTION), interval: [], split };
}

function varianceOfMean(values: readonly number[]): number {
  const average = mean(values);
  return sum(values.map((value) => (value - average) ** 2)) / (values.length - 1) / values.length;
}

/**
 * Computes confidence intervals with the delta method. The variance of each mean comes from its per-second samples, but
 * is at least the variance between the two baselines.
 */
function computeCpuSplit({ types, cores, rules }: CpuProfiling): CpuSplit {
  const [first, last] = [cores[0]!, cores.at(-1)!];
  const baselineVariance = (mean(first) - mean(last)) ** 2 / 2;
  const varianceOf = (values: readonly number[]): number => Math.max(baselineVariance, varianceOfMean(values));
  const base = (mean(first) + mean(last)) / 2;
  const costs = types.map(({ raised }, index) => Math.max(0, mean(cores[index + 1]!) - base) / raised);
  const total = sum(costs);
  const shares = new Map<string, Estimate>();
  for (const [index, { type }] of types.entries()) {
    const value = costs[index]! / total;
    const slopes = types.map(({ raised }, otherIndex) => (Number(otherIndex === index) - value) / (raised * total));
    const typeVariance = sum(slopes.map((slope, otherIndex) => slope ** 2 * varianceOf(cores[otherIndex + 1]!)));
    const baseVariance = (sum(slopes) ** 2 * (varianceOf(first) + varianceOf(last))) / 4;
    const margin = criticalT(0.05, rules.holdS - 1) * Math.sqrt(typeVariance + baseVariance);
    if (!(margin <= MARGIN_MAX)) return { why: 'the CPU they add is within the measurement noise; increase --hold' };
    shares.set(type, { value, low: Math.max(0, value - margin), high: Math.min(1, value + margin) });
  }
  return { shares };
}

/** Returns why this interval does not represent the normal cost of the endpoints, or null if it does. */
function findProblem({ interval, load, cores }: CpuProfiling, untilS: number, ports: CpuProfilingPorts): string | null {
  const tainted = interval.flatMap((second) => second.tainted.slice(0, 1));
  if (taintedSecondsOf(interval) > VERDICT_LIMITS.taintedFractionMax * interval.length) return tainted[0]!;
  if (mean(interval.map(({ absent }) => absent)) > Math.max(1, VERDICT_LIMITS.missingLoadFractionMax * load))
    return 'users had failed or finished';
  if (ports.evaluate(untilS - interval.length, untilS).some(isCertainMiss))
    return cores.length === 0 ? 'the target did not recover' : 'a threshold failed';
  return driftOf(interval);
}

/** Processes the second `atS` after T0. Call it for each second until `split` is set. */
export function advanceCpuProfiling(profiling: CpuProfiling, atS: number, second: SwarmSecond, ports: CpuProfilingPorts): void {
  const { rules, load, types, cores, change, interval } = profiling;
  if (atS < change.fullS + SETTLE_S) return;
  if (interval.push(second) > rules.holdS) interval.shift();
  if (interval.length < rules.holdS) return;
  const problem = findProblem(profiling, atS + 1, ports);
  if (problem !== null) {
    const raised = types[cores.length - 1]?.type ?? 'no type';
    if (atS + 1 - change.fullS >= rules.patienceS) profiling.split = { why: `with ${raised} raised, ${problem}` };
    return;
  }
  const next = types[cores.length];
  cores.push(interval.filter(({ tainted }) => tainted.length === 0).map(({ cpuCores }) => cpuCores));
  profiling.interval = [];
  if (cores.length === types.length + 2) profiling.split = computeCpuSplit(profiling);
  else {
    const lowered = ports.setLoad(load * BASELINE_FRACTION);
    profiling.change = next === undefined ? lowered : ports.raise(next.type, load);
  }
}
