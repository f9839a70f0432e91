// The findings of a run, and the details of an incident.

import { formatCount, formatMs } from '../../../stats/units.ts';
import { periodText, rampTexts, recoveryText, serverChangeText } from '../../explain/texts.ts';
import type { Incident } from '../../schemas/incidents.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { deviationText } from './fault-texts.ts';
import { buildTable, EMPTY_CELL, failureCountCell, type Table } from './table.ts';

export const INCIDENT_METHOD =
  'An incident is a period in which a request or a group left the normal range of the minute before, adjusted for the load. ' +
  'The metrics of servers are those that changed at the same time, which does not prove that they are the cause.';

/** The findings, followed by the outcome of each ramp that has none. */
export const findingTexts = (summary: Summary): string[] => [...(summary.findings ?? []).map(({ text }) => text), ...rampTexts(summary)];

export const incidentTitle = (incident: Incident): string => `Incident ${[periodText(incident), ...recoveryText(incident)].join('; ')}`;

export const incidentRequestTable = ({ requests }: Incident): Table =>
  buildTable(requests, [
    { title: 'request', kind: 'text', tone: 'name', cell: ({ name }) => name },
    { title: 'group', kind: 'text', cell: ({ group }) => group },
    { title: 'count', cell: ({ count }) => formatCount(count) },
    { title: 'failed', cell: ({ failed, group, name }) => failureCountCell(failed, { group, request: name }) },
    {
      title: 'latency',
      cell: ({ slow }) => (slow ? `p${slow.percentile} ${formatMs(slow.beforeMs)} → ${formatMs(slow.duringMs)}` : EMPTY_CELL),
    },
  ]);

export const incidentErrorTable = ({ errors }: Incident): Table =>
  buildTable(errors, [
    { title: 'error', kind: 'text', cell: ({ cause }) => cause },
    { title: 'group', kind: 'text', cell: ({ group }) => group },
    { title: 'count', cell: ({ count, group, cause }) => failureCountCell(count, { group, cause }) },
    { title: 'identifier of an example', kind: 'text', cell: ({ identifier }) => identifier?.value ?? EMPTY_CELL },
  ]);

/** Returns what changed in the groups and on the servers, under a title each. */
export function incidentChanges({ damages, servers }: Incident): [title: string, texts: string[]][] {
  const changes = {
    Groups: damages.map((damage) => `${damage.group}: ${deviationText(damage)}`),
    Servers: servers.map((change) => serverChangeText([change])),
  };
  return Object.entries(changes).filter(([, texts]) => texts.length > 0);
}
