// Decides when the endpoints of `run --once` start and leave. Endpoints that others depend on start first and leave last,
// and no endpoint is asked to leave before all of them have had time together.

import type { Clock } from '../../base/clock.ts';
import { formatDuration } from '../../base/duration.ts';
import type { GroupRun } from './group-run.ts';

export interface ScheduleInit {
  readonly clock: Clock;
  readonly runs: readonly GroupRun[];
  readonly start: (run: GroupRun) => void;
  readonly stayMs: number;
  /** Endpoints that are still running after this time fail. */
  readonly limitMs: number;
  readonly graceMs: number;
  readonly interrupted: Promise<void>;
}

/** Longer than the default join timeout of every type, so that the endpoint's own error comes first. */
const JOIN_MS_MAX = 35_000;

/** Resolves when every endpoint that was started has ended. */
export async function runSchedule({ clock, runs, start, stayMs, limitMs, graceMs, interrupted }: ScheduleInit): Promise<void> {
  const after = (ms: number): Promise<unknown> => clock.until(clock.nowMs() + ms);
  const whenAll = (subset: readonly GroupRun[], milestone: 'settled' | 'ended'): Promise<unknown> =>
    Promise.all(subset.map((run) => run[milestone]));
  const earlyRuns = runs.filter(({ plan }) => plan.headStartMs !== undefined);
  const others = runs.filter(({ plan }) => plan.headStartMs === undefined);
  const selfEndingRuns = runs.filter(({ plan }) => plan.endsItself === true);
  const stayingRuns = runs.filter(({ plan }) => plan.endsItself !== true);
  const aborted = Promise.race([
    interrupted.then(() => 'interrupted'),
    after(limitMs).then(() => `not finished after ${formatDuration(limitMs)}; use --max-run-time to allow more time`),
  ]);
  /** Resolves with the reason if the run is aborted, or with null when one of the events happens. */
  const waitFor = (...events: Promise<unknown>[]): Promise<string | null> => Promise.race([aborted, Promise.race(events).then(() => null)]);

  for (const run of runs.filter(({ plan }) => plan.retriesJoin === true))
    void run.settled.then(() => (run.hasJoined ? undefined : run.leave(null, graceMs)));
  earlyRuns.forEach(start);
  let failure = await waitFor(Promise.all(earlyRuns.map((run) => Promise.race([run.settled, after(run.plan.headStartMs ?? 0)]))));
  if (failure === null) others.forEach(start);
  failure ??= await waitFor(whenAll(stayingRuns, 'settled'), after(JOIN_MS_MAX));
  failure ??= await waitFor(whenAll(stayingRuns, 'ended'), after(stayMs));
  failure ??= await waitFor(whenAll(selfEndingRuns, 'ended'));
  for (const stage of [others, earlyRuns]) await Promise.all(stage.map((run) => run.leave(failure, graceMs)));
}
