// Faults in the report of a run: what is still broken, the impact table with what is known of each fault, and the hosts
// that scouts watched. The words are those of the terminal.

import {
  HOST_TITLES,
  hostRows,
  IMPACT_TITLES,
  impactCells,
  playDetails,
  playName,
  playText,
  stuckOf,
} from '../../../../node/report/impact/words.ts';
import type { Summary } from '../../../../node/report/summary-types.ts';
import { Grid } from './grid.tsx';
import { Card, Text } from './parts.tsx';

const capitalized = (title: string): string => title.replace(/^cpu|^./, (first) => first.toUpperCase());

export function StillBroken({ summary }: { summary: Summary }) {
  const stuck = stuckOf(summary);
  if (stuck.length === 0) return null;
  return (
    <ul class="troubles" aria-label="Still broken">
      {stuck.map(({ text, commands }) => (
        <li key={text} class="bad">
          <Text text={text} max={600} />
          <pre class="scroll">{commands.join('\n')}</pre>
        </li>
      ))}
    </ul>
  );
}

export function ImpactOfRun({ summary: { faults, hosts = [] } }: { summary: Summary }) {
  return (
    <>
      {faults !== undefined && (
        <Card title="Impact of faults" id="run-impact">
          <Grid caption="Impact by fault" head={IMPACT_TITLES.map(capitalized)} rows={faults.plays.map(impactCells)} />
          {faults.plays.map((play) => (
            <details key={`${playName(play)} ${play.atMs}`} open={play.impact?.outcome === 'not-recovered'}>
              <summary>
                <Text text={`${playName(play)}: ${playText(play)}`} max={200} />
              </summary>
              <ul>
                {playDetails(play).map(([label, texts]) => (
                  <li key={label}>
                    <strong>{label}</strong> <Text text={texts.join('; ')} max={1200} />
                  </li>
                ))}
              </ul>
            </details>
          ))}
          <p class="dim">
            Recovery counts from the healing. <Text text={faults.method} max={600} />
          </p>
        </Card>
      )}
      {hosts.length > 0 && (
        <Card title="Hosts, measured" id="run-hosts">
          <Grid caption="Hosts as scouts saw them" head={HOST_TITLES.map(capitalized)} rows={hosts.flatMap(hostRows)} />
        </Card>
      )}
    </>
  );
}
