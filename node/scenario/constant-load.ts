// Rewrites a scenario to a constant load for a capacity search. Every group ramps to a multiple of its peak and holds
// it, so that a scale command corresponds to one load level. Faults are removed, and thresholds do not abort, because
// the search violates them on purpose. The result is ordinary scenario text that every node reads and the run folder
// keeps.

import { isMap, isScalar, parseDocument, visit } from 'yaml';
import { expandAliases } from '../base/yaml/aliases.ts';
import { curvePeak } from '../plan/load-profile.ts';
import type { ValidGroup, ValidScenario } from '../plan/scenario-types.ts';
import { FAULT_METRICS } from '../stats/metrics/fault-metrics.ts';

export interface ConstantLoad {
  /** Multiple of each group's peak. */
  readonly factor: number;
  readonly rampMs: number;
  readonly holdMs: number;
  /** For a search by meetings: how many exist, and how many of them are occupied. It replaces `factor`. */
  readonly meetings?: { readonly count: number; readonly occupied: number } | undefined;
  /** If omitted, the scenario's own setting is kept. */
  readonly shardEndpoints?: number | undefined;
}

function levelOf({ load, perMeeting }: ValidGroup, { factor, meetings }: ConstantLoad): number | string {
  if (meetings === undefined) return curvePeak(load.segments) * factor;
  return perMeeting > 0 ? `${(100 * meetings.occupied) / meetings.count}%` : curvePeak(load.segments);
}

function loadOf(group: ValidGroup, constantLoad: ConstantLoad): object {
  const { load, perMeeting } = group;
  const { rampMs, holdMs } = constantLoad;
  const level = levelOf(group, constantLoad);
  const shape = [{ ramp: level, over: `${rampMs}ms` }, { hold: `${holdMs}ms` }];
  if (load.unit === 'rate') return { rate: level, arrivals: load.arrivals, shape };
  return perMeeting > 0 ? { shape } : { endpoints: Math.ceil(Number(level)), shape };
}

/** `scenario` is the parsed form of `text`. */
export function writeConstantLoadScenario(text: string, scenario: ValidScenario, level: ConstantLoad): string {
  const parsed = parseDocument(text);
  // Expand aliases first, because an anchor may be in a part that is replaced.
  expandAliases(parsed);
  const document = parsed.clone();
  // The levels below already include the effect of `total`.
  if (level.meetings === undefined && document.hasIn(['total', 'meetings']))
    document.setIn(['meetings', 'count'], scenario.meetings?.count);
  for (const key of ['total', 'deadline', 'warmUp', 'faults', 'steady', 'steadyWindow', 'stopConditions', 'stopWindow'])
    document.delete(key);
  if (level.shardEndpoints !== undefined) document.setIn(['shards', 'endpoints'], level.shardEndpoints);
  for (const group of scenario.groups)
    document.setIn(['groups', group.name, 'load'], document.createNode(loadOf(group, level), { flow: true }));
  if (level.meetings !== undefined) {
    document.set('total', document.createNode({ meetings: level.meetings.count }));
    for (const { name, perMeeting } of scenario.groups) if (perMeeting > 0) document.setIn(['groups', name, 'meetings'], 'fill');
  }
  for (const { metric, selectorText, stage } of scenario.thresholds)
    if (stage !== undefined || FAULT_METRICS.some(({ name }) => name === metric)) document.deleteIn(['thresholds', selectorText]);
  const thresholds = document.get('thresholds');
  if (isMap(thresholds))
    visit(thresholds, { Pair: (_, { key }) => (isScalar(key) && key.value === 'abortOnFail' ? visit.REMOVE : undefined) });
  return document.toString({ lineWidth: 0 });
}
