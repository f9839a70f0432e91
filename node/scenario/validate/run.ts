// Validation across groups: allocates the rows of unique data tables group by group, and checks the run's length
// against its deadline and its warm-up.

import { formatDuration } from '../../base/duration.ts';
import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import { curveEndMs } from '../../plan/load-profile.ts';
import type { DurationDistribution } from '../../plan/option-schemas.ts';
import { type HookCalls, hasTeardown, type ValidGroup } from '../../plan/scenario-types.ts';
import { allocateRows } from './row-allocation.ts';

/**
 * Margin beyond the planned end and all grace periods, for slow targets and a lost node. The default deadline must
 * never cut off a healthy run.
 */
const DEADLINE_MARGIN_MS = 120_000;

export interface RunCheckContext {
  readonly deadlineMs: number | null;
  readonly setupMsMax: number;
  readonly gracefulStopMs: number;
  readonly teardown?: HookCalls | undefined;
  /** The endpoint types whose options `iterations` and `repeat` count iterations. */
  readonly iteratingTypes: readonly string[];
}

export function checkRun(
  groups: readonly ValidGroup[],
  context: RunCheckContext,
  findings: ScenarioFinding[],
): { groups: ValidGroup[]; endMs: number; deadlineMs: number } {
  const endMs = Math.max(
    0,
    ...groups.map((group) => curveEndMs(group.load.segments) + (group.load.unit === 'rate' ? maxDurationMs(group.stay) : 0)),
  );
  const overlong = groups.find((group) => curveEndMs(group.load.segments) > (context.deadlineMs ?? Number.POSITIVE_INFINITY));
  if (overlong !== undefined) {
    const lengthMs = curveEndMs(overlong.load.segments);
    const message = `is ${formatDuration(context.deadlineMs ?? 0)}, but group ${overlong.name} runs for ${formatDuration(lengthMs)}`;
    findings.push({
      path: ['deadline'],
      part: 'value',
      code: 'QUILT_DEADLINE',
      message,
      hint: `at least ${formatDuration(lengthMs + context.setupMsMax)} leaves time for setup`,
    });
  }
  const gracefulStopMs = Math.max(context.gracefulStopMs, ...groups.map((group) => group.gracefulStopMs));
  const teardownMs = hasTeardown({ groups, teardown: context.teardown }) ? context.setupMsMax : 0;
  return {
    groups: allocateRows(groups, context.iteratingTypes, findings),
    endMs,
    deadlineMs: context.deadlineMs ?? context.setupMsMax + endMs + gracefulStopMs + teardownMs + DEADLINE_MARGIN_MS,
  };
}

/** The window in which the warm-up ends is left out too, so less than this could leave nothing to measure. */
const MEASURED_MS_MIN = 2000;

export function checkWarmUp(warmUpMs: number, loadMs: number, findings: ScenarioFinding[]): void {
  if (warmUpMs + MEASURED_MS_MIN <= loadMs) return;
  findings.push({
    path: ['warmUp'],
    part: 'value',
    code: 'QUILT_WARM_UP',
    message: `is ${formatDuration(warmUpMs)}, but the load lasts only ${formatDuration(loadMs)}`,
    hint: `shorten the warm-up or lengthen the load, so that at least ${formatDuration(MEASURED_MS_MIN)} remain to be measured`,
  });
}

function maxDurationMs(stay: DurationDistribution | null): number {
  if (stay === null) return 0;
  return stay.distribution === 'fixed' ? stay.ms : stay.maxMs;
}
