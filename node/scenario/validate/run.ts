// Validation across groups: allocates the rows of unique data tables group by group, and checks the run's length
// against its deadline and its warm-up.

import { formatDuration } from '../../base/duration.ts';
import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import { cumulativeTotal, evenPoints, forEachArrival } from '../../plan/arrivals.ts';
import { tableSharesOf } from '../../plan/data-rows.ts';
import { curveEndMs, curvePeak, wantedSlots } from '../../plan/load-profile.ts';
import type { DurationDistribution } from '../../plan/option-schemas.ts';
import { type DataTable, type HookCalls, hasTeardown, type TableShare, type ValidGroup } from '../../plan/scenario-types.ts';
import { mappingOf, valueFinding } from './schema.ts';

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
    const hint = `at least ${formatDuration(lengthMs + context.setupMsMax)} leaves time for setup`;
    findings.push(valueFinding(['deadline'], 'QUILT_DEADLINE', message, hint));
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
  const message = `is ${formatDuration(warmUpMs)}, but the load lasts only ${formatDuration(loadMs)}`;
  const hint = `shorten the warm-up or lengthen the load, so that at least ${formatDuration(MEASURED_MS_MIN)} remain to be measured`;
  findings.push(valueFinding(['warmUp'], 'QUILT_WARM_UP', message, hint));
}

function maxDurationMs(stay: DurationDistribution | null): number {
  if (stay === null) return 0;
  return stay.distribution === 'fixed' ? stay.ms : stay.maxMs;
}

type Allocation = TableShare & Pick<ValidGroup, 'dataRowCount'>;
type FixedRows = (group: ValidGroup) => number | null;

/** Gives the groups consecutive ranges of each unique table, and chooses the leading table of each group. */
function allocateRows(groups: readonly ValidGroup[], iteratingTypes: readonly string[], findings: ScenarioFinding[]): ValidGroup[] {
  const used = new Map<string, number>();
  const allocate = (group: ValidGroup, data: DataTable): Allocation => {
    if (!data.unique) return { data, dataRowFirst: 0 };
    const fixedOf: FixedRows = (each) => (data.perIteration && iteratingTypes.includes(each.type) ? fixedIterationsOf(each) : null);
    const first = used.get(data.name) ?? 0;
    const needed = fixedOf(group) ?? slotsOf(group);
    const dataRowCount = data.perIteration && needed + spareRowsOf(group, data, groups, fixedOf);
    used.set(data.name, first + (dataRowCount ?? needed));
    const remaining = Math.max(0, data.rows.length - first);
    if (needed > remaining) {
      const message = `needs ${needed} unique rows, but ${data.file} has ${remaining} left`;
      const hint = first > 0 ? `earlier groups use ${first}` : 'add rows, lower the load, or remove unique';
      findings.push(valueFinding(['groups', group.name, 'data'], 'QUILT_DATA_ROWS', message, hint));
    }
    return { data, dataRowFirst: first, ...(dataRowCount !== undefined && { dataRowCount }) };
  };
  return groups.map((group) => {
    const allocations = tableSharesOf(group).map(({ data }) => allocate(group, data));
    const [leading, ...otherTables] = allocations.sort(strictestFirst);
    return { ...group, ...leading, ...(otherTables.length > 0 && { otherTables }) };
  });
}

/** Workers count and resume their work by the leading table alone, so its policy must imply what the others need. */
function strictestFirst(left: Allocation, right: Allocation): number {
  const rankOf = ({ data }: Allocation): number => (data.perIteration ? 0 : 2) + (data.unique ? 0 : 1);
  return rankOf(left) - rankOf(right) || (left.dataRowCount ?? 0) - (right.dataRowCount ?? 0);
}

/** Returns the number of iterations if `iterations` or `repeat` fixes it, and otherwise null. */
function fixedIterationsOf(group: ValidGroup): number | null {
  const { iterations, repeat } = mappingOf(group.behavior);
  if (typeof iterations === 'number') return iterations;
  const hasChurn = group.load.unit === 'endpoints' && group.stay !== null;
  return typeof repeat === 'number' && !hasChurn ? repeat * slotsOf(group) : null;
}

/** The rows that no group is known to need go to the groups whose iterations are not fixed, in proportion to their sizes. */
function spareRowsOf(group: ValidGroup, table: DataTable, groups: readonly ValidGroup[], fixedOf: FixedRows): number {
  const sharing = groups.filter((each) => tableSharesOf(each).some(({ data }) => data.name === table.name));
  const spare = table.rows.length - sharing.reduce((sum, each) => sum + (fixedOf(each) ?? slotsOf(each)), 0);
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
