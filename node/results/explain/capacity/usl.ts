// Fits the Universal Scalability Law (Gunther, Guerrilla Capacity Planning, 2007): X(N) = λN / (1 + σ(N - 1) + κN(N -
// 1)). N / X is linear in 1/λ, σ/λ and κ/λ, so least squares on the relative errors needs no iteration; σ and κ are
// kept non-negative by also fitting the model without each term. Confidence intervals come from a parametric bootstrap
// that also samples the noise level (Student's t), because a few steps estimate their own variance poorly.

import { createRng } from '../../../base/rng.ts';
import { sum } from '../../../stats/numbers.ts';
import type { Estimate, SearchStep, UslFit } from './types.ts';

type Point = Pick<SearchStep, 'load' | 'throughputPerS'>;
type UslModel = Readonly<Record<'lambda' | 'sigma' | 'kappa', number>>;

const PARAMETERS = 3;
export const FIT_POINTS_MIN = PARAMETERS + 2;
const DRAWS = 400;
const TAIL = 0.025;
const CURVE_POINTS = 48;
/** Extent of the curve, as a multiple of the highest tested load. */
const CURVE_EXTENT = 1.25;
const TERM_SETS = [[0], [0, 1], [0, 2], [0, 1, 2]];

const throughputOf = ({ lambda, sigma, kappa }: UslModel, load: number): number =>
  (lambda * load) / (1 + (sigma + kappa * load) * (load - 1));
const squaredErrorOf = (model: UslModel, points: readonly Point[]): number =>
  sum(points.map(({ load, throughputPerS }) => (throughputPerS / throughputOf(model, load) - 1) ** 2));

/**
 * Returns the least-squares weights that combine the columns into a vector of ones. Uses Gauss-Jordan elimination on
 * the normal equations.
 */
function weightsOf(columns: readonly (readonly number[])[]): number[] {
  let rows = columns.map((column) => [
    ...columns.map((otherColumn) => sum(column.map((value, position) => value * otherColumn[position]!))),
    sum(column),
  ]);
  for (const pivot of columns.keys()) {
    const unit = rows[pivot]!.map((value, _, row) => value / row[pivot]!);
    rows = rows.map((row, index) => (index === pivot ? unit : row.map((value, position) => value - row[pivot]! * unit[position]!)));
  }
  return rows.map((row) => row.at(-1)!);
}

function fitModel(points: readonly Point[]): UslModel {
  const rows = points.map(({ load, throughputPerS }) => [1, load - 1, load * (load - 1)].map((term) => (term * throughputPerS) / load));
  const models = TERM_SETS.map((terms): UslModel => {
    const weights = weightsOf(terms.map((term) => rows.map((row) => row[term]!)));
    const weight = (term: number): number => weights[terms.indexOf(term)] ?? 0;
    return { lambda: 1 / weight(0), sigma: weight(1) / weight(0), kappa: weight(2) / weight(0) };
  });
  const isBetter = (model: UslModel, best: UslModel): boolean =>
    model.lambda > 0 && model.sigma >= 0 && model.kappa >= 0 && squaredErrorOf(model, points) < squaredErrorOf(best, points);
  return models.reduce((best, model) => (isBetter(model, best) ? model : best));
}

/** Returns null if there are too few points. The model is defined for loads of 1 and above. The result is deterministic. */
export function fitUsl(steps: readonly Point[]): { fit: UslFit; throughputAt(load: number): Estimate } | null {
  const points = steps.filter(({ load, throughputPerS }) => load >= 1 && throughputPerS > 0);
  if (points.length < FIT_POINTS_MIN) return null;
  const model = fitModel(points);
  const degreesOfFreedom = points.length - PARAMETERS;
  const misfit = Math.sqrt(squaredErrorOf(model, points) / degreesOfFreedom);
  const rng = createRng(1);
  const normal = (): number => Math.sqrt(-2 * Math.log(1 - rng.float())) * Math.cos(2 * Math.PI * rng.float());
  const draws = Array.from({ length: DRAWS }, () => {
    const noise = misfit * Math.sqrt(degreesOfFreedom / sum(Array.from({ length: degreesOfFreedom }, () => normal() ** 2)));
    return fitModel(points.map(({ load }) => ({ load, throughputPerS: throughputOf(model, load) * Math.exp(noise * normal()) })));
  });
  const estimate = (read: (model: UslModel) => number): Estimate => {
    const sorted = Float64Array.from(draws, read).sort();
    return { value: read(model), low: sorted[DRAWS * TAIL]!, high: sorted.at(-1 - DRAWS * TAIL)! };
  };
  const throughputAt = (load: number): Estimate => estimate((candidate) => throughputOf(candidate, load));
  const peak = estimate(({ sigma, kappa }) => Math.sqrt(Math.max(0, 1 - sigma) / kappa));
  const loadMax = CURVE_EXTENT * Math.max(...points.map(({ load }) => load));
  const loads = Array.from({ length: CURVE_POINTS + 1 }, (_, position) => 1 + ((loadMax - 1) * position) / CURVE_POINTS);
  const fit: UslFit = {
    lambda: estimate(({ lambda }) => lambda),
    sigma: estimate(({ sigma }) => sigma),
    kappa: estimate(({ kappa }) => kappa),
    peakLoad: Number.isFinite(peak.high + peak.value) && peak.value >= 1 && peak.value <= loadMax ? peak : null,
    misfit,
    curve: loads.map((load) => ({ load, ...throughputAt(load) })),
  };
  return { fit, throughputAt };
}
