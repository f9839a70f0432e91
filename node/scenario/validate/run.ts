// Validation across groups: allocates the rows of unique data tables group by group, and checks the run's length
// against its deadline and its warm-up.

import { formatDuration } from '../../base/duration.ts';
import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import { cumulativeTotal, evenPoints, forEachArrival } from '../../plan/arrivals.ts';
import { curveEndMs, curvePeak, wantedSlots } from '../../plan/load-profile.ts';
import type { DurationDistribution } from '../../plan/option-schemas.ts';
import { type HookCalls, hasTeardown, type ValidGroup } from '../../plan/scenario-types.ts';
import { mappingOf } from './schema.ts';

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

/** Groups that share a unique table get consecutive ranges of rows. */
function allocateRows(groups: readonly ValidGroup[], iteratingTypes: readonly string[], findings: ScenarioFinding[]): ValidGroup[] {
  const fixedOf: FixedRows = (group) => (iteratingTypes.includes(group.type) ? fixedIterationsOf(group) : null);
  const used = new Map<string, number>();
  return groups.map((group) => {
    if (group.data === null || !group.data.unique) return group;
    const first = used.get(group.data.name) ?? 0;
    const needed = fixedOf(group) ?? slotsOf(group);
    const dataRowCount = group.data.perIteration && needed + spareRowsOf(group, groups, fixedOf);
    used.set(group.data.name, first + (dataRowCount ?? needed));
    const remaining = Math.max(0, group.data.rows.length - first);
    if (needed > remaining) {
      const message = `needs ${needed} unique rows, but ${group.data.file} has ${remaining} left`;
      const hint = first > 0 ? `earlier groups use ${first}` : 'add rows, lower the load, or remove unique';
      findings.push({ path: ['groups', group.name, 'data'], part: 'value', code: 'QUILT_DATA_ROWS', message, hint });
    }
    return { ...group, dataRowFirst: first, ...(dataRowCount !== undefined && { dataRowCount }) };
  });
}

/** Returns the number of iterations if `iterations` or `repeat` fixes it and each of them takes a row, and otherwise null. */
function fixedIterationsOf(group: ValidGroup): number | null {
  const { iterations, repeat } = mappingOf(group.behavior);
  if (group.data?.perIteration === undefined) return null;
  if (typeof iterations === 'number') return iterations;
  const hasChurn = group.load.unit === 'endpoints' && group.stay !== null;
  return typeof repeat === 'number' && !hasChurn ? repeat * slotsOf(group) : null;
}

type FixedRows = (group: ValidGroup) => number | null;

/** The rows that no group is known to need go to the groups whose iterations are not fixed, in proportion to their sizes. */
function spareRowsOf(group: ValidGroup, groups: readonly ValidGroup[], fixedOf: FixedRows): number {
  const sharing = groups.filter(({ data }) => data?.name === group.data?.name);
  const spare = (group.data?.rows.length ?? 0) - sharing.reduce((sum, each) => sum + (fixedOf(each) ?? slotsOf(each)), 0);
  const open = sharing.filter((each) => fixedOf(each) === null);
  const takers = open.length > 0 ? open : sharing;
  const slots = takers.reduce((sum, each) => sum + slotsOf(each), 0);
  return takers.includes(group) && spare > 0 ? Math.floor((spare * slotsOf(group)) / Math.max(1, slots)) : 0;
}

/** Returns the number of slots that the group can use. The number of Poisson arrivals is random, so four standard deviations are added. */
function slotsOf({ load }: ValidGroup): number {
  if (load.unit === 'endpoints') return wantedSlots(curvePeak(load.segments));
  const expected = cumulativeTotal(load.segments);
  if (load.arrivals === 'poisson') return Math.ceil(expected + 4 * Math.sqrt(expected));
  let count = 0;
  forEachArrival(load.segments, evenPoints, () => {
    count += 1;
  });
  return count;
}

function maxDurationMs(stay: DurationDistribution | null): number {
  if (stay === null) return 0;
  return stay.distribution === 'fixed' ? stay.ms : stay.maxMs;
}
