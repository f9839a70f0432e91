// A line of any length in bounded room: of each step of time the least and the greatest sample stay, at their own
// times (min/max downsampling). The step doubles when there are too many. The order of samples does not show.

/** Two points each. A swarm of 700 nodes has 2,100 lines. */
const STEPS_MAX = 200;

export type Point = readonly [atMs: number, value: number];
type Step = [leastAtMs: number, least: number, greatestAtMs: number, greatest: number];

export interface Extremes {
  stepMs: number;
  steps: Map<number, Step>;
}

export const createExtremes = (): Extremes => ({ stepMs: 250, steps: new Map() });

/** Among equals the first is the least and the last the greatest, so that a flat line keeps its ends. */
function put({ steps, stepMs }: Extremes, atMs: number, value: number): void {
  const key = Math.floor(atMs / stepMs);
  const step = steps.get(key);
  if (step === undefined) {
    steps.set(key, [atMs, value, atMs, value]);
    return;
  }
  if (value < step[1] || (value === step[1] && atMs < step[0])) {
    step[0] = atMs;
    step[1] = value;
  }
  if (value > step[3] || (value === step[3] && atMs > step[2])) {
    step[2] = atMs;
    step[3] = value;
  }
}

export function addSample(extremes: Extremes, atMs: number, value: number): void {
  put(extremes, atMs, value);
  while (extremes.steps.size > STEPS_MAX) {
    const narrow = extremes.steps;
    extremes.steps = new Map();
    extremes.stepMs *= 2;
    for (const [leastAtMs, least, greatestAtMs, greatest] of narrow.values()) {
      put(extremes, leastAtMs, least);
      put(extremes, greatestAtMs, greatest);
    }
  }
}

/** By time. */
export function pointsOf({ steps }: Extremes): Point[] {
  const points: Point[] = [];
  for (const [leastAtMs, least, greatestAtMs, greatest] of steps.values()) {
    if (leastAtMs !== greatestAtMs) points.push([leastAtMs, least]);
    points.push([greatestAtMs, greatest]);
  }
  return points.sort(([left], [right]) => left - right);
}

export function peakOf({ steps }: Extremes): number {
  return Math.max(...[...steps.values()].map(([, , , greatest]) => greatest));
}
