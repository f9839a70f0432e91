// The faults in a run's report: those that are still active, the impact table with the details of each fault, and the
// hosts that scouts monitored.

import { injectionName } from '../../../../results/measure/impact/fault-names.ts';
import { injectionDetails, injectionText, unhealedFaults } from '../../../../results/present/view/fault-texts.ts';
import { hostTable, impactTable, RECOVERY_NOTE } from '../../../../results/present/view/faults.ts';
import type { Summary } from '../../../../results/schemas/summary-types.ts';
import { UntrustedText } from '../components/components.tsx';
import { TableCard } from '../components/grid.tsx';

export function UnhealedFaults({ summary }: { summary: Summary }) {
  const unhealed = unhealedFaults(summary);
  if (unhealed.length === 0) return null;
  return (
    <ul class="troubles" aria-label="Still broken">
      {unhealed.map(({ text, commands }) => (
        <li key={text} class="bad">
          <UntrustedText text={text} max={600} />
          <pre class="scroll">{commands.join('\n')}</pre>
        </li>
      ))}
    </ul>
  );
}

export function RunImpact({ summary: { faults, hosts = [] } }: { summary: Summary }) {
  return (
    <>
      {faults !== undefined && (
        <TableCard section={impactTable(faults.plays)} id="run-impact">
          {faults.plays.map((injection) => (
            <details key={`${injectionName(injection)} ${injection.atMs}`} open={injection.impact?.outcome === 'not-recovered'}>
              <summary>
                <UntrustedText text={`${injectionName(injection)}: ${injectionText(injection)}`} max={200} />
              </summary>
              <ul>
                {injectionDetails(injection).map(([label, texts]) => (
                  <li key={label}>
                    <strong>{label}</strong> <UntrustedText text={texts.join('; ')} max={1200} />
                  </li>
                ))}
              </ul>
            </details>
          ))}
          <p class="dim">
            {RECOVERY_NOTE} <UntrustedText text={faults.method} max={600} />
          </p>
        </TableCard>
      )}
      <TableCard section={hostTable(hosts)} id="run-hosts" title="Hosts of the run" />
    </>
  );
}
