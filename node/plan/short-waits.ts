// Shortens the waits of a behavior for `run --once`. Endpoint types use these helpers in their `once` function.

import type { ThinkTime } from './option-schemas.ts';

/** An explicit wait or a step of a call lasts at most this long, which is enough for the target to react to it. */
const WAIT_MS_MAX = 1000;

export const fixedWait = (ms: number): ThinkTime => ({ distribution: 'fixed', ms });

export const shortWait = (think: ThinkTime): ThinkTime =>
  fixedWait(Math.min(WAIT_MS_MAX, think.distribution === 'fixed' ? think.ms : think.maxMs));

export const withoutThinkTimes = <Step extends { readonly think?: ThinkTime | undefined }>(steps: readonly Step[]): Step[] =>
  steps.map((step) => ({ ...step, think: undefined }));
