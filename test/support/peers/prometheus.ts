// Runs Debian's Prometheus on loopback with a temporary data folder. It scrapes the given addresses, accepts remote
// write, and serves queries.

import { mkdtempSync, renameSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Daemon, startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort } from '../../../tools/lab/ports.ts';

export interface PrometheusSeries {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: number;
}

export interface Prometheus extends Daemon {
  readonly writeUrl: string;
  /** Sets the host:port targets that are scraped every second as the job `scraped`. */
  scrape(targets: readonly string[]): void;
  /** Runs an instant query at the current time. */
  query(expression: string): Promise<PrometheusSeries[]>;
}

const CONFIGURATION = `global: { scrape_interval: 1s }
scrape_configs:
  - job_name: scraped
    file_sd_configs: [{ files: [targets.json], refresh_interval: 1s }]
`;

export async function startPrometheus(): Promise<Prometheus> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-prometheus-'));
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const targetsFile = join(folder, 'targets.json');
  writeFileSync(join(folder, 'prometheus.yml'), CONFIGURATION);
  writeFileSync(targetsFile, '[]');
  const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=data', `--web.listen-address=127.0.0.1:${port}`];
  const daemon = startDaemon('prometheus', [...flags, '--web.enable-remote-write-receiver'], folder);
  await whenReady(daemon, () =>
    fetch(`${url}/-/ready`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  return {
    ...daemon,
    writeUrl: `${url}/api/v1/write`,
    scrape(targets) {
      // Rename the file into place, because Prometheus reads partially written files.
      writeFileSync(`${targetsFile}.new`, JSON.stringify([{ targets }]));
      renameSync(`${targetsFile}.new`, targetsFile);
    },
    async query(expression) {
      const response = await fetch(`${url}/api/v1/query?query=${encodeURIComponent(expression)}`);
      const { data } = (await response.json()) as { data: { result: { metric: Record<string, string>; value: [number, string] }[] } };
      return data.result.map(({ metric, value }) => ({ metric, value: Number(value[1]) }));
    },
  };
}
