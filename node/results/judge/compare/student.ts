// Student's t distribution for integer degrees of freedom, computed by its finite series (Abramowitz and Stegun, 26.7.3
// and 26.7.4). Tail probabilities are computed as one minus the series, so values below 1e-12 are imprecise.

/** With this many degrees of freedom, the t distribution is within 0.5% of the normal distribution. */
export const NORMAL_DEGREES = 1000;

/** Returns the two-tailed p-value of `t`. */
export function twoTailedPValue(t: number, degreesOfFreedom: number): number {
  const angle = Math.atan(Math.abs(t) / Math.sqrt(degreesOfFreedom));
  const cosine = Math.cos(angle);
  let sum = 0;
  for (let power = degreesOfFreedom % 2, term = cosine ** power; power <= degreesOfFreedom - 2; power += 2) {
    sum += term;
    term *= (cosine * cosine * (power + 1)) / (power + 2);
  }
  const series = Math.sin(angle) * sum;
  return Math.max(0, 1 - (degreesOfFreedom % 2 === 0 ? series : (2 / Math.PI) * (angle + series)));
}

/**
 * Returns the critical value for the two-tailed significance level `alpha`. The bisection runs on the angle, which is
 * bounded whereas t is not.
 */
export function criticalT(alpha: number, degreesOfFreedom: number): number {
  let [low, high] = [0, Math.PI / 2];
  while (high - low > 1e-14) {
    const angle = (low + high) / 2;
    if (twoTailedPValue(Math.tan(angle), degreesOfFreedom) > alpha) low = angle;
    else high = angle;
  }
  return Math.tan(low);
}
