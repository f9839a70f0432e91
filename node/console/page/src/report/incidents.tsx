// The incidents of a run, each with its requests, its errors and what changed on the servers.

import {
  INCIDENT_METHOD,
  incidentChanges,
  incidentErrorTable,
  incidentRequestTable,
  incidentTitle,
} from '../../../../results/present/view/incidents.ts';
import type { Incident } from '../../../../results/schemas/incidents.ts';
import type { Summary } from '../../../../results/schemas/summary-types.ts';
import { Card, UntrustedText } from '../components/components.tsx';
import { TableView } from '../components/grid.tsx';

function IncidentDetails({ incident, number }: { incident: Incident; number: number }) {
  return (
    <details>
      <summary>
        <UntrustedText text={incidentTitle(incident)} max={300} />
      </summary>
      {incident.requests.length > 0 && <TableView caption={`Requests of incident ${number}`} table={incidentRequestTable(incident)} />}
      {incident.errors.length > 0 && <TableView caption={`Errors of incident ${number}`} table={incidentErrorTable(incident)} />}
      <ul>
        {incidentChanges(incident).map(([title, texts]) => (
          <li key={title}>
            <strong>{title}</strong> <UntrustedText text={texts.join('; ')} max={1200} />
          </li>
        ))}
      </ul>
    </details>
  );
}

export function Incidents({ summary: { incidents = [] } }: { summary: Summary }) {
  if (incidents.length === 0) return null;
  return (
    <Card title="Incidents" id="run-incidents">
      {incidents.map((incident, index) => (
        <IncidentDetails key={`${incident.atMs} ${incident.untilMs}`} incident={incident} number={index + 1} />
      ))}
      <p class="dim">{INCIDENT_METHOD}</p>
    </Card>
  );
}
