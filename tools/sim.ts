// `npm run sim`: runs the deterministic whole-cluster simulator (tools/sim). `--seeds N [--from S]` runs N seeds
// starting at S, on `--jobs` threads, for at most `--seconds`; `--seed S` runs one, with its full transcript if
// `--trace` is given. A failure prints the seed, the violated guarantee and the end of the transcript, and the same
// seed always fails in the same way. Exit code 0 means that all seeds passed.

import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { EXIT } from '../node/base/errors.ts';
import { drawSpec } from './sim/generate/draw-spec.ts';
import { runSeed } from './sim/run-seed.ts';
import { runSeeds } from './sim/run-seeds.ts';
import { describeFailure, describeSummary } from './sim/summary.ts';

const USAGE = 'usage: npm run sim -- [--seeds N] [--from S] [--seconds N] [--jobs N] [--failures N] | --seed S [--trace]';

const OPTIONS = {
  seeds: { type: 'string', default: '200' },
  from: { type: 'string', default: '1' },
  seconds: { type: 'string', default: '3600' },
  jobs: { type: 'string', default: String(availableParallelism()) },
  /** Number of failures after which a thread stops. */
  failures: { type: 'string', default: '5' },
  seed: { type: 'string' },
  trace: { type: 'boolean', default: false },
} as const;

interface SimOptions {
  readonly seeds: number;
  readonly from: number;
  readonly seconds: number;
  readonly jobs: number;
  readonly failures: number;
  readonly seed: number | null;
  readonly trace: boolean;
}

const print = (text: string): void => {
  process.stdout.write(`${text}\n`);
};

/** Returns the parsed options, or an error message. */
function readArguments(args: readonly string[]): SimOptions | string {
  try {
    const { values } = parseArgs({ args: [...args], options: OPTIONS });
    const integerOption = (name: 'seeds' | 'from' | 'seconds' | 'jobs' | 'failures' | 'seed'): number => {
      const text = values[name] ?? '';
      if (!/^\d+$/.test(text)) throw new Error(`--${name} needs a whole number, not '${text}'`);
      return Number(text);
    };
    const numbers = {
      seeds: integerOption('seeds'),
      from: integerOption('from'),
      seconds: integerOption('seconds'),
      jobs: integerOption('jobs'),
      failures: integerOption('failures'),
    };
    return { ...numbers, seed: values.seed === undefined ? null : integerOption('seed'), trace: values.trace };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

function runOne(seed: number, trace: boolean): number {
  const { manifest, nodes, plan, faults, healMs, isFaultFree } = drawSpec(seed);
  const faultsText = isFaultFree ? 'no faults' : faults.map((fault) => `${fault.kind}@${fault.atMs / 1000}`).join(' ');
  print(
    `seed ${seed}: ${nodes.length} nodes, ${plan.shards.length} shards over ${plan.durationMs / 1000} s, onNodeLoss ${manifest.onNodeLoss.kind}, ` +
      `onCoordinatorLoss ${manifest.onCoordinatorLoss}, ${faultsText}, heal at ${healMs / 1000} s`,
  );
  const outcome = runSeed(seed, trace ? { write: print } : {});
  print(outcome.failure === null ? `clean, trace hash ${outcome.traceHash.toString(16)}` : describeFailure(outcome.failure, !trace));
  return outcome.failure === null ? 0 : 1;
}

async function runMany(options: SimOptions): Promise<number> {
  const { from, seeds, seconds, jobs, failures } = options;
  const onFailure = (failure: Parameters<typeof describeFailure>[0]): void => print(describeFailure(failure, true));
  const result = await runSeeds({ from, count: seeds, secondsMax: seconds, jobs, failuresMax: failures, onFailure });
  print(describeSummary(result));
  return result.failures.length === 0 ? 0 : 1;
}

const options = readArguments(process.argv.slice(2));
if (typeof options === 'string') {
  process.stderr.write(`${options}\n${USAGE}\n`);
  process.exitCode = EXIT.badConfiguration;
} else {
  process.exitCode = options.seed === null ? await runMany(options) : runOne(options.seed, options.trace);
}
