// A scenario made level, for a search of capacity: every group goes to a multiple of its peak and stays there, so that a
// scale order means one load. Faults are left out, and no threshold aborts, since the search breaks them on purpose. The
// result is ordinary text, which every node reads and the run folder keeps.

import { isAlias, isMap, isNode, isScalar, parseDocument, visit } from 'yaml';
import type { ValidGroup, ValidScenario } from '../node/plan/scenario-types.ts';
import { peakOf } from '../node/plan/shape.ts';
import { FAULT_METRICS } from '../node/report/fault-metrics.ts';

export interface Level {
  /** Of each group's peak. */
  readonly factor: number;
  readonly rampMs: number;
  readonly holdMs: number;
  /** Left out: as the scenario has it. */
  readonly shardEndpoints?: number | undefined;
}

function loadOf({ load, perMeeting }: ValidGroup, { factor, rampMs, holdMs }: Level): object {
  const level = peakOf(load.segments) * factor;
  const shape = [{ ramp: level, over: `${rampMs}ms` }, { hold: `${holdMs}ms` }];
  if (load.unit === 'rate') return { rate: level, arrivals: load.arrivals, shape };
  return perMeeting > 0 ? { shape } : { endpoints: Math.ceil(level), shape };
}

/** `scenario` is what `text` was read as. */
export function writeLevel(text: string, scenario: ValidScenario, level: Level): string {
  const document = parseDocument(text);
  // An anchor may stand in what is replaced.
  visit(document, {
    Node(_, node) {
      const copy = isAlias(node) ? node.resolve(document)?.clone() : undefined;
      return isNode(copy) ? copy : undefined;
    },
  });
  for (const key of ['total', 'deadline', 'faults', 'steady', 'steadyOver']) document.delete(key);
  if (level.shardEndpoints !== undefined) document.setIn(['shards', 'endpoints'], level.shardEndpoints);
  for (const group of scenario.groups)
    document.setIn(['groups', group.name, 'load'], document.createNode(loadOf(group, level), { flow: true }));
  for (const { metric, selectorText } of scenario.thresholds)
    if (FAULT_METRICS.some(({ name }) => name === metric)) document.deleteIn(['thresholds', selectorText]);
  const thresholds = document.get('thresholds');
  if (isMap(thresholds))
    visit(thresholds, { Pair: (_, { key }) => (isScalar(key) && key.value === 'abortOnFail' ? visit.REMOVE : undefined) });
  return document.toString({ lineWidth: 0 });
}
