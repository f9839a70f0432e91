// busy-machine: measures whether a local run survives on a machine that is overloaded tenfold, by ten busy-looping
// processes per core. It counts the runs that end with lost quorum (exit 112); being marked as overloaded is correct.
// The baseline is the same swarm started as a seed and joining nodes, which vote, as they must on separate machines.

import { type ChildProcess, spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { type HarnessProcess, type SwarmHarness, ticketOf, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { startRecordingTarget } from '../shared/recording-target.ts';

export const minutesMax = 90;
export const about = 'local runs that lose quorum on a tenfold overloaded machine, compared with nodes that vote';

const RUNS = 20;
/** Number of concurrent swarms. On such a busy machine, a single run takes minutes. */
const CONCURRENCY = 5;
const NODES = 2;
const BUSY_PER_CORE = 10;
const QUORUM_LOST = 112;
const LISTEN = ['--listen', '/ip4/127.0.0.1/tcp/0'];

const scenario = (url: string): string => `name: busy-machine
targets: { api: ${url} }
groups:
  callers:
    type: http
    load: { endpoints: 10, shape: [{ step: 100%, for: 15s }] }
    behavior: { baseUrl: '${url}', think: 500ms, requests: [{ name: list, url: /api/meetings }] }
`;

/** A busy loop that exits with the benchmark, however that ends. */
const BUSY = `while (process.ppid === ${process.pid});`;

const startBusy = (): ChildProcess[] =>
  Array.from({ length: availableParallelism() * BUSY_PER_CORE }, () => spawn(process.execPath, ['-e', BUSY], { stdio: 'ignore' }));

const startRun = (harness: SwarmHarness, path: string, name: string): Promise<HarnessProcess> =>
  Promise.resolve(
    harness.start(['run', path, '--nodes', String(NODES), '--workers', '1', '--run-folder', join(harness.folder, name), '--quiet']),
  );

async function startJoined(harness: SwarmHarness, path: string, name: string): Promise<HarnessProcess> {
  const folder = join(harness.folder, name);
  const seed = harness.start([
    'seed',
    '--expect-nodes',
    String(NODES),
    '--data',
    join(folder, 'seed'),
    '--scenario',
    path,
    ...LISTEN,
    '--quiet',
  ]);
  const ticket = await ticketOf(seed);
  for (let index = 1; index <= NODES; index++)
    harness.start(['join', '--data', join(folder, `node-${index}`), '--workers', '1', '--cores', '0.5', ...LISTEN], { ticket });
  return seed;
}

/** Returns the exit code that the summary shows. */
async function exitCodeOf(started: HarnessProcess): Promise<number> {
  await started.ended;
  const exit = /exit (\d+)/.exec(started.text())?.[1];
  if (exit === undefined) throw new Error(`a run ended without a summary:\n${started.text().slice(-2000)}`);
  return Number(exit);
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const target = await startRecordingTarget();
  const lost = { run: 0, joined: 0 };
  try {
    await withSwarmHarness(async (harness) => {
      const path = harness.writeScenario(scenario(target.url));
      const busy = startBusy();
      try {
        const countLostRuns = async (title: string, start: typeof startRun): Promise<number> => {
          let lostRuns = 0;
          for (let first = 0; first < RUNS; first += CONCURRENCY) {
            const names = Array.from({ length: CONCURRENCY }, (_, index) => `${title}-${first + index}`);
            const exitCodes = await Promise.all(names.map(async (name) => exitCodeOf(await start(harness, path, name))));
            out(`  ${title}, ${first + 1} to ${first + CONCURRENCY}: exit codes ${exitCodes.join(', ')}`);
            lostRuns += exitCodes.filter((end) => end === QUORUM_LOST).length;
          }
          return lostRuns;
        };
        if (quick) {
          lost.run = (await exitCodeOf(await startRun(harness, path, 'run'))) === QUORUM_LOST ? 1 : 0;
          return;
        }
        lost.run = await countLostRuns('run', startRun);
        lost.joined = await countLostRuns('joined', startJoined);
      } finally {
        for (const child of busy) child.kill('SIGKILL');
      }
    });
  } finally {
    await target.stop();
  }
  return { figure: lost.run, unit: 'runs lost', baseline: quick ? null : lost.joined, reach: 0, better: 'lower' };
}
