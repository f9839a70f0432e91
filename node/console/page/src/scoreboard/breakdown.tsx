// Tables of the run by provider and by region: load, failures, CPU usage and latency of the nodes with each label value.

import type { LiveState } from '../../../protocol.ts';
import { Card, UntrustedText } from '../components/components.tsx';
import { type DataColumn, DataTable } from '../components/data-table.tsx';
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

const countColumn = (title: string, field: Exclude<keyof LabelSum, 'value'>, tone = ''): DataColumn<LabelSum> => ({
  title,
  class: 'number',
  cell: (sum) => displayCount(sum[field]),
  tone: (sum) => (sum[field] > 0 ? tone : ''),
});

const COUNT_COLUMNS: readonly DataColumn<LabelSum>[] = [
  countColumn('Nodes', 'nodes'),
  countColumn('Lost', 'lost', 'bad'),
  countColumn('Active', 'active'),
  countColumn('Started', 'started'),
  countColumn('Failed', 'failed', 'bad'),
  countColumn('Errors', 'errors', 'bad'),
  { title: 'CPU', class: 'number', cell: ({ cores, cpuCores }) => displayPercent(cores === 0 ? null : cpuCores / cores) },
  countColumn('Tainted', 'tainted', 'warn'),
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
  const columns: DataColumn<LabelSum>[] = [
    { title: name, cell: ({ value }) => (value === '' ? <span class="dim">none</span> : <UntrustedText text={value} max={28} />) },
    ...COUNT_COLUMNS,
    ...metrics.map((metric) => ({
      title: `${displayText(metric)} p95`,
      class: 'number',
      cell: ({ value }: LabelSum) => displayMs(p95(value, metric)),
    })),
  ];
  return (
    <div class="scroll">
      <DataTable caption={`Nodes by ${name.toLowerCase()}`} columns={columns} rows={sums} keyOf={({ value }) => value} />
    </div>
  );
}
