// The findings of a run, and the details of an incident.

import { formatCount, formatMs } from '../../../stats/units.ts';
import { periodText, rampTexts, recoveryText, serverChangeText } from '../../explain/texts.ts';
import type { Incident } from '../../schemas/incidents.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { groupBlocks, labeledBlocks, type SectionContent, tableBlocks, textBlocks } from './blocks.ts';
import { deviationText } from './fault-texts.ts';
import { buildTable, EMPTY_CELL, failureCountCell, type Table } from './table.ts';

const INCIDENT_METHOD =
  'An incident is a period in which a request or a group left the normal range of the minute before, adjusted for the load. ' +
  'The metrics of servers are those that changed at the same time, which does not prove that they are the cause.';

/** The findings, followed by the outcome of each ramp that has none. */
export const findingTexts = (summary: Summary): string[] => [...(summary.findings ?? []).map(({ text }) => text), ...rampTexts(summary)];

const incidentRequestTable = ({ requests }: Incident): Table =>
  buildTable(requests, [
    { title: 'request', kind: 'text', isFlexible: true, tone: 'name', cell: ({ name }) => name },
    { title: 'group', kind: 'text', cell: ({ group }) => group },
    { title: 'count', cell: ({ count }) => formatCount(count) },
    { title: 'failed', cell: ({ failed, group, name }) => failureCountCell(failed, { group, request: name }) },
    {
      title: 'latency',
      cell: ({ slow }) => (slow ? `p${slow.percentile} ${formatMs(slow.beforeMs)} → ${formatMs(slow.duringMs)}` : EMPTY_CELL),
    },
  ]);

const incidentErrorTable = ({ errors }: Incident): Table =>
  buildTable(errors, [
    { title: 'error', kind: 'text', cell: ({ cause }) => cause },
    { title: 'group', kind: 'text', cell: ({ group }) => group },
    { title: 'count', cell: ({ count, group, cause }) => failureCountCell(count, { group, cause }) },
    { title: 'identifier of an example', kind: 'text', isFlexible: true, cell: ({ identifier }) => identifier?.value ?? EMPTY_CELL },
  ]);

export function incidentSection({ incidents = [] }: Summary): SectionContent {
  const details = incidents.flatMap((incident) =>
    groupBlocks(`Incident ${[periodText(incident), ...recoveryText(incident)].join('; ')}`, [
      ...tableBlocks(incidentRequestTable(incident)),
      ...tableBlocks(incidentErrorTable(incident)),
      ...labeledBlocks([
        ['groups', incident.damages.map((damage) => `${damage.group}: ${deviationText(damage)}`)],
        ['servers', incident.servers.map((change) => serverChangeText([change]))],
      ]),
    ]),
  );
  return { title: 'Incidents', blocks: [...details, ...textBlocks([details.length > 0 && INCIDENT_METHOD], 'dim')] };
}
