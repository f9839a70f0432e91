// A script that runs in its own network namespace (test/support/faults/network-namespace.ts), in the given folder. It monitors the host with atop
// and with Prometheus and a node exporter, and kills the exporter. It then pulls the data as `report` does and prints
// it.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import type { SourceFlags } from '../../../node/app/options/source-flags.ts';
import { openSources } from '../../../node/app/report/sources.ts';
import type { MetricSourceData } from '../../../node/results/schemas/analysis-types.ts';
import type { RunSummary } from '../../../node/results/schemas/summary-types.ts';
import { until } from '../until.ts';

const PROMETHEUS = '127.0.0.1:9090';
const EXPORTER = '127.0.0.1:9100';
const from = `http://${PROMETHEUS}`;

/** An empty ATOPACCT prevents atop from enabling kernel process accounting. */
const start = (program: string, ...args: string[]) => spawn(program, args, { stdio: 'ignore', env: { ...process.env, ATOPACCT: '' } });

async function hasResults(query: string): Promise<boolean> {
  const response = await fetch(`${from}/api/v1/query?${new URLSearchParams({ query })}`).catch(() => null);
  return (await response?.text())?.includes('"value"') === true;
}

async function pull(flags: SourceFlags, run: RunSummary): Promise<MetricSourceData[]> {
  const sources = await openSources(flags);
  if (!sources.ok) throw new Error(JSON.stringify(sources.problems));
  return sources.value.pull({ folder: '.', summary: { run, nodes: [] }, t0SwarmMs: 0 });
}

process.chdir(process.argv[2]!);
const queries = [
  { name: 'clock', query: 'time() % 1000' },
  { name: 'typo', query: 'rate(up' },
];
writeFileSync('sources.yaml', JSON.stringify({ sources: [{ source: 'prometheus', from, where: 'job="node"', queries }] }));
writeFileSync(
  'prometheus.yml',
  JSON.stringify({ scrape_configs: [{ job_name: 'node', scrape_interval: '1s', static_configs: [{ targets: [EXPORTER] }] }] }),
);
const collectors = ['disable-defaults', 'cpu', 'loadavg', 'meminfo', 'diskstats', 'netdev', 'netstat'].map((name) => `--collector.${name}`);
const exporter = start('prometheus-node-exporter', `--web.listen-address=${EXPORTER}`, ...collectors);
const prometheus = start('prometheus', `--web.listen-address=${PROMETHEUS}`, '--config.file=prometheus.yml', '--storage.tsdb.path=data');
try {
  await until('two scrapes have completed', () => hasResults('sum_over_time(up[1m]) >= 2'), 40_000);
  const startedWallMs = wallNowMs();
  await once(start('atop', '-w', 'whole.raw', '1', '8'), 'exit');
  exporter.kill('SIGKILL');
  await until('Prometheus reports the exporter as down', () => hasResults('max_over_time(up[6s]) == 0'));
  const run = { runId: 'real', startedWallMs, durationMs: wallNowMs() - startedWallMs } as RunSummary;
  writeFileSync('cut.raw', readFileSync('whole.raw').subarray(0, -100));
  const first = await pull({ sources: 'sources.yaml', source: ['atop=whole.raw', 'atop=cut.raw'] }, run);
  prometheus.kill('SIGKILL');
  await once(prometheus, 'exit');
  process.stdout.write(JSON.stringify({ run, first, later: await pull({ sources: 'sources.yaml' }, run) }));
} finally {
  exporter.kill('SIGKILL');
  prometheus.kill('SIGKILL');
}
