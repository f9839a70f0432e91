// Derives the results of a capacity search from its steps: the load that the target sustains, the capacity needed for a
// desired load, and the CPU that the generator needs. Capacity is always a measured value. The USL model is used only
// near the tested loads, and only if it fits them.

import type { ExitName } from '../../../base/errors.ts';
import { mean, sum } from '../../../stats/numbers.ts';
import { bracketOf, latestStepPerLoad } from './search.ts';
import { needsMoreSamples } from './trial.ts';
import type { SearchStep, Sizing } from './types.ts';
import { fitUsl } from './usl.ts';

/**
 * Above this deviation the USL does not describe the target. A rate limit or a pool produces a sharp knee, which the
 * model cannot represent.
 */
export const MISFIT_MAX = 0.05;
/** A multiple of the highest measured load. */
const EXTRAPOLATION_MAX = 2;

export const measuresTarget = ({ outcome }: SearchStep): boolean => outcome === 'held' || outcome === 'broke';

/** Whether a step that held is confirmed: it held for the full time and has enough samples. */
export const isStepConfirmed = ({ isConfirmation, thresholds }: SearchStep): boolean =>
  isConfirmation && !thresholds.some(needsMoreSamples);

export function searchResultsOf(
  steps: readonly SearchStep[],
  requiredLoad: number | undefined,
): Pick<Sizing, 'carries' | 'limit' | 'fit' | 'need'> {
  const { carries, limit } = bracketOf(steps);
  const measured = latestStepPerLoad(steps).filter(measuresTarget);
  const fitted = fitUsl(measured);
  const fit = fitted?.fit ?? null;
  if (requiredLoad === undefined || carries === null) return { carries, limit, fit, need: null };
  const highest = Math.max(...measured.map(({ load }) => load));
  const failingStep = bracketOf(measured).limit;
  // Steps that end just past a knee fit a curve that keeps rising, although the target's throughput does not.
  const predictableLoadMax = failingStep !== null && fit?.peakLoad === null ? highest : EXTRAPOLATION_MAX * highest;
  // The model never reaches zero throughput, so such a step is in neither the fit nor its deviation.
  const hasCollapsed = measured.some(({ outcome, throughputPerS }) => outcome === 'broke' && throughputPerS === 0);
  const isModelValid =
    fitted !== null && !hasCollapsed && fitted.fit.misfit <= MISFIT_MAX && requiredLoad >= 1 && requiredLoad <= predictableLoadMax;
  const need = {
    load: requiredLoad,
    times: { low: failingStep === null ? null : requiredLoad / failingStep.load, high: requiredLoad / carries.load },
    throughputPerS: isModelValid ? fitted.throughputAt(requiredLoad) : null,
    isExtrapolated: requiredLoad > highest,
  };
  return { carries, limit, fit, need };
}

/** Estimates the CPU cores used at a load by linear regression over the steps that held. Returns null if no step held. */
export function generatorCores(steps: readonly SearchStep[], requiredLoad: number): number | null {
  const { carries } = bracketOf(steps);
  if (carries === null) return null;
  const heldSteps = steps.filter(({ outcome }) => outcome === 'held');
  const meanLoad = mean(heldSteps.map(({ load }) => load));
  const slope =
    sum(heldSteps.map(({ load, cpuCores }) => (load - meanLoad) * cpuCores)) / sum(heldSteps.map(({ load }) => (load - meanLoad) ** 2));
  const idle = mean(heldSteps.map(({ cpuCores }) => cpuCores)) - slope * meanLoad;
  // If the load's CPU usage is small compared to idle usage, attribute all usage to the load. Too many cores are better
  // than too few.
  return idle >= 0 && slope * carries.load > idle ? idle + slope * requiredLoad : (carries.cpuCores * requiredLoad) / carries.load;
}

/** Returns the capacity for the summary and the API, whose load counts the endpoints of the meetings. */
export function capacityOf({ unit, carries, meetingSize = 1 }: Sizing): {
  unit: 'endpoints' | 'rate';
  load: number | null;
  meetings?: number;
} {
  if (unit !== 'meetings') return { unit, load: carries?.load ?? null };
  return carries === null
    ? { unit: 'endpoints', load: null }
    : { unit: 'endpoints', load: carries.load * meetingSize, meetings: carries.load };
}

export function sizingExitOf({ ending, carries, limit, need }: Sizing): ExitName {
  if (ending === 'interrupted') return 'stoppedByOperator';
  if (ending === 'swarm-failed') return 'abortedBySwarm';
  const hasResult = carries !== null && isStepConfirmed(carries);
  if (hasResult && need !== null && need.times.high <= 1) return 'pass';
  if (limit?.outcome === 'generator') return 'generatorOverloaded';
  if (ending === 'out-of-time') return 'budgetReached';
  return hasResult && need === null ? 'pass' : 'thresholdFailed';
}
