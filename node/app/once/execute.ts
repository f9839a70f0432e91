// Executes a scenario once in this process, with the worker's code for setup, meetings and endpoints. It needs none of
// the worker's claims, leases and reporting, because there is no swarm.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { wallNowMs } from '../../adapters/clock.ts';
import type { EndpointFactory, EndpointType } from '../../api/endpoint.ts';
import { assert } from '../../base/assert.ts';
import type { ExitName } from '../../base/errors.ts';
import type { Redactor } from '../../base/redactor.ts';
import { dataRowOf, withOtherRows } from '../../plan/data-rows.ts';
import { meetingOf } from '../../plan/plan.ts';
import type { Hook, PlannedSession } from '../../plan/plan-types.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { valuesFor } from '../../plan/substitute.ts';
import { isClient } from '../../protocols/clients/types.ts';
import { loadWorkerTypes } from '../../runtime/registry/endpoint-registry.ts';
import { closeParts } from '../../runtime/worker/group.ts';
import { HookRun } from '../../runtime/worker/hooks.ts';
import type { ToWorker } from '../../runtime/worker/protocol.ts';
import { setUpWorker, type WorkerSetup } from '../../runtime/worker/setup.ts';
import type { Timers } from '../../runtime/worker/timers.ts';
import { createStatistics } from '../../stats/stats.ts';
import type { OnceEventLog } from './event-log.ts';
import { GroupRun } from './group-run.ts';
import { createSingleMeeting, type SingleMeeting } from './meeting.ts';
import { runSchedule } from './schedule.ts';

export interface OnceExecutionOptions {
  readonly setup: Extract<ToWorker, { type: 'setup' }>;
  readonly timers: Timers;
  readonly log: OnceEventLog;
  readonly redactor: Redactor;
  /** Receives the run of each group, by its name. */
  readonly runs: Map<string, GroupRun>;
  readonly stayMs: number;
  readonly limitMs: number;
  readonly interruption: AbortSignal;
}

export interface OnceOutcome {
  readonly exit: ExitName;
  readonly text: string;
}

/** Some types check their sessions when they are flushed, which a worker does once per second. */
const FLUSH_MS = 1000;
/** A scenario's `gracefulStop` is sized for the full load, and can be minutes. */
const GRACE_MS = 5000;
/** Stands in for a group that cannot run on this machine, so that the others are still tried. */
const UNPREPARED: EndpointFactory = {
  create() {
    throw new Error('an unprepared group is never started');
  },
  close: async () => {},
};

export async function executeOnce(init: OnceExecutionOptions): Promise<OnceOutcome> {
  const { setup, timers, log, redactor, interruption, runs } = init;
  const statistics = createStatistics();
  const plainTypes = await loadWorkerTypes();
  const types = new Map([...plainTypes].map(([name, type]) => [name, typeForOnce(type, runs, init)]));
  const health = { taint: () => {}, socketDrops: () => {} };
  const ready = await setUpWorker(setup, {
    types,
    statistics,
    redactor,
    clock: timers,
    wallNowMs,
    health,
    onGeneratorError: () => {},
    warn: (text) => log.add(null, { kind: 'note', text: `Warning: ${text}` }),
    onSlowGroup: (text) => log.add(null, { kind: 'note', text: `This machine ${text}.` }),
  });
  if (!ready.ok) return { exit: 'setupFailed', text: `Setup failed: ${ready.problems.map(({ message }) => message).join('; ')}` };
  const { scenario, groups, admitTarget, runValues, setupData } = ready.value;
  const parts = groups.flatMap((group) => group.parts);
  const readFile = (path: string): Buffer => readFileSync(join(setup.scenarioFolder, path));
  const meeting = createSingleMeeting({ scenario, runValues, setupData, redactor, clock: timers, admitTarget, readFile }, log);
  const flush = (): void => {
    for (const { factory } of parts) factory.flush?.();
    nextFlush = timers.at(timers.nowMs() + FLUSH_MS, flush);
  };
  let nextFlush = timers.at(timers.nowMs() + FLUSH_MS, flush);

  const runHook = async (hook: Hook): Promise<string | null> => {
    const run = new HookRun(hook, { worker: ready.value, types: plainTypes, timers, trace: (event) => log.add(`(${hook})`, event) });
    if (hook === 'setup') interruption.addEventListener('abort', () => run.stop());
    const { message } = await run.run();
    return message && `${message.replace(/^the/, 'The')}.`;
  };

  const preparedRuns = [...runs.values()].filter(({ prepareFailure }) => prepareFailure === null);
  const isStarted = !interruption.aborted;
  const setupFailure = isStarted ? await runHook('setup') : null;
  let provisionFailure: string | null = null;
  let teardownFailure: string | null = null;
  try {
    if (setupFailure === null && !interruption.aborted && scenario.groups.some((group) => meetingOf(scenario, group, 0) >= 0))
      provisionFailure = await meeting.provision();
    if (setupFailure === null && provisionFailure === null && !interruption.aborted)
      await runEndpoints(preparedRuns, ready.value, meeting, init);
  } finally {
    timers.cancel(nextFlush);
    if (!(await meeting.tearDown())) teardownFailure = 'Teardown failed, so the meeting may still exist on the target.';
    if (isStarted) teardownFailure = (await runHook('teardown')) ?? teardownFailure;
    await closeParts(parts);
  }

  const { series } = statistics.snapshot();
  let failed = 0;
  for (const run of runs.values()) {
    const result = run.result(series);
    if (result.outcome === 'failed') failed++;
    log.add(run.name, result);
  }
  if (teardownFailure !== null)
    return { exit: 'teardownFailed', text: setupFailure === null ? teardownFailure : `${setupFailure} ${teardownFailure}` };
  if (interruption.aborted) return { exit: 'stoppedByOperator', text: 'The run was interrupted.' };
  if (setupFailure !== null) return { exit: 'setupFailed', text: setupFailure };
  if (provisionFailure !== null) return { exit: 'setupFailed', text: `Provisioning failed: ${provisionFailure}` };
  const totalText = `of ${runs.size} ${runs.size === 1 ? 'group' : 'groups'}`;
  if (preparedRuns.length < runs.size)
    return { exit: 'setupFailed', text: `${runs.size - preparedRuns.length} ${totalText} could not be tried.` };
  return failed > 0
    ? { exit: 'thresholdFailed', text: `${failed} ${totalText} failed.` }
    : { exit: 'pass', text: `${runs.size} ${totalText} passed.` };
}

/** Gives each group of this type its options for a single pass and its trace function, and adds it to `runs`. */
function typeForOnce(type: EndpointType, runs: Map<string, GroupRun>, { log, stayMs }: OnceExecutionOptions): EndpointType {
  return {
    ...type,
    // The worker counts iterations by the scenario's options, and would wait for the endpoints that share them.
    ...(type.iterationPlan && { iterationPlan: () => ({ perSession: 1 }) }),
    async prepare(context) {
      const { group, options } = context;
      // A client keeps its options, because its user decides how long a session lasts.
      if (isClient(context)) return type.prepare({ ...context, trace: runs.get(group)?.trace });
      // A group with impairments is prepared once for each network.
      const run =
        runs.get(group) ?? new GroupRun(group, type, type.once?.(options, stayMs) ?? { options }, (event) => log.add(group, event));
      runs.set(group, run);
      try {
        return await type.prepare({ ...context, options: run.plan.options, trace: run.trace });
      } catch (error) {
        run.prepareFailure = (error as Error).message;
        return UNPREPARED;
      }
    },
  };
}

function runEndpoints(
  runs: readonly GroupRun[],
  { scenario, groups, setupData }: WorkerSetup,
  meeting: SingleMeeting,
  init: OnceExecutionOptions,
): Promise<void> {
  const { timers, stayMs, limitMs, interruption } = init;
  const runStartMs = timers.nowMs();
  const start = (run: GroupRun): void => {
    const groupIndex = groups.findIndex(({ name }) => name === run.name);
    const group = groups[groupIndex];
    assert(group !== undefined, 'every run belongs to a prepared group');
    // The schedule ends every endpoint before this planned stop.
    const session = firstSession(scenario, groupIndex, limitMs + 2 * GRACE_MS);
    const values = Object.assign(valuesFor(session, scenario, session.meetingIndex < 0 ? null : meeting.facts()), setupData.values);
    const partition = { stripe: 0, stripes: 1, endpointsMax: 1 };
    const iterations = group.iterations.startShard(partition, 0);
    run.start(
      { group, timers, partition, iterations, seed: scenario.seed, runStartMs, impairmentsOf: () => [], valuesOf: () => values },
      session,
    );
  };
  const interrupted = new Promise<void>((resolve) => interruption.addEventListener('abort', () => resolve()));
  return runSchedule({ clock: timers, runs, start, stayMs, limitMs, graceMs: GRACE_MS, interrupted });
}

/** The first endpoint of every group is in the first meeting, so the endpoints of different groups meet. */
function firstSession(scenario: ValidScenario, groupIndex: number, stopMs: number): PlannedSession {
  const group = scenario.groups[groupIndex];
  assert(group !== undefined, 'the group is part of the scenario');
  return withOtherRows(group, {
    groupIndex,
    endpointIndex: 0,
    sessionIndex: 0,
    meetingIndex: meetingOf(scenario, group, 0),
    dataRow: dataRowOf(group, 0),
    startMs: 0,
    stopMs,
  });
}
