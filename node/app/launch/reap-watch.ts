// `reap --watch`: a safety net for launches, meant for an always-on computer. Every few minutes it terminates expired
// runs, and never unexpired ones. A failed scan is reported and the next one still runs. A slow teardown, such as a
// security group that is still in use, does not block the others.

import type { FleetRegion } from '../../../bootstrap/fleet-record.ts';
import type { LaunchJournals } from '../../../bootstrap/launch-journals.ts';
import { classifyRun } from '../../../bootstrap/orphaned-runs.ts';
import { messageOf } from '../../base/errors.ts';
import { type CloudOpener, type OrphanCandidate, reapRun, scanForRuns } from './orphaned-runs.ts';
import { endedEvent, problemEvent, type ReapEvent, scanEvents, skippedEvent } from './reap-events.ts';

export interface ReapWatchOptions {
  readonly places: readonly FleetRegion[];
  readonly everyMs: number;
  readonly journals: LaunchJournals;
  readonly open: CloudOpener;
  readonly wallNowMs: () => number;
  /** Rejects when the signal aborts. */
  readonly sleep: (ms: number, signal: AbortSignal) => Promise<void>;
  readonly emit: (event: ReapEvent) => void;
}

/** Maximum number of concurrent teardowns, because of provider rate limits. The rest wait for the next scan. */
const TEARDOWNS_MAX = 20;

/** Runs until the signal aborts. */
export async function watchRuns(options: ReapWatchOptions, signal: AbortSignal): Promise<void> {
  const terminating = new Set<string>();
  while (!signal.aborted) {
    await scanOnce(options, terminating).catch((error) => options.emit(scanFailedEvent(error)));
    try {
      await options.sleep(options.everyMs, signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }
}

async function scanOnce({ places, journals, open, wallNowMs, emit }: ReapWatchOptions, terminating: Set<string>): Promise<void> {
  const { runs, scanned, problems } = await scanForRuns(places, journals, open);
  for (const problem of problems) emit(problemEvent(problem));
  for (const event of scanned.flatMap(scanEvents)) emit(event);
  const terminateRun = async (run: OrphanCandidate): Promise<void> => {
    terminating.add(run.runId);
    try {
      const teardownProblems = await reapRun(run, journals, open, emit);
      for (const problem of teardownProblems) emit(problemEvent(problem));
      if (teardownProblems.length === 0) emit(endedEvent(run));
    } catch (error) {
      emit(scanFailedEvent(error));
    } finally {
      terminating.delete(run.runId);
    }
  };
  for (const run of runs) {
    if (terminating.has(run.runId)) continue;
    if (classifyRun(run, wallNowMs()) !== 'expired') emit(skippedEvent(run, wallNowMs()));
    else if (terminating.size < TEARDOWNS_MAX) void terminateRun(run);
  }
}

const scanFailedEvent = (error: unknown): ReapEvent =>
  problemEvent({ code: 'QUILT_REAP_LOOK', message: `the scan failed: ${messageOf(error)}`, hint: 'it is retried at the next interval' });
