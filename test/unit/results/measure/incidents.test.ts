import { expect, it } from 'vitest';
import { type GeneratorIncident, incidentEvents, recordIncidents } from '../../../../node/results/measure/incidents.ts';
import { LOST_PART } from '../../../../node/results/schemas/lost-parts.ts';
import type { GeneratorHealth, Window } from '../../../../node/stats/stats-types.ts';

const HEALTH: GeneratorHealth = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };
const window = (number: number, durationMs: number, health: Partial<GeneratorHealth>): Window => ({
  number,
  startMs: number * 1000,
  durationMs,
  series: [],
  errors: [],
  load: [],
  health: { ...HEALTH, ...health },
});

it('reports each generator incident once, with its time and duration', () => {
  const incidents: GeneratorIncident[] = [];
  recordIncidents(incidents, 'a', window(1, 1000, { loopDelayMsMax: 900 }));
  // The workers report the same pause in a later window.
  recordIncidents(incidents, 'a', window(7, 1000, { loopDelayMsMax: 4100 }));
  recordIncidents(incidents, 'a', window(2, 5000, { loopDelayMsMax: 4000 }));
  recordIncidents(incidents, 'b', window(3, 1000, { tainted: [LOST_PART.worker] }));
  const events = incidentEvents(incidents, new Map([['a', 'node-1']]));
  expect(events.map(({ atSwarmMs, text }) => `${atSwarmMs} ${text}`)).toEqual([
    '4000 a worker of b died',
    '7000 node-1 was unresponsive for 4 s',
  ]);
  expect(events[1]?.spans).toMatchObject([{ is: 'whole', agoMs: 4000 }]);
});
