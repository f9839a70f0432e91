// Sizes the demo's load to the machine, which the nodes share with the target and with the user's other programs.

/** The target is a single process, so it cannot use the cores of a larger machine. */
const SCALE_MAX = 3;
/** Each step of the scale needs only a fraction of one of these cores. The rest is the margin for a slow or busy machine. */
const CORES_PER_STEP = 2;

/** Returns values for the variables of scenarios/demo.yaml. Crosstalk can only be checked with at least two meetings. */
export function demoLoadFor(cores: number): Record<string, number> {
  const scale = Math.max(1, Math.min(SCALE_MAX, Math.floor(cores / CORES_PER_STEP)));
  return { meetings: 2 * scale, talkers: 3, callers: 3, watchers: 2 * scale, browsers: 18 * scale, visitorRate: scale };
}
