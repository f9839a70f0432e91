// example-cost: measures what examples cost with default settings, against `examples: false`. Both variants run at the same
// time on one core, so that noise affects them alike, and each round has new workers, because V8 never compiles twice in
// the same way. HTTP goes to nginx with request IDs, and SIP calls of 2 s to SIPp. No journey has think times,
// so the first three are tight loops, in which most requests are not remembered. The warm-up, in which a worker
// builds its first examples, is not counted. Memory is measured as in `ws-memory`.

import { globSync, readFileSync } from 'node:fs';
import { out } from '../../../node/adapters/terminal.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { freePort } from '../../lab/ports.ts';
import { type DeltaTotals, measureDeltas } from '../media/harness/deltas.ts';
import { type BenchHarness, describeCores, HOST, pinProcess, sleep, withBenchHarness } from '../media/harness/harness.ts';
import { startLoadedWorker } from '../media/harness/loaded-worker.ts';
import { requireSipp, startUas } from '../media/harness/sipp.ts';
import { startRequestIdServer } from '../shared/request-id-nginx.ts';
import { growthKb, holdByWorker } from '../web/websocket/audience.ts';

export const about = 'CPU time for HTTP and SIP, and memory per listener, with examples and without them';
export const minutesMax = 40;

const CPU_PERCENT_MAX = 3;
const MEMORY_PERCENT_MAX = 10;
const SHAPE = [{ step: '100%', for: '5m' }];
const VARIANTS = [{}, { examples: false }] as const;

interface Workload {
  readonly name: string;
  readonly group: object;
  readonly rounds: number;
  readonly warmUpS: number;
  readonly measuredS: number;
  readonly countOf: (totals: DeltaTotals) => number;
  readonly expectedCause?: string;
}

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
const mean = (values: readonly number[]): number => sum(values) / values.length;
const signed = (percent: number): string => `${percent < 0 ? '' : '+'}${percent.toFixed(1)} %`;

/** The scheduler counts nanoseconds, whereas /proc/PID/stat has steps of 10 ms. */
const exactCpuSecondsOf = (pid: number): number =>
  sum(globSync(`/proc/${pid}/task/*/schedstat`).map((path) => Number.parseInt(readFileSync(path, 'utf8'), 10))) / 1e9;

/** Returns the microseconds of CPU time per request or call, for each variant. */
async function runRound(harness: BenchHarness, workload: Workload, variants: readonly object[]): Promise<number[]> {
  const { name, group, warmUpS, measuredS, countOf, expectedCause } = workload;
  const scenarioTexts = variants.map((variant) => JSON.stringify({ name: 'example-cost', ...variant, groups: { users: group } }));
  const workers = await Promise.all(
    scenarioTexts.map((scenarioText) => startLoadedWorker(harness, { scenarioText, targets: [`${HOST}:*`] })),
  );
  await sleep(warmUpS * 1000);
  const spans = await Promise.all(
    workers.map((worker) => measureDeltas({ ...worker, cpuSeconds: () => exactCpuSecondsOf(worker.pid) }, measuredS)),
  );
  await Promise.all(workers.map((worker) => worker.stop('SIGKILL')));
  return spans.map(({ cpuSeconds, tally }) => {
    const unexpected = tally.errors.find(({ cause }) => cause !== expectedCause);
    if (unexpected !== undefined || countOf(tally) === 0) throw new Error(`${name}: ${unexpected?.example ?? 'there was no load'}`);
    return (cpuSeconds * 1e6) / countOf(tally);
  });
}

interface Comparison {
  readonly title: string;
  readonly unit: string;
  readonly rounds: number;
  readonly percentMax: number;
  /** Returns the cost of each variant. */
  readonly measure: (variants: readonly object[]) => Promise<number[]>;
}

/** Returns whether the mean of all rounds missed the goal. */
async function compare({ title, unit, rounds, percentMax, measure }: Comparison): Promise<boolean> {
  const percents: number[] = [];
  const baselines: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const ordered = <T>(pair: readonly T[]): readonly T[] => (round % 2 === 0 ? pair : pair.toReversed());
    const [cost, baseline] = ordered(await measure(ordered(VARIANTS))) as [number, number];
    out(`  ${cost.toFixed(2)} ${unit} with examples, ${baseline.toFixed(2)} ${unit} without`);
    percents.push(100 * (cost / baseline - 1));
    baselines.push(baseline);
  }
  const percent = mean(percents);
  const standardError = Math.sqrt(mean(percents.map((each) => (each - percent) ** 2)) / (rounds - 1));
  const precision = rounds > 1 ? ` (standard error ${standardError.toFixed(1)} %, ${rounds} rounds)` : '';
  publish(title, `${signed(percent)} of ${mean(baselines).toFixed(1)} ${unit}${precision}`);
  return percent > percentMax;
}

function compareCpu(harness: BenchHarness, workload: Workload): Promise<boolean> {
  const measure = (variants: readonly object[]): Promise<number[]> => runRound(harness, workload, variants);
  return compare({ title: `CPU per ${workload.name}`, unit: 'µs', rounds: workload.rounds, percentMax: CPU_PERCENT_MAX, measure });
}

function compareMemory(harness: BenchHarness, rounds: number, few: number, many: number): Promise<boolean> {
  const measure = async (variants: readonly object[]): Promise<number[]> => {
    const sizesKb: number[] = [];
    for (const scenario of variants) {
      const hold = (viewers: number) => holdByWorker(harness, { viewers, scenario, everyMs: 2_000, joinPerS: 3_000 }, 1);
      sizesKb.push(growthKb(await hold(few), await hold(many), many - few));
    }
    return sizesKb;
  };
  return compare({ title: 'Memory per WebSocket listener', unit: 'kB', rounds, percentMax: MEMORY_PERCENT_MAX, measure });
}

const httpWorkload = (behavior: object, rounds: number): Omit<Workload, 'name'> => ({
  group: { type: 'http', load: { endpoints: 100, shape: SHAPE }, behavior },
  rounds,
  warmUpS: 10.5,
  measuredS: 3,
  countOf: (totals) => totals.sum('http_reqs'),
});

/** Unlike a tight loop of independent requests, this journey has each of its requests remembered. */
const statefulJourney = (baseUrl: string): object => ({
  baseUrl,
  cookies: true,
  requests: [
    { url: '/a' },
    { url: '/b', method: 'POST', json: { item: 1 }, captures: { id: { header: 'x-request-id' } } },
    { url: '/c/${captured.id}', name: 'c' },
    { url: '/d' },
  ],
});

const callsTo = (address: string, rounds: number): Workload => ({
  name: 'SIP call',
  group: {
    type: 'sip',
    load: { rate: 400, shape: SHAPE },
    stay: '2s',
    behavior: { server: `sip:${address}`, call: `sip:service@${address}`, do: [{ talk: '100ms' }] },
  },
  rounds,
  warmUpS: 11.5,
  // Major garbage collections are expensive and about 30 s apart, so the span must contain several.
  measuredS: 90,
  countOf: (totals) => totals.count('ep_join_duration'),
});

export function bench({ quick }: BenchOptions): Promise<BenchResult> {
  requireSipp();
  out(describeCores());
  // Single rounds differ by as much as the goals allow. These take half an hour.
  const [httpRounds, sipRounds, memoryRounds] = quick ? [1, 1, 1] : [12, 8, 6];
  return withBenchHarness(async (harness) => {
    const misses: boolean[] = [];
    const nginx = await startRequestIdServer(harness.folder, { isLogged: false });
    try {
      pinProcess('peer', nginx.pid);
      const baseUrl = `http://${nginx.plain}`;
      const requestsOf = (...paths: string[]) =>
        httpWorkload({ requests: paths.map((path) => ({ url: `${baseUrl}/${path}` })) }, httpRounds);
      misses.push(await compareCpu(harness, { ...requestsOf(''), name: 'HTTP request' }));
      misses.push(await compareCpu(harness, { ...requestsOf('a', 'b', 'c', 'd'), name: 'HTTP request, in a journey of four' }));
      misses.push(await compareCpu(harness, { ...requestsOf('fail'), name: 'HTTP request, if all fail', expectedCause: 'status-503' }));
      const stateful = httpWorkload(statefulJourney(baseUrl), httpRounds);
      misses.push(await compareCpu(harness, { ...stateful, name: 'HTTP request, in a journey with a POST and a capture' }));
    } finally {
      await nginx.stop();
    }
    const port = await freePort();
    const uas = await startUas(harness, port);
    misses.push(await compareCpu(harness, { ...callsTo(`${HOST}:${port}`, sipRounds), ...(quick && { warmUpS: 3, measuredS: 4 }) }));
    await uas.stop('SIGKILL');
    misses.push(await compareMemory(harness, memoryRounds, 1_000, quick ? 6_000 : 16_000));
    return { figure: misses.filter(Boolean).length, unit: 'goals missed', baseline: null, reach: 0, better: 'lower' };
  });
}
