// arrival-rate: loads a URL of nginx by host name, with `--rate 2000 --for 30s` and otherwise default settings. Every arrival
// opens a connection. The run must pass, and the figure is the percentage of its planned requests that nginx logged.

import { EXIT } from '../../../node/base/errors.ts';
import { sum } from '../../../node/stats/numbers.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { withWebLab } from '../../lab/web/lab.ts';
import { HOSTS, PORTS } from '../../lab/web/layout.ts';
import { p95Of, summaryOf } from '../../lab/web/summary.ts';

export const about = "planned requests in nginx's log at 2,000 new users a second, by host name and with default settings";

export const bench = ({ quick }: BenchOptions): Promise<BenchResult> =>
  withWebLab(async (lab) => {
    const client = lab.client('arrivals');
    const url = `http://${HOSTS.name}:${PORTS.plain}/${client.name}/static`;
    const run = await client.quiltSwarm(url, '--rate', '2000', '--for', quick ? '8s' : '30s', '--json');
    const summary = summaryOf(run);
    const planned = summary.load.total.livesDue;
    const logged = client.requests().length;
    const { windows, windowsTainted } = summary.integrity;
    const cores = sum(summary.nodes.map(({ cpuCoresMean }) => cpuCoresMean));
    publish("Planned requests in nginx's log", `${amount(logged)} of ${amount(planned)}`);
    publish('p95 of the requests', amount(p95Of(summary, 'http_req_duration'), 'ms'));
    publish('Tainted windows', `${windowsTainted} of ${windows}`);
    publish('Mean CPU use of the load nodes', amount(cores, 'cores'));
    if (run.exitCode !== EXIT.pass) throw new Error(`the run did not pass: ${JSON.stringify(summary.verdict)}`);
    return { figure: (100 * logged) / planned, unit: '% of the planned requests', baseline: null, reach: 100, better: 'higher' };
  });
