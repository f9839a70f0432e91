// name-lookup: measures the p95 of requests from 150 new users a second against nginx, by host name with a name server that
// takes 20 ms, and by address. The two alternate, and each result is the median of its rounds.

import { out } from '../../../node/adapters/terminal.ts';
import { type BenchOptions, type BenchResult, quantile } from '../../bench-helpers.ts';
import { type LabClient, withWebLab } from '../../lab/web/lab.ts';
import { HOSTS, PORTS } from '../../lab/web/layout.ts';
import { p95Of, summaryOf } from '../../lab/web/summary.ts';

export const about = 'p95 of requests by host name with a 20 ms name server, against the same by address';

const DIFFERENCE_MS_MAX = 5;

async function measureP95Ms(client: LabClient, host: string): Promise<number> {
  const url = `http://${host}:${PORTS.plain}/${client.name}/static`;
  const summary = summaryOf(await client.quiltSwarm(url, '--rate', '150', '--for', '8s', '--json'));
  const [logged, planned] = [client.requests().length, summary.load.total.livesDue];
  if (logged !== planned) throw new Error(`nginx logged ${logged} of ${planned} requests to ${host}`);
  const p95Ms = p95Of(summary, 'http_req_duration');
  out(`${host}: p95 ${p95Ms.toFixed(2)} ms`);
  return p95Ms;
}

export const bench = ({ quick, rounds = quick ? 1 : 3 }: BenchOptions): Promise<BenchResult> =>
  withWebLab(async (lab) => {
    const byName: number[] = [];
    const byAddress: number[] = [];
    for (let round = 0; round < rounds; round++) {
      byName.push(await measureP95Ms(lab.client(`name-${round}`), HOSTS.name));
      byAddress.push(await measureP95Ms(lab.client(`address-${round}`), HOSTS.address));
    }
    const baseline = quantile(byAddress, 0.5);
    return { figure: quantile(byName, 0.5), unit: 'ms', baseline, reach: baseline + DIFFERENCE_MS_MAX, better: 'lower' };
  });
