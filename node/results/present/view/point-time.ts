// Places the points of a timeline on a chart's time axis. A timeline names each step by its start, and files a window
// under the step in which the window starts. A step's samples therefore extend up to one window past its end. The same
// lag applies to the number of users, which a window has as of its end.

/** How much later than their step the samples lie on average, which is half a window. */
export const SAMPLE_LAG_MS = 500;

/** Returns the time from the start of a step to the middle of the period that its values describe. */
export const pointOffsetMs = (stepMs: number): number => stepMs / 2 + SAMPLE_LAG_MS;

/** The plan is sampled in the middle of each step. Without this shift, the active users of a ramp would seem to exceed it. */
export const plannedAtPoints = (planned: ArrayLike<number>, stepMs: number): number[] =>
  Array.from(planned, (level, index) => Math.round(level + ((planned[index + 1] || level) - level) * (SAMPLE_LAG_MS / stepMs)));
