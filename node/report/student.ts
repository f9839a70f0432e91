// Student's t distribution for whole degrees of freedom, by its finite series (Abramowitz and Stegun, 26.7.3 and 26.7.4).
// Tails are taken from one, so below 1e-12 they only say "very small".

/** With so many degrees of freedom, t is the normal distribution to within half a per cent. */
export const NORMAL_DEGREES = 1000;

/** The chance of a t farther from zero than this one, on either side. */
export function studentTails(t: number, freedom: number): number {
  const angle = Math.atan(Math.abs(t) / Math.sqrt(freedom));
  const cosine = Math.cos(angle);
  let sum = 0;
  for (let power = freedom % 2, term = cosine ** power; power <= freedom - 2; power += 2) {
    sum += term;
    term *= (cosine * cosine * (power + 1)) / (power + 2);
  }
  const series = Math.sin(angle) * sum;
  return Math.max(0, 1 - (freedom % 2 === 0 ? series : (2 / Math.PI) * (angle + series)));
}

/** The t whose two tails are `risk`. It is searched by its angle, which has bounds where t has none. */
export function studentT(risk: number, freedom: number): number {
  let [low, high] = [0, Math.PI / 2];
  while (high - low > 1e-14) {
    const angle = (low + high) / 2;
    if (studentTails(Math.tan(angle), freedom) > risk) low = angle;
    else high = angle;
  }
  return Math.tan(low);
}
