// Benchmark `node-start`: the time from starting `quilt-swarm join` until its `hello` is in the seed's log, and the
// memory of an idle node that has joined. It measures the bundle, which child nodes run, with the sources as the
// baseline. Memory is the resident set including shared libraries (VmRSS), with the proportional set size (PSS) shown
// next to it. The result is whichever of the two came closer to its limit.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { type BenchOptions, type BenchResult, quantile } from '../../bench-helpers.ts';
import { kill, type SwarmHarness, sleep, sourceEntry, statusOf, ticketOf, until, withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about = 'time from node start until the seed sees its hello, and memory of an idle node; the bundle compared with the sources';

const START_S_GOAL = 1.5;
const MEMORY_MB_GOAL = 110;
const POLL_MS = 5;
const BYTES_PER_MB = 1e6;

interface Measurement {
  readonly startS: number;
  readonly residentMb: number;
  readonly shareMb: number;
}

/** Reads a field in kB from a /proc file, and returns megabytes. */
function megabytes(pid: number, file: string, field: string): number {
  const found = new RegExp(`^${field}:\\s+(\\d+) kB`, 'm').exec(readFileSync(`/proc/${pid}/${file}`, 'utf8'));
  return (Number(found?.[1] ?? Number.NaN) * 1024) / BYTES_PER_MB;
}

/** Starts one node, lets it join and idle for `idleMs`, and kills it. */
async function measure(
  harness: SwarmHarness,
  seedFolder: string,
  ticket: string,
  name: string,
  idleMs: number,
  entry?: string,
): Promise<Measurement> {
  const flags = ['--data', join(harness.folder, name), '--label', `name=${name}`, '--listen', '/ip4/127.0.0.1/tcp/0'];
  const node = harness.start(['join', ...flags], entry === undefined ? { ticket } : { ticket, entry });
  const isKnown = async (): Promise<true | null> =>
    (await statusOf(seedFolder))?.nodes.some((samples) => samples.name === name) ? true : null;
  await until(`the seed lists ${name}`, isKnown, [node], 20_000, POLL_MS);
  const startS = (monotonicNowMs() - node.startedAtMs) / 1000;
  await sleep(idleMs);
  const residentMb = megabytes(node.pid, 'status', 'VmRSS');
  const shareMb = megabytes(node.pid, 'smaps_rollup', 'Pss');
  kill(node.pid);
  await node.ended;
  return { startS, residentMb, shareMb };
}

const worst = (samples: readonly Measurement[], key: keyof Measurement): number => Math.max(...samples.map((sample) => sample[key]));
const median = (samples: readonly Measurement[], key: keyof Measurement): number =>
  quantile(
    samples.map((sample) => sample[key]),
    0.5,
  );

function printStats(title: string, samples: readonly Measurement[]): void {
  const start = `start median ${median(samples, 'startS').toFixed(2)} s, worst ${worst(samples, 'startS').toFixed(2)} s`;
  const memory = `resident median ${median(samples, 'residentMb').toFixed(1)} MB, worst ${worst(samples, 'residentMb').toFixed(1)} MB`;
  out(`${title.padEnd(8)} ${start}; ${memory}; PSS ${median(samples, 'shareMb').toFixed(1)} MB; ${samples.length} starts`);
}

async function measureBoth(
  harness: SwarmHarness,
  rounds: number,
  idleMs: number,
): Promise<{ bundle: Measurement[]; sources: Measurement[] }> {
  const bundle: Measurement[] = [];
  const sources: Measurement[] = [];
  for (let round = 0; round < rounds; round++) {
    // Each round needs a new seed, because a seed stops waiting for nodes after a minute.
    const seedFolder = join(harness.folder, `seed-${round}`);
    const seed = harness.start(['seed', '--expect-nodes', '50', '--data', seedFolder, '--listen', '/ip4/127.0.0.1/tcp/0', '--quiet']);
    const ticket = await ticketOf(seed);
    await until('the seed responds', () => statusOf(seedFolder), [seed]);
    bundle.push(await measure(harness, seedFolder, ticket, `bundle-${round}`, idleMs));
    sources.push(await measure(harness, seedFolder, ticket, `sources-${round}`, idleMs, sourceEntry));
    kill(seed.pid);
    await seed.ended;
  }
  return { bundle, sources };
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const { bundle, sources } = await withSwarmHarness((harness) => measureBoth(harness, quick ? 2 : 5, quick ? 3_000 : 10_000));
  printStats('bundle', bundle);
  printStats('sources', sources);
  const start = worst(bundle, 'startS');
  const memory = worst(bundle, 'residentMb');
  if (start / START_S_GOAL > memory / MEMORY_MB_GOAL) {
    return { figure: start, unit: 's', baseline: worst(sources, 'startS'), reach: START_S_GOAL, better: 'lower' };
  }
  return { figure: memory, unit: 'MB', baseline: worst(sources, 'residentMb'), reach: MEMORY_MB_GOAL, better: 'lower' };
}
