// Tables of the run by provider and by region: load, failures, CPU usage and latency of the nodes with each label value.

import type { LiveState } from '../../../protocol.ts';
import { Card, UntrustedText } from '../components/components.tsx';
import { type LabelSum, sumsByLabel } from '../report/node-rows.ts';
import { displayCount, displayMs, displayPercent, displayText } from '../state/text.ts';

const labels = [
  ['vendor', 'Provider'],
  ['region', 'Region'],
] as const;
/** Maximum number of latency columns that fit. The report has all of them. */
const LATENCIES_MAX = 2;
/** The label value that latencies use for nodes without the label (node/results/measure/locations.ts). */
const NO_LABEL = 'none';

const countColumns: ReadonlyArray<readonly [name: string, of: (sum: LabelSum) => string, tone: (sum: LabelSum) => string]> = [
  ['Nodes', ({ nodes }) => displayCount(nodes), () => ''],
  ['Lost', ({ lost }) => displayCount(lost), ({ lost }) => (lost > 0 ? 'bad' : '')],
  ['Active', ({ active }) => displayCount(active), () => ''],
  ['Started', ({ started }) => displayCount(started), () => ''],
  ['Failed', ({ failed }) => displayCount(failed), ({ failed }) => (failed > 0 ? 'bad' : '')],
  ['Errors', ({ errors }) => displayCount(errors), ({ errors }) => (errors > 0 ? 'bad' : '')],
  ['CPU', ({ cores, cpuCores }) => displayPercent(cores === 0 ? null : cpuCores / cores), () => ''],
  ['Tainted', ({ tainted }) => displayCount(tainted), ({ tainted }) => (tainted > 0 ? 'warn' : '')],
];

export function LocationBreakdown({ live: { nodes, latencyByPlace } }: { live: LiveState }) {
  const tables = labels.map(([label, name]) => ({ label, name, sums: sumsByLabel(nodes, label) })).filter(({ sums }) => sums.length > 0);
  if (tables.length === 0) return null;
  return (
    <Card title="By location">
      <div class="places">
        {tables.map(({ label, name, sums }) => (
          <LocationTable key={label} name={name} sums={sums} latencies={latencyByPlace.filter((latency) => latency.label === label)} />
        ))}
      </div>
    </Card>
  );
}

function LocationTable(props: { name: string; sums: readonly LabelSum[]; latencies: LiveState['latencyByPlace'] }) {
  const { name, sums, latencies } = props;
  const metrics = [...new Set(latencies.map(({ metric }) => metric))].slice(0, LATENCIES_MAX);
  const p95 = (value: string, metric: string): number | null =>
    latencies.find((latency) => latency.metric === metric && latency.value === (value === '' ? NO_LABEL : value))?.p95Ms ?? null;
  return (
    <div class="scroll">
      <table aria-label={`Nodes by ${name.toLowerCase()}`}>
        <thead>
          <tr>
            <th scope="col">{name}</th>
            {countColumns.map(([title]) => (
              <th scope="col" class="number" key={title}>
                {title}
              </th>
            ))}
            {metrics.map((metric) => (
              <th scope="col" class="number" key={metric}>
                {displayText(metric)} p95
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {sums.map((sum) => (
            <tr key={sum.value}>
              <th scope="row">{sum.value === '' ? <span class="dim">none</span> : <UntrustedText text={sum.value} max={28} />}</th>
              {countColumns.map(([title, format, tone]) => (
                <td class={`number ${tone(sum)}`} key={title}>
                  {format(sum)}
                </td>
              ))}
              {metrics.map((metric) => (
                <td class="number" key={metric}>
                  {displayMs(p95(sum.value, metric))}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
