// Places the points of a timeline on a chart's time axis. A timeline names each step by its start, and files a window
// under the step in which the window starts. A step's samples therefore extend up to one window past its end.

/** How much later than their step the samples lie on average, which is half a window. */
export const SAMPLE_LAG_MS = 500;

/** Levels, such as the number of active users, are divided exactly among the steps, so they have no lag. */
export type PointKind = 'samples' | 'level';

/** Returns the time from the start of a step to the middle of the period that its values describe. */
export const pointOffsetMs = (stepMs: number, kind: PointKind = 'samples'): number => stepMs / 2 + (kind === 'level' ? 0 : SAMPLE_LAG_MS);
