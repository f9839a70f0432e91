// What follows from the steps of a search: what the target carries, what a wanted load asks of it, and how much
// processor time the generator needs. Capacity is always what was measured; the law only speaks near the steps, and
// only when it describes them.

import type { ExitName } from '../../base/errors.ts';
import { mean, sum } from '../numbers.ts';
import { bracketOf, standingOf } from './search.ts';
import { isOpen } from './trial.ts';
import type { Sizing, Step } from './types.ts';
import { fitUsl } from './usl.ts';

/** Beyond it the target is not of the law's kind: a rate limit or a pool makes a corner, and the law has none. */
export const MISFIT_MAX = 0.05;
/** Times the highest load that was measured. */
const EXTRAPOLATION_MAX = 2;

export const isOfTarget = ({ outcome }: Step): boolean => outcome === 'held' || outcome === 'broke';

/** Of a step that held: for long, and on enough samples. */
export const isShown = ({ isConfirmation, thresholds }: Step): boolean => isConfirmation && !thresholds.some(isOpen);

export function answersOf(steps: readonly Step[], wanted: number | undefined): Pick<Sizing, 'carries' | 'limit' | 'fit' | 'need'> {
  const { carries, limit } = bracketOf(steps);
  const measured = standingOf(steps).filter(isOfTarget);
  const fitted = fitUsl(measured);
  const fit = fitted?.fit ?? null;
  if (wanted === undefined || carries === null) return { carries, limit, fit, need: null };
  const highest = Math.max(...measured.map(({ load }) => load));
  const broke = bracketOf(measured).limit;
  // Steps that end just past a corner fit a curve that goes on rising, where the target does not.
  const reach = broke !== null && fit?.peakLoad === null ? highest : EXTRAPOLATION_MAX * highest;
  // The law never comes to nothing, so such a step is in neither the fit nor its misfit.
  const hasCollapsed = measured.some(({ outcome, throughputPerS }) => outcome === 'broke' && throughputPerS === 0);
  const isLawful = fitted !== null && !hasCollapsed && fitted.fit.misfit <= MISFIT_MAX && wanted >= 1 && wanted <= reach;
  const need = {
    load: wanted,
    times: { low: broke === null ? null : wanted / broke.load, high: wanted / carries.load },
    throughputPerS: isLawful ? fitted.throughputAt(wanted) : null,
    isExtrapolated: wanted > highest,
  };
  return { carries, limit, fit, need };
}

/** Busy cores at a load, by the line through the steps that held; null when none did. */
export function generatorCores(steps: readonly Step[], wanted: number): number | null {
  const { carries } = bracketOf(steps);
  if (carries === null) return null;
  const held = steps.filter(({ outcome }) => outcome === 'held');
  const middle = mean(held.map(({ load }) => load));
  const slope = sum(held.map(({ load, cpuCores }) => (load - middle) * cpuCores)) / sum(held.map(({ load }) => (load - middle) ** 2));
  const idle = mean(held.map(({ cpuCores }) => cpuCores)) - slope * middle;
  // Where the load's part is lost in what idle nodes use, all is charged to the load: too many cores, rather than too few.
  return idle >= 0 && slope * carries.load > idle ? idle + slope * wanted : (carries.cpuCores * wanted) / carries.load;
}

export function exitOf({ ending, carries, limit, need }: Sizing): ExitName {
  if (ending === 'interrupted') return 'stoppedByOperator';
  if (ending === 'swarm-failed') return 'abortedBySwarm';
  const isAnswered = carries !== null && isShown(carries);
  if (isAnswered && need !== null && need.times.high <= 1) return 'pass';
  if (limit?.outcome === 'generator') return 'generatorOverloaded';
  if (ending === 'out-of-time') return 'budgetReached';
  return isAnswered && need === null ? 'pass' : 'thresholdFailed';
}
