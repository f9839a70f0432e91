// Benchmark `regression-real`: the outcome of `compare --max-worse 5%` for real runs of 20 s against a server that makes
// one of three requests slower (regression-real/shop.ts). Each pair has its own server and its own two runs, so the pairs
// are independent. A tainted run is repeated, as the gate tells its user to do, and the repetitions are reported.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { EXIT } from '../../../node/base/errors.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type SwarmHarness, sleep, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { startShop } from './regression-real/shop.ts';

export const about = 'pairs of real 20 s runs in which a build that is 10% slower does not pass a gate of 5%';
export const minutesMax = 90;

const SLOWDOWNS = [1, 1.1, 1.25] as const;
const ATTEMPTS_MAX = 4;
/** Starting a run takes far more CPU time than its load does, so concurrent runs start this far apart. */
const STAGGER_MS = 5000;
const OUTCOMES = new Map<number | null, string>([
  [EXIT.pass, 'pass'],
  [EXIT.inconclusive, 'inconclusive'],
  [EXIT.thresholdFailed, 'fail'],
  [EXIT.generatorOverloaded, 'tainted'],
]);

interface Pair {
  readonly slowdown: number;
  readonly outcome: string;
  readonly repetitions: number;
}

async function outcomeOf(harness: SwarmHarness, args: readonly string[]): Promise<{ outcome: string; text: string }> {
  const started = harness.start(args);
  await started.ended;
  const outcome = OUTCOMES.get(started.exitCode());
  if (outcome === undefined) throw new Error(`${args[0]} exited with ${started.exitCode()}:\n${started.text()}`);
  return { outcome, text: started.text() };
}

async function runPair(harness: SwarmHarness, index: number, seed: number): Promise<Pair> {
  const slowdown = SLOWDOWNS[index % SLOWDOWNS.length]!;
  const shop = await startShop(seed + index);
  const scenario = join(harness.folder, `shop-${index}.yaml`);
  writeFileSync(scenario, shop.scenario);
  let repetitions = 0;
  const measure = async (name: string): Promise<string> => {
    const runs = join(harness.folder, `${name}-${index}`);
    for (let attempt = 1; ; attempt++, repetitions++) {
      const { outcome } = await outcomeOf(harness, ['run', scenario, '--nodes', '1', '--run-folder', runs]);
      if (outcome !== 'tainted' || attempt === ATTEMPTS_MAX) return join(runs, 'latest');
    }
  };
  try {
    const first = await measure('first');
    shop.orderSlowdown = slowdown;
    const second = await measure('second');
    const { outcome, text } = await outcomeOf(harness, ['compare', first, second, '--max-worse', '5%', '--fail-inconclusive']);
    out(`pair ${index + 1}, factor ${slowdown}: ${text.trim().split('\n')[0]!.replace(/ +/g, ' ')}`);
    return { slowdown, outcome, repetitions };
  } finally {
    shop.stop();
  }
}

export async function bench({ quick, pairs: count = quick ? 1 : 20, concurrency = quick ? 3 : 1 }: BenchOptions): Promise<BenchResult> {
  const seed = Math.floor(wallNowMs() / 1000);
  const pairs: Pair[] = [];
  await withSwarmHarness(async (harness) => {
    let next = 0;
    const work = async (lane: number): Promise<void> => {
      await sleep(lane * STAGGER_MS);
      while (next < count * SLOWDOWNS.length) pairs.push(await runPair(harness, next++, seed));
    };
    await Promise.all(Array.from({ length: concurrency }, (_, lane) => work(lane)));
  });
  const countOf = (slowdown: number, outcome: string): number =>
    pairs.filter((pair) => pair.slowdown === slowdown && pair.outcome === outcome).length;
  for (const slowdown of SLOWDOWNS)
    publish(
      `A gate of 5 % on a build that takes ${slowdown} times as long`,
      [...OUTCOMES.values()].map((outcome) => `${countOf(slowdown, outcome)} ${outcome}`).join(', '),
    );
  out(`${pairs.reduce((total, { repetitions }) => total + repetitions, 0)} tainted runs were repeated`);
  if (countOf(1.25, 'fail') + countOf(1.25, 'tainted') < count) throw new Error('a build that is 25% slower did not fail');
  if (countOf(1, 'fail') > Math.ceil(count / 20)) throw new Error('more than 1 in 20 pairs of the same build failed');
  // A tainted pair does not pass either, but that is no merit of the gate.
  const figure = (100 * (countOf(1.1, 'fail') + countOf(1.1, 'inconclusive'))) / count;
  return { figure, unit: '%', baseline: null, reach: 80, better: 'higher' };
}
