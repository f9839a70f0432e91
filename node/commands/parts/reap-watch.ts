// `reap --watch`: a safety net for launches, meant for an always-on computer. Every few minutes it terminates expired
// runs, and never unexpired ones. A failed scan is reported and the next one still runs. A slow teardown, such as a
// security group that is still in use, does not block the others.

import type { FleetPlace } from '../../../bootstrap/fleet-record.ts';
import type { LaunchJournals } from '../../../bootstrap/launch-journals.ts';
import { judgeRun } from '../../../bootstrap/left-runs.ts';
import type { Problem } from '../../base/errors.ts';
import { endRun, type LeftRun, lookForRuns, type OpenTheClouds } from './left-runs.ts';
import { endedEvent, leftAloneEvent, lookEvents, problemEvent, type ReapEvent } from './reap-events.ts';

export interface WatchInit {
  readonly places: readonly FleetPlace[];
  readonly everyMs: number;
  readonly journals: LaunchJournals;
  readonly open: OpenTheClouds;
  readonly wallNowMs: () => number;
  /** Rejects when the signal aborts. */
  readonly sleep: (ms: number, signal: AbortSignal) => Promise<void>;
  readonly say: (event: ReapEvent) => void;
}

/** Maximum number of concurrent teardowns, because of provider rate limits. The rest wait for the next scan. */
const ENDINGS_MAX = 20;

/** Runs until the signal aborts. */
export async function watchRuns(init: WatchInit, signal: AbortSignal): Promise<void> {
  const ending = new Set<string>();
  while (!signal.aborted) {
    try {
      await lookOnce(init, ending);
    } catch (error) {
      init.say(problemEvent(broken((error as Error).message)));
    }
    try {
      await init.sleep(init.everyMs, signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }
}

async function lookOnce({ places, journals, open, wallNowMs, say }: WatchInit, ending: Set<string>): Promise<void> {
  const { runs, lookedAt, problems } = await lookForRuns(places, journals, open);
  for (const problem of problems) say(problemEvent(problem));
  for (const event of lookedAt.flatMap(lookEvents)) say(event);
  const end = async (run: LeftRun): Promise<void> => {
    ending.add(run.runId);
    try {
      const left = await endRun(run, journals, open);
      for (const problem of left) say(problemEvent(problem));
      if (left.length === 0) say(endedEvent(run));
    } catch (error) {
      say(problemEvent(broken((error as Error).message)));
    } finally {
      ending.delete(run.runId);
    }
  };
  for (const run of runs) {
    if (ending.has(run.runId)) continue;
    if (judgeRun(run, wallNowMs()) !== 'over') say(leftAloneEvent(run, wallNowMs()));
    else if (ending.size < ENDINGS_MAX) void end(run);
  }
}

const broken = (reason: string): Problem => ({
  code: 'QUILT_REAP_LOOK',
  message: `the scan failed: ${reason}`,
  hint: 'it is retried at the next interval',
});
