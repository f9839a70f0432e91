// Runs the same load in quilt-swarm or k6 on one core, and returns what it reported. An overloaded run is a result here, and
// not an error. Nothing samples the processes during a run for latency, because that would delay the probe.

import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { sum } from '../../../../node/stats/numbers.ts';
import type { HarnessProcess, SwarmHarness } from '../../../lab/swarm-harness.ts';
import { pinnedTo } from '../../media/harness/harness.ts';
import type { Installation } from '../../shared/installation.ts';
import { k6ScriptOf } from '../../swarm/peers/journey.ts';
import { measureK6 } from '../../swarm/regression/measure-k6.ts';
import { type MeasuredRun, measureRun } from '../../swarm/regression/measure-run.ts';
import type { Target } from '../../swarm/regression/targets.ts';
import { plannedCountOf, SMALL_RUN, scenarioOf, type Workload } from '../../swarm/regression/workloads.ts';
import { FREEZE_MS } from './references.ts';

/**
 * The ramp spreads 49 users evenly over the interval, whereas 50 would send in groups. They are fewer than 1 % of the requests,
 * so a generator that records only one slow request for each user in a freeze gets the p99 wrong.
 */
export const PACED: Workload = {
  ...SMALL_RUN,
  endpoints: 49,
  countPerS: 10,
  rampS: 1,
  holdS: 29,
  behavior: (url) => ({ every: '100ms', requests: [{ url }] }),
};

const P99_THRESHOLD = 'p(99)<25';
/** The summary has a p99.9 only if a threshold asks for it. */
const P999_THRESHOLD = 'p(99.9)<60000';

export interface Report {
  readonly startedWallMs: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  /** The p99 of the second request of the journey. */
  readonly itemsP99Ms?: number;
  readonly deliveredFraction: number;
  readonly failures: number;
  readonly verdict?: string;
}

export interface LoadGenerator {
  readonly name: string;
  readonly runJourney: (workload: Workload, url: string) => Promise<Report>;
  readonly runPaced: (workload: Workload, url: string) => Promise<Report>;
  readonly measureCost: (workload: Workload, target: Required<Target>) => Promise<MeasuredRun>;
}

/** A user begins with a request and not with a pause, which adds half a request on average. */
const expectedCountOf = (workload: Workload): number => plannedCountOf(workload) + workload.endpoints / 2;

async function readSummary(run: HarnessProcess, path: string): Promise<string> {
  await run.ended;
  if (!existsSync(path)) throw new Error(`the generator exited with ${run.exitCode() ?? 'a signal'} and no summary\n${run.text()}`);
  return readFileSync(path, 'utf8');
}

export function ourGenerator(harness: SwarmHarness, build: Installation): LoadGenerator {
  async function run(workload: Workload, url: string): Promise<Report> {
    const folder = mkdtempSync(join(harness.folder, 'runs-'));
    const thresholds = { ...workload.thresholds, http_req_duration: [P99_THRESHOLD, P999_THRESHOLD] };
    const scenario = harness.writeScenario(scenarioOf({ ...workload, thresholds }, url));
    const inside = ['env', 'OPENSSL_CONF=/dev/null', ...pinnedTo('generator')];
    const command = harness.start(['run', scenario, '--quiet', '--run-folder', folder], { ...build, inside });
    const summary: Summary = JSON.parse(await readSummary(command, join(folder, 'latest/summary.json')));
    const requests = summary.requests?.rows ?? [];
    const failedChecks = summary.thresholds.filter(({ selector, state }) => selector === 'checks' && state === 'fail');
    const observedMs = (wanted: string): number =>
      summary.thresholds.find(({ expression }) => expression === wanted)?.observed ?? Number.NaN;
    return {
      startedWallMs: summary.run.startedWallMs ?? Number.NaN,
      p99Ms: observedMs(P99_THRESHOLD),
      p999Ms: observedMs(P999_THRESHOLD),
      itemsP99Ms: requests.find(({ name }) => name.includes('items.json'))?.p99 ?? Number.NaN,
      deliveredFraction: sum(requests.map(({ count }) => count)) / expectedCountOf(workload),
      failures: summary.load.total.failed + sum(requests.map(({ failed }) => failed)) + failedChecks.length,
      verdict: summary.verdict.verdict,
    };
  }
  return {
    name: 'quilt-swarm',
    runJourney: run,
    runPaced: run,
    measureCost: (workload, target) => measureRun(harness, build, workload, target),
  };
}

export function k6Generator(harness: SwarmHarness): LoadGenerator {
  async function run(workload: Workload, source: string, executor: object, stageTarget: number): Promise<Report> {
    const script = join(mkdtempSync(join(harness.folder, 'k6-')), 'script.js');
    const stages = [workload.rampS, workload.holdS].map((seconds) => ({ duration: `${seconds}s`, target: stageTarget }));
    // A longer grace period would let users send requests after the end, and count them as delivered.
    const scenarios = { users: { ...executor, stages, gracefulStop: '0s' } };
    const options = { scenarios, insecureSkipTLSVerify: true, summaryTrendStats: ['p(99)', 'p(99.9)'] };
    const exports = `
export const options = ${JSON.stringify(options)};
export const setup = () => Date.now();
export const handleSummary = (summary) => ({ '${script}.json': JSON.stringify(summary) });`;
    writeFileSync(script, source + exports);
    const inside = pinnedTo('generator');
    const command = harness.start(['--no-usage-report', '--quiet', '--address=', script], { runtime: 'k6', entry: 'run', inside });
    const { metrics, setup_data: startedWallMs } = JSON.parse(await readSummary(command, `${script}.json`));
    return {
      startedWallMs,
      p99Ms: metrics.http_req_duration.values['p(99)'],
      p999Ms: metrics.http_req_duration.values['p(99.9)'],
      deliveredFraction: metrics.http_reqs.values.count / expectedCountOf(workload),
      failures: metrics.http_req_failed.values.passes + (metrics.checks?.values.fails ?? 0),
    };
  }
  return {
    name: 'k6',
    runJourney: (workload, url) => run(workload, k6ScriptOf(url), { executor: 'ramping-vus' }, workload.endpoints),
    runPaced(workload, url) {
      const ratePerS = workload.endpoints * workload.countPerS;
      const preAllocatedVUs = ratePerS * (FREEZE_MS / 1000 + 0.5);
      const source = `import http from 'k6/http'; export default () => { http.get('${url}'); };`;
      return run(workload, source, { executor: 'ramping-arrival-rate', preAllocatedVUs }, ratePerS);
    },
    measureCost: (workload, target) => measureK6(harness, workload, target, k6ScriptOf(target.url)),
  };
}
