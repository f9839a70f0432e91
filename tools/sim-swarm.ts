// `npm run sim:swarm`: simulates one large swarm with the cost model (sim/swarm-run.ts) and prints the results. The
// defaults match the benchmark swarm-1000. Exit code 0 means that no invariant was violated.

import { parseArgs } from 'node:util';
import { EXIT } from '../node/base/errors.ts';
import { describeSwarm, runSwarm, SWARM_1000, SWARM_FAULTS, type SwarmCase } from './sim/swarm-run.ts';

const USAGE = `usage: npm run sim:swarm -- [--nodes N] [--voters N] [--seed S] [--policy reelect|terminate] [--history-s N]
  [--faults none|${SWARM_FAULTS.join(',')}] [--pause-ms N] [--sync-ms N] [--trace]`;

const text = (value: string | number) => ({ type: 'string', default: String(value) }) as const;
const OPTIONS = {
  nodes: text(SWARM_1000.loadNodes),
  voters: text(SWARM_1000.dedicatedVoters),
  seed: text(SWARM_1000.seed),
  policy: text(SWARM_1000.onCoordinatorLoss),
  'history-s': text(SWARM_1000.historyS),
  faults: text(SWARM_1000.faults.join(',')),
  'pause-ms': text(SWARM_1000.pauseMs),
  'sync-ms': text(SWARM_1000.syncMs),
  trace: { type: 'boolean', default: false },
} as const;

const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

function oneOf<T extends string>(flag: string, value: string, choices: readonly T[]): T {
  const choice = choices.find((one) => one === value);
  if (choice === undefined) throw new Error(`--${flag} needs one of ${choices.join(', ')}, not '${value}'`);
  return choice;
}

/** Returns the case that the arguments describe, or an error message. */
function readArguments(args: string[]): SwarmCase | string {
  try {
    const { values } = parseArgs({ args, options: OPTIONS });
    const whole = (flag: Exclude<keyof typeof OPTIONS, 'trace'>, min = 0): number => {
      if (/^\d+$/.test(values[flag]) && Number(values[flag]) >= min) return Number(values[flag]);
      throw new Error(`--${flag} needs a whole number of at least ${min}, not '${values[flag]}'`);
    };
    return {
      seed: whole('seed'),
      loadNodes: whole('nodes', 2),
      dedicatedVoters: whole('voters'),
      onCoordinatorLoss: oneOf('policy', values.policy, ['reelect', 'terminate']),
      historyS: whole('history-s'),
      faults: values.faults === 'none' ? [] : values.faults.split(',').map((fault) => oneOf('faults', fault, SWARM_FAULTS)),
      pauseMs: whole('pause-ms'),
      syncMs: whole('sync-ms'),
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
