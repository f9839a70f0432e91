// Benchmark `session-growth`: whether the memory of a swarm depends on the number of sessions that it has run. One worker
// starts HTTP, WebSocket, SIP and WebRTC sessions of one second at a constant rate, and 2 % of the requests and calls fail.
// Its node and two seeds are voters. `--minutes` sets the time in which 200,000 sessions start. The heaps need a
// few minutes to reach their size, so a shorter run counts some of that warm-up as growth.
//
// Each value is the median resident set of a process over 10,000 sessions, centered on session 20,000 or 200,000. The
// result is the larger growth of the load node and its worker.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { sum } from '../../../node/stats/numbers.ts';
import { amount, type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import { type HarnessProcess, type SwarmHarness, sleep, statusOf, ticketOf, until, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { addressesOf, describeOutcome } from './conference/conference-run.ts';

export const about = 'memory of a node, its worker and its seed after 20,000 and after 200,000 short sessions';
export const minutesMax = 200;

const SESSIONS = { full: 200_000, quick: 2000 } as const;
/** The two readings are centered on these fractions of the sessions, and extend by `READING_RADIUS` to either side. */
const READINGS = { early: 0.1, late: 1 } as const;
const READING_RADIUS = 0.025;
const SAMPLES = 400;
const SAMPLES_PER_LINE = 40;
const ERROR_RATE = 0.02;
/** Sessions that fail or never start leave less behind, so a run with more of them would prove nothing. */
const UNFINISHED_FRACTION_MAX = 0.05;
const GROWTH_PERCENT_MAX = 10;

interface MemorySample {
  /** The fraction of the sessions that were due. */
  readonly progress: number;
  readonly residentBytes: number;
  /** The part that no file backs, and that the kernel therefore cannot drop. */
  readonly anonymousBytes: number;
}

interface ObservedProcess {
  readonly name: string;
  readonly pid: number;
  readonly samples: MemorySample[];
}

function scenarioOf({ api, sip }: Record<string, string>, sessionsPerS: number, durationS: number): string {
  const group = (type: string, fraction: number, behavior: object) => ({
    type,
    load: { rate: Number((fraction * sessionsPerS).toFixed(2)), shape: [{ step: '100%', for: `${durationS}s` }] },
    stay: '1s',
    behavior,
  });
  const echo = { send: { rate: 1, json: { id: `\${message.id}` } }, roundTrip: { when: { json: '$.id' }, id: '$.id' } };
  const groups = {
    pages: group('http', 0.7, { think: '2s', requests: [{ url: `http://${api}/api/products` }] }),
    sockets: group('websocket', 0.247, { url: `ws://${api}/`, ...echo }),
    calls: group('sip', 0.05, { server: `sip:${sip}`, call: `sip:echo@${sip}` }),
    viewers: group('webrtc', 0.003, { whep: { url: `http://${api}/whep/stage` }, pictures: false }),
  };
  return JSON.stringify({ name: 'session-growth', targets: { api: `http://${api}`, sip: `sip:${sip}` }, groups });
}

function sampleOf(pid: number, progress: number): MemorySample {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const bytesOf = (field: string): number => Number(new RegExp(`^${field}:\\s+(\\d+) kB`, 'm').exec(status)?.[1]) * 1024;
  return { progress, residentBytes: bytesOf('VmRSS'), anonymousBytes: bytesOf('RssAnon') };
}

const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(0);

/** Prints both readings of a process, and returns the growth of its resident set in percent. */
function growthOf({ name, samples }: ObservedProcess): number {
  const readingsOf = (key: 'residentBytes' | 'anonymousBytes'): number[] =>
    [READINGS.early, READINGS.late].map((center) => {
      const nearby = samples.filter(({ progress }) => Math.abs(progress - center) <= READING_RADIUS);
      return quantile(
        nearby.map((sample) => sample[key]),
        0.5,
      );
    });
  const [early = Number.NaN, late = Number.NaN] = readingsOf('residentBytes');
  const percent = 100 * (late / early - 1);
  const anonymous = readingsOf('anonymousBytes').map(megabytes).join(' to ');
  publish(`Memory of the ${name}`, `${megabytes(early)} to ${megabytes(late)} MB, ${percent.toFixed(1)} % (anonymous: ${anonymous} MB)`);
  return percent;
}

/** Resolves once the load has begun. */
async function startSwarm(harness: SwarmHarness, scenario: string) {
  const start = (name: string, args: readonly string[]): HarnessProcess =>
    harness.start([...args, '--listen', '/ip4/127.0.0.1/tcp/0', '--data', join(harness.folder, name)]);
  // A stall on a shared machine does not affect memory, so it must not end the run.
  const swarmFlags = ['--expect-nodes', '1', '--seeds', '2', '--coordinator-timeout', '60s'];
  const seed = start('seed', ['seed', ...swarmFlags, '--scenario', harness.writeScenario(scenario)]);
  const ticket = await ticketOf(seed);
  const node = start('node', ['join', ticket, '--workers', '1']);
  const members = [seed, node, start('second-seed', ['join', ticket, '--as-seed'])];
  const readStart = async () => {
    const status = await statusOf(join(harness.folder, 'node'));
    return status?.sinceT0Ms == null ? null : { t0Ms: monotonicNowMs() - status.sinceT0Ms, workerPid: status.workerPids[0] ?? -1 };
  };
  return { seed, node, ...(await until('the load begins', readStart, members, 180_000, 500)) };
}

export const bench = ({ quick, minutes = quick ? 0.2 : 30 }: BenchOptions): Promise<BenchResult> =>
  withSwarmHarness(async (harness) => {
    const sessions = quick ? SESSIONS.quick : SESSIONS.full;
    const spanMs = minutes * 60_000;
    const sessionsPerS = (1000 * sessions) / spanMs;
    const progressMax = READINGS.late + READING_RADIUS;
    const failures = ['--error-rate', String(ERROR_RATE), '--sip-reject-rate', String(ERROR_RATE)];
    const target = harness.start(['target', '--port', '0', '--sip-port', '0', '--h323-port', '0', ...failures]);
    // The load outlasts the sampling, so that no sample sees the end of the run.
    const durationS = Math.ceil((progressMax * spanMs) / 1000) + 2;
    const { seed, node, t0Ms, workerPid } = await startSwarm(harness, scenarioOf(await addressesOf(target), sessionsPerS, durationS));
    const observed = Object.entries({ 'load node': node.pid, worker: workerPid, seed: seed.pid }).map(
      ([name, pid]): ObservedProcess => ({ name, pid, samples: [] }),
    );
    for (let index = 1; index <= SAMPLES * progressMax; index++) {
      await sleep(Math.max(0, t0Ms + (index * spanMs) / SAMPLES - monotonicNowMs()));
      if (!seed.isRunning() || !node.isRunning()) throw new Error(`the run ended early:\n${seed.text().slice(-4000)}`);
      const progress = (monotonicNowMs() - t0Ms) / spanMs;
      // This throws if the worker was replaced.
      for (const { pid, samples } of observed) samples.push(sampleOf(pid, progress));
      if (index % SAMPLES_PER_LINE !== 0) continue;
      const sizes = observed.map(({ name, samples }) => `${name} ${megabytes(samples.at(-1)?.residentBytes ?? 0)} MB`);
      out(`${amount((index * sessions) / SAMPLES, 'sessions')}: ${sizes.join('; ')}`);
    }
    await seed.ended;
    const summary = JSON.parse(readFileSync(join(harness.folder, 'seed/report/summary.json'), 'utf8')) as Summary;
    out(describeOutcome(summary));
    const finished = sum(summary.load.groups.map((group) => group.finished));
    const planned = sessionsPerS * durationS;
    if (finished < (1 - UNFINISHED_FRACTION_MAX) * planned) throw new Error(`only ${finished} of ${amount(planned, 'sessions')} finished`);
    publish('Sessions that finished', `${amount(finished)} in ${durationS} s`);
    const [nodeGrowth = Number.NaN, workerGrowth = Number.NaN] = observed.map(growthOf);
    return { figure: Math.max(nodeGrowth, workerGrowth), unit: '%', baseline: null, reach: GROWTH_PERCENT_MAX, better: 'lower' };
  });
