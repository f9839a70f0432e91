// diagnosis: counts how often the summary names one bad server of four, and how often it names nothing if all fail 10 %.
// The bad server fails 50 % and the others 0.5 %. The servers are nginx behind one host name, and minimal SIP backends behind
// Kamailio. Each trial is one group, with about 200 users, of a run on two nodes.

import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { commonFactorText } from '../../../node/results/summary/common-factors.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { openWebLab } from '../../lab/web/lab.ts';
import { HOSTS, PORTS, SERVER_ADDRESSES } from '../../lab/web/layout.ts';
import { summaryOf } from '../../lab/web/summary.ts';
import { runOnTwoNodes } from '../shared/run-scenario.ts';
import { BACKENDS, CLUES, withSipFarm } from './diagnosis/sip-farm.ts';

export const about = 'how often one bad server of four is named, behind DNS and behind Kamailio, and evenly spread failures are not';

const LOAD = { rate: 5, arrivals: 'poisson', shape: [{ step: '100%', for: '40s' }] };
const NONE = 'none';
const SILENT_FRACTION_MIN = 0.95;

interface Trial {
  readonly group: string;
  /** The address of the bad server, or NONE. */
  readonly bad: string;
}

/** Returns `count` trials with a bad server, and twice as many without. */
const trialsOf = (count: number, addresses: readonly string[]): Trial[] =>
  Array.from({ length: 3 * count }, (_, index) => ({
    group: `trial-${index}`,
    bad: index < count ? addresses[index % addresses.length]! : NONE,
  }));

async function runBehindDns({ folder }: SwarmHarness, trials: readonly Trial[]): Promise<Summary> {
  const groups = trials.map(({ group, bad }, index) => {
    const request = { url: `http://${HOSTS.several}:${PORTS.plain}/${group}/flaky?bad=${bad}` };
    const requests = Array.from({ length: 1 + (index % 3) }, (_, step) => ({ ...request, name: `step ${step}` }));
    return [group, { type: 'http', load: LOAD, stay: '3s', behavior: { requests, repeat: 1 } }];
  });
  const lab = await openWebLab(join(folder, 'dist/quilt-swarm.mjs'));
  try {
    const client = lab.client('diagnosis');
    client.write('test.yaml', JSON.stringify({ name: 'diagnosis', groups: Object.fromEntries(groups) }));
    const summary = summaryOf(await client.quiltSwarm('run', 'test.yaml', '--nodes', '2', '--workers', '1', '--json'));
    for (const { group, bad } of trials.filter((trial) => trial.bad !== NONE)) {
      const failed = lab
        .client(group)
        .requests()
        .filter(({ isServed }) => !isServed);
      const atBadServer = failed.filter(({ serverAddress }) => serverAddress === bad);
      out(`nginx logged ${atBadServer.length} of ${failed.length} failures at ${bad} (${group})`);
    }
    return summary;
  } finally {
    await lab.close();
  }
}

const runBehindKamailio = (harness: SwarmHarness, trials: readonly Trial[]): Promise<Summary> =>
  withSipFarm(harness.folder, (port) => {
    const server = `sip:127.0.0.1:${port}`;
    const groups = trials.map(({ group, bad }, index) => {
      const clues = bad === NONE ? [...CLUES, 'proxy', 'nothing'] : CLUES;
      const call = `sip:${clues[index % clues.length]}-${bad}@127.0.0.1:${port}`;
      return [group, { type: 'sip', load: LOAD, stay: '3s', behavior: { server, call } }];
    });
    const media = Object.fromEntries(BACKENDS.map((address, index) => [`media${index}`, `${address}:*`]));
    return runOnTwoNodes(harness, { name: 'diagnosis', targets: { server, ...media }, groups: Object.fromEntries(groups) });
  });

/** Publishes the results, and returns how many of the two goals were missed. */
function evaluate(setting: string, trials: readonly Trial[], { errors: { causes, commonFactors = [] } }: Summary): number {
  const withoutFailures = trials.find((trial) => !causes.some(({ group, cause }) => group === trial.group && cause.includes('500')));
  if (withoutFailures !== undefined) throw new Error(`${withoutFailures.group} got no status 500: ${JSON.stringify(causes.slice(0, 3))}`);
  for (const factor of commonFactors) out(commonFactorText(factor));
  const isRight = ({ group, bad }: Trial): boolean => {
    const named = commonFactors.filter((factor) => factor.group === group).flatMap(({ values }) => values);
    return bad === NONE ? named.length === 0 : named.length === 1 && named[0]!.endsWith(bad);
  };
  const { even = [], uneven = [] } = Object.groupBy(trials, ({ bad }) => (bad === NONE ? 'even' : 'uneven'));
  const [namedCount, silentCount] = [uneven.filter(isRight).length, even.filter(isRight).length];
  publish(`Bad server named, behind ${setting}`, `${namedCount} of ${uneven.length}`);
  publish(`Nothing named for evenly spread failures, behind ${setting}`, `${silentCount} of ${even.length}`);
  return Number(namedCount < uneven.length) + Number(silentCount < even.length * SILENT_FRACTION_MIN);
}

export const bench = ({ quick, trials = quick ? 3 : 10 }: BenchOptions): Promise<BenchResult> =>
  withSwarmHarness(async (harness) => {
    const [webTrials, sipTrials] = [trialsOf(trials, SERVER_ADDRESSES), trialsOf(trials, BACKENDS)];
    const missedBehindDns = evaluate('DNS', webTrials, await runBehindDns(harness, webTrials));
    const missedBehindKamailio = evaluate('Kamailio', sipTrials, await runBehindKamailio(harness, sipTrials));
    return { figure: missedBehindDns + missedBehindKamailio, unit: 'goals missed', baseline: null, reach: 0, better: 'lower' };
  });
