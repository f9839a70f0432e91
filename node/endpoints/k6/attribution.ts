// Decides whether the target or the generator caused a segment's exceptions and dropped iterations. k6 does not say which
// virtual user an event belongs to, so the decisions rest on the totals of the segment.

import type { NetworkCause } from '../../base/network-cause.ts';

type ReportError = (cause: NetworkCause, example: string) => void;

/** The totals of one of the script's scenarios. */
export interface IterationTotals {
  completed: number;
  dropped: number;
  durationMs: number;
  /** Time spent waiting for the target. */
  waitingMs: number;
}

/** One sample can stand for all remaining iterations. The metric has their exact number. */
const DROPPED_ERRORS_MAX = 10_000;
/** An exception in a tight loop must not fill the memory. */
const PENDING_EXCEPTIONS_MAX = 100_000;

/** The target caused the drops if the time spent waiting for it would have been enough to run them. */
function isDelayedByTarget({ completed, dropped, durationMs, waitingMs }: IterationTotals): boolean {
  return completed > 0 && waitingMs / durationMs >= dropped / (completed + dropped);
}

/** `hasUnanswered` says that requests waited for a time that k6 did not measure. */
export function reportDrops(scenario: string, totals: IterationTotals, hasUnanswered: boolean, report: ReportError): void {
  const side = hasUnanswered || isDelayedByTarget(totals) ? 'target' : 'generator';
  const example =
    side === 'target'
      ? `scenario ${scenario} dropped iterations while its virtual users were waiting for the target`
      : `scenario ${scenario} had no free virtual user, or reached its maxDuration: raise preAllocatedVUs or maxDuration, or allow it with a threshold on dropped_iterations`;
  for (let count = 0; count < Math.min(totals.dropped, DROPPED_ERRORS_MAX); count++) report({ side, cause: 'dropped-iterations' }, example);
}

/**
 * Each failed request or check explains one exception, because the script then read a response that it did not expect. k6
 * logs an exception at once but buffers its samples, so an exception waits for the failure that came before it.
 */
export class ExceptionAttribution {
  readonly #report: ReportError;
  readonly #pending: { readonly example: string; readonly wallMs: number }[] = [];
  #unmatchedFailures = 0;

  constructor(report: ReportError) {
    this.#report = report;
  }

  addTargetFailure(): void {
    this.#unmatchedFailures += 1;
  }

  addException(example: string, wallMs: number): void {
    if (this.#pending.push({ example, wallMs }) >= PENDING_EXCEPTIONS_MAX) this.settle(wallMs);
  }

  /** Reports the exceptions up to the time until which all samples have arrived. */
  settle(untilWallMs: number): void {
    const count = this.#pending.findLastIndex(({ wallMs }) => wallMs <= untilWallMs) + 1;
    for (const { example } of this.#pending.splice(0, count)) {
      const isExplained = this.#unmatchedFailures > 0;
      if (isExplained) this.#unmatchedFailures -= 1;
      this.#report(isExplained ? { side: 'target', cause: 'script-failed' } : { side: 'generator', cause: 'script-error' }, example);
    }
  }
}
