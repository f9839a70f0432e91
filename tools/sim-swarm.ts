// `npm run sim:swarm`: simulates one large swarm with the cost model (sim/swarm-run.ts) and prints the results. The
// defaults match the benchmark swarm-1000. Exit code 0 means that no invariant was violated.

import { parseArgs } from 'node:util';
import { EXIT } from '../node/base/errors.ts';
import { describeSwarm, runSwarm, SWARM_1000, SWARM_FAULTS, type SwarmCase } from './sim/swarm-run.ts';

const USAGE = `usage: npm run sim:swarm -- [--nodes N] [--voters N] [--seed S] [--policy reelect|terminate] [--history-s N]
  [--faults none|${SWARM_FAULTS.join(',')}] [--pause-ms N] [--sync-ms N] [--trace]`;

const stringOption = (value: string | number) => ({ type: 'string', default: String(value) }) as const;
const OPTIONS = {
  nodes: stringOption(SWARM_1000.loadNodes),
  voters: stringOption(SWARM_1000.dedicatedVoters),
  seed: stringOption(SWARM_1000.seed),
  policy: stringOption(SWARM_1000.onCoordinatorLoss),
  'history-s': stringOption(SWARM_1000.historyS),
  faults: stringOption(SWARM_1000.faults.join(',')),
  'pause-ms': stringOption(SWARM_1000.pauseMs),
  'sync-ms': stringOption(SWARM_1000.syncMs),
  trace: { type: 'boolean', default: false },
} as const;

const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

function oneOf<T extends string>(flag: string, value: string, choices: readonly T[]): T {
  const choice = choices.find((candidate) => candidate === value);
  if (choice === undefined) throw new Error(`--${flag} needs one of ${choices.join(', ')}, not '${value}'`);
  return choice;
}

/** Returns the case that the arguments describe, or an error message. */
function readArguments(args: string[]): SwarmCase | string {
  try {
    const { values } = parseArgs({ args, options: OPTIONS });
    const integerOption = (flag: Exclude<keyof typeof OPTIONS, 'trace'>, min = 0): number => {
      if (/^\d+$/.test(values[flag]) && Number(values[flag]) >= min) return Number(values[flag]);
      throw new Error(`--${flag} needs a whole number of at least ${min}, not '${values[flag]}'`);
    };
    return {
      seed: integerOption('seed'),
      loadNodes: integerOption('nodes', 2),
      dedicatedVoters: integerOption('voters'),
      onCoordinatorLoss: oneOf('policy', values.policy, ['reelect', 'terminate']),
      historyS: integerOption('history-s'),
      faults: values.faults === 'none' ? [] : values.faults.split(',').map((fault) => oneOf('faults', fault, SWARM_FAULTS)),
      pauseMs: integerOption('pause-ms'),
      syncMs: integerOption('sync-ms'),
      log: print,
      ...(values.trace ? { write: print } : {}),
    };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

const swarm = readArguments(process.argv.slice(2));
if (typeof swarm === 'string') {
  process.stderr.write(`${swarm}\n${USAGE}\n`);
  process.exitCode = EXIT.badConfiguration;
} else {
  const result = runSwarm(swarm);
  print(describeSwarm(result));
  process.exitCode = result.alarm === null ? 0 : 1;
}
