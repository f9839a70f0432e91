// Validates `faults:`, `steady:`, `stopConditions:` and `scouts:` and builds the fault schedule: when each fault is due,
// whether it fits within the load, and the limits of a search. Each single fault is validated in fault.ts.

import type { DerivedFiles } from '../../api/user-code.ts';
import { formatDuration } from '../../base/duration.ts';
import { suggestion } from '../../base/suggest.ts';
import { kindOf } from '../../base/yaml/schema-problems.ts';
import type { FaultRegistry } from '../../faults/fault.ts';
import { DISPATCH_INTERVAL_MS, DISPATCH_LEAD_MS } from '../../faults/scheduler/dispatcher.ts';
import { WINDOW_LAG_MS } from '../../faults/scheduler/recent-thresholds.ts';
import { earliestMsOf } from '../../plan/fault-times.ts';
import {
  FAULT_LIMITS,
  type Fault,
  type FaultSchedule,
  type FaultSearch,
  type FaultTime,
  type HostPick,
  type PlannedFault,
  RECOVER_MS_DEFAULT,
  type StopConditions,
} from '../../plan/fault-types.ts';
import type { ValidPolicies } from '../../plan/scenario-types.ts';
import { faultFields, faultScheduleSections, isName, NOT_A_NAME } from '../schema.ts';
import { checkFault, reportFaultError } from './fault.ts';
import {
  checkValue,
  isMapping,
  type KeyPath,
  keyFinding,
  type Mapping,
  mappingOf,
  type ValidationContext,
  valueFinding,
} from './schema.ts';
import { checkThresholds, type ScenarioMetrics } from './thresholds.ts';

export interface FaultScheduleCheckContext {
  readonly types: FaultRegistry;
  readonly derived: DerivedFiles;
  readonly metrics: ScenarioMetrics;
  /** Null if a group is invalid. */
  readonly loadMs: number | null;
  readonly policies: ValidPolicies;
}

const EXAMPLE = 'store-gone: { at: 1m, for: 30s, dependency: redis }';
const STOP_WINDOW_MS_DEFAULT = 5000;

export interface RawFault {
  readonly name: string;
  readonly path: KeyPath;
  readonly written: Mapping;
}

/** Returns the faults of a map keyed by name, or of a list of named entries. */
export function readRawFaults(validation: ValidationContext, section: unknown): RawFault[] {
  if (section === undefined || section === null) return [];
  if (typeof section !== 'object')
    return reportFaultError(validation, ['faults'], `must be a map of names, not ${kindOf(section)}`, EXAMPLE) ?? [];
  const entries: [string | number, unknown][] = Array.isArray(section) ? [...section.entries()] : Object.entries(section);
  if (entries.length > FAULT_LIMITS.faultsMax)
    return reportFaultError(validation, ['faults'], `has ${entries.length} faults`, `at most ${FAULT_LIMITS.faultsMax} in one run`) ?? [];
  const faults: RawFault[] = [];
  for (const [key, value] of entries) {
    const path = ['faults', key];
    if (!isMapping(value)) {
      reportFaultError(validation, path, `must be a map of keys, not ${kindOf(value)}`, EXAMPLE);
      continue;
    }
    const { name: listedName, ...rest } = value;
    const isListed = typeof key === 'number';
    const name = isListed ? (typeof listedName === 'string' ? listedName : '') : key;
    const namePath = isListed ? [...path, 'name'] : path;
    if (!isName(name)) reportFaultError(validation, namePath, NOT_A_NAME, 'e.g. store-gone');
    else if (faults.some((fault) => fault.name === name))
      reportFaultError(validation, namePath, `two faults are named ${name}`, 'rename one');
    faults.push({ name, path, written: isListed ? rest : value });
  }
  return faults;
}

/** Returns null if the scenario has no faults, steady state, stop conditions or scouts. */
export function checkFaultSchedule(
  validation: ValidationContext,
  tree: Mapping,
  rawFaults: readonly RawFault[],
  context: FaultScheduleCheckContext,
): FaultSchedule | null {
  const { types, derived, metrics } = context;
  const groups = metrics.isIncomplete
    ? null
    : metrics.groupMetrics.map(({ group, type, clientFaults = [] }) => ({ name: group, type, clientFaults }));
  const scoutsExpected = checkValue(validation, faultScheduleSections.scouts, tree.scouts, ['scouts']) ?? 0;
  const steadyWindowMs = checkValue(validation, faultScheduleSections.steadyWindow, tree.steadyWindow, ['steadyWindow']) ?? 0;
  const steady = checkThresholds(validation, tree.steady, ['steady'], metrics);
  const hasSteady = Object.keys(mappingOf(tree.steady)).length > 0;
  const paths = new Map<PlannedFault, KeyPath>();
  for (const rawFault of rawFaults) {
    const { name, path, written } = rawFault;
    const fault = checkFault(validation, name, written, path, { types, derived, groups });
    const when = timeOf(validation, rawFault, rawFaults, metrics);
    const search = searchOf(validation, rawFault, fault);
    const recoverMsMax = checkValue(validation, faultFields.recoverWithin, written.recoverWithin, [...path, 'recoverWithin']);
    if (written.search !== undefined && !hasSteady)
      reportFaultError(
        validation,
        [...path, 'search'],
        'needs a steady state to detect when the service has recovered',
        'add steady: { http_req_failed: rate<0.01 }',
      );
    const missingPolicy = fault && missingPolicyFor(fault, context.policies);
    if (missingPolicy) reportFaultError(validation, [...path, fault.type], 'would end the run', `add policies: { ${missingPolicy} }`);
    if (fault !== null && when !== null) paths.set({ ...fault, when, search, recoverMsMax: recoverMsMax ?? RECOVER_MS_DEFAULT }, path);
  }
  const faults = [...paths.keys()];
  for (const [fault, path] of paths) {
    checkOverlap(validation, fault, path, faults);
    const startMs = earliestMsOf(fault, faults);
    if (startMs !== null && context.loadMs !== null) checkLength(validation, fault, path, { startMs, loadMs: context.loadMs });
    const observedAtMs = (startMs ?? 0) + fault.forMs + steadyWindowMs + WINDOW_LAG_MS;
    if (hasSteady && context.loadMs !== null && observedAtMs > context.loadMs) {
      const message = 'ends too late to observe the return of the steady state, so the run may fail';
      validation.warnings.push(keyFinding(path, 'QUILT_ODD_VALUE', message, `make the load last at least ${formatDuration(observedAtMs)}`));
    }
    if (hasSteady && fault.when.kind === 'at' && fault.when.atMs < steadyWindowMs) {
      const message = `is too early: the steady state is evaluated over the preceding ${formatDuration(steadyWindowMs)}`;
      const hint = 'start it later, or shorten steadyWindow';
      validation.warnings.push(valueFinding([...path, 'at'], 'QUILT_ODD_VALUE', message, hint));
    }
  }
  const schedule = { faults, steady, steadyWindowMs, scoutsExpected };
  const stop = stopConditionsOf(validation, tree, context);
  if (stop !== null) return { ...schedule, stop };
  return faults.length + steady.length + scoutsExpected === 0 ? null : schedule;
}

function stopConditionsOf(
  validation: ValidationContext,
  tree: Mapping,
  { metrics, loadMs }: FaultScheduleCheckContext,
): StopConditions | null {
  const thresholds = checkThresholds(validation, tree.stopConditions, ['stopConditions'], metrics);
  const windowMs = checkValue(validation, faultScheduleSections.stopWindow, tree.stopWindow, ['stopWindow']) ?? STOP_WINDOW_MS_DEFAULT;
  if (tree.stopWindow !== undefined && tree.stopConditions === undefined)
    return reportFaultError(validation, ['stopWindow'], 'has no effect', 'add stopConditions: { http_req_failed: rate<0.25 }');
  if (thresholds.length === 0) return null;
  if (loadMs !== null && windowMs + WINDOW_LAG_MS > loadMs) {
    const message = `cannot stop a load of ${formatDuration(loadMs)}, because they are evaluated over ${formatDuration(windowMs)}`;
    validation.warnings.push(keyFinding(['stopConditions'], 'QUILT_ODD_VALUE', message, 'shorten stopWindow'));
  }
  return { thresholds, windowMs };
}

/** Returns the policy that the run needs in order to survive this fault, or null if none is missing. */
function missingPolicyFor({ actor, type }: Fault, policies: ValidPolicies): string | null {
  if (actor === 'coordinator' && policies.onCoordinatorLoss !== 'reelect') return 'onCoordinatorLoss: reelect';
  return type === 'lose-node' && policies.onNodeLoss.kind === 'fail' ? 'onNodeLoss: reassign' : null;
}

function timeOf(
  validation: ValidationContext,
  fault: RawFault,
  rawFaults: readonly RawFault[],
  context: ScenarioMetrics,
): FaultTime | null {
  const { path, written } = fault;
  const atMs = checkValue(validation, faultFields.at, written.at, [...path, 'at']);
  const waitMs = checkValue(validation, faultFields.wait, written.wait, [...path, 'wait']) ?? 0;
  const [key, otherKey] = (['at', 'after', 'during'] as const).filter((each) => written[each] !== undefined);
  if (key === undefined)
    return reportFaultError(validation, path, 'has no start time', 'add at: 5m, or after: or during: with the name of another fault');
  if (otherKey !== undefined) return reportFaultError(validation, [...path, otherKey], `contradicts ${key}`, 'remove one of them');
  if (key === 'at') {
    if (written.wait !== undefined)
      return reportFaultError(validation, [...path, 'wait'], 'can only be used with after or during', 'add its time to at');
    return atMs === undefined ? null : { kind: 'at', atMs };
  }
  const [trigger, triggerPath] = [written[key], [...path, key]];
  if (key === 'after' && Object.keys(mappingOf(trigger)).length > 0)
    return { kind: 'after-thresholds', thresholds: checkThresholds(validation, trigger, triggerPath, context), waitMs };
  if (typeof trigger !== 'string') {
    const [alternative, example] = key === 'after' ? [', or thresholds', '{ host_cpu: avg>0.7 }'] : ['', 'during: store-gone'];
    return reportFaultError(validation, triggerPath, `must be the name of a fault${alternative}`, `e.g. ${example}`);
  }
  if (!context.faults.includes(trigger)) {
    const hint = /^\d/.test(trigger) ? `for a time, use at: ${trigger}` : suggestion(trigger, context.faults);
    return reportFaultError(validation, triggerPath, `there is no fault ${trigger}`, hint);
  }
  const cycle = cycleOf(fault, rawFaults);
  if (cycle !== null) return reportFaultError(validation, triggerPath, `waits for itself: ${cycle}`, 'one of them needs at:');
  return { kind: `${key}-fault`, fault: trigger, waitMs };
}

/** Returns text such as 'a after b during a', or null if the fault is not part of a cycle. */
function cycleOf(first: RawFault, rawFaults: readonly RawFault[]): string | null {
  let [{ written }, text] = [first, first.name];
  for (let steps = 0; steps < rawFaults.length; steps++) {
    const key = written.after === undefined ? 'during' : 'after';
    const next = rawFaults.find(({ name }) => name === written[key]);
    if (next === undefined) return null;
    text += ` ${key} ${next.name}`;
    if (next === first) return text;
    written = next.written;
  }
  return null;
}

/** A fault with `during` is dispatched only once the other is confirmed, so it cannot begin sooner than this after it. */
const OVERLAP_OFFSET_MS_MIN = DISPATCH_LEAD_MS + DISPATCH_INTERVAL_MS;

function checkOverlap(validation: ValidationContext, { when, search }: PlannedFault, path: KeyPath, faults: readonly PlannedFault[]): void {
  if (when.kind !== 'during-fault') return;
  const outer = faults.find(({ name }) => name === when.fault);
  if (outer === undefined) return;
  const report = (key: string, message: string, hint: string): void => void reportFaultError(validation, [...path, key], message, hint);
  const length = `${outer.name} lasts ${formatDuration(outer.forMs)}`;
  if (outer.forMs === 0)
    report('during', `${outer.name} is instantaneous`, 'use after:, or a fault with a duration, such as restart with signal: KILL');
  else if (search !== null || outer.search !== null) report('during', 'cannot be combined with a search', 'remove search from both faults');
  else if (when.waitMs >= outer.forMs) report('wait', `is too long: ${length}`, `shorten it, or use after: ${outer.name}`);
  else if (outer.forMs <= OVERLAP_OFFSET_MS_MIN)
    report('during', `needs ${formatDuration(OVERLAP_OFFSET_MS_MIN)} to begin, but ${length}`, 'give both faults the same at:');
}

function searchOf(validation: ValidationContext, { path, written }: RawFault, fault: Fault | null): FaultSearch | null {
  const at = [...path, 'search'];
  const limit = checkValue(validation, faultFields.search, written.search, at);
  if (limit === undefined || fault === null) return null;
  const hint = 'a search starts with the fault as written, and ends at this limit';
  if (limit.for !== undefined && limit.pick === undefined) {
    if (fault.forMs === 0)
      return reportFaultError(validation, at, `${fault.type} is instantaneous, so its duration cannot grow`, 'search: { pick: all }');
    if (limit.for <= fault.forMs)
      return reportFaultError(validation, [...at, 'for'], `must be longer than ${formatDuration(fault.forMs)}`, hint);
    return { grow: 'for', forMsMax: limit.for };
  }
  if (limit.pick === undefined || limit.for !== undefined)
    return reportFaultError(
      validation,
      at,
      'must have either for or pick',
      '{ for: 2m } increases the duration each round, and { pick: all } the number of hosts',
    );
  if (fault.actor === 'coordinator' || !mayBeLarger(limit.pick, fault.pick))
    return reportFaultError(validation, [...at, 'pick'], "must be larger than the fault's initial pick", hint);
  return { grow: 'hosts', pickMax: limit.pick };
}

/** A count and a fraction can be compared exactly only when the hosts are known. */
function mayBeLarger(last: HostPick, first: HostPick): boolean {
  if ('count' in last) return 'count' in first ? last.count > first.count : last.count > 1 && first.share < 1;
  return 'count' in first || last.share > first.share;
}

function checkLength(
  validation: ValidationContext,
  fault: PlannedFault,
  path: KeyPath,
  { startMs, loadMs }: { startMs: number; loadMs: number },
): void {
  const isFixed = fault.when.kind === 'at';
  const reportLate = (key: string, event: string, ms: number): void => {
    const message = `${event} at ${formatDuration(ms)}${isFixed ? '' : ' or later'}, but the load ends at ${formatDuration(loadMs)}`;
    reportFaultError(validation, [...path, key], message, 'make the load last longer, with time to observe the recovery');
  };
  if (startMs >= loadMs) reportLate(isFixed ? 'at' : fault.when.kind === 'during-fault' ? 'during' : 'after', 'begins', startMs);
  else if (startMs + fault.forMs > loadMs) reportLate('for', 'ends', startMs + fault.forMs);
  else if (fault.search?.grow === 'for') {
    const { forMsMax } = fault.search;
    let endMs = startMs + forMsMax;
    for (let roundMs = fault.forMs; roundMs < forMsMax; roundMs *= 2) endMs += roundMs;
    if (endMs > loadMs) reportLate('search', 'its last round ends', endMs);
  }
}
