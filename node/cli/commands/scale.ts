// `quilt-swarm scale GROUP AMOUNT`: changes the number of endpoints during a run. AMOUNT is a multiplier of the planned
// load (2, 0.5) or a change to the current load (+10%, -10%). It takes effect a few seconds later, at the same swarm
// time on every node, so that the total stays exact.

import { Command, InvalidArgumentError } from 'commander';
import { err } from '../../adapters/terminal.ts';
import { keyOption, noCoordinatorProblem, runIdOf, sendOperatorCommandTo, unknownGroupProblem } from '../../app/control/send-command.ts';
import { finishWithProblems, runCommand } from '../../app/finish.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { fail, ok } from '../../base/errors.ts';
import type { StatusView } from '../../runtime/control-handler.ts';

type Amount = { readonly factor: number } | { readonly percent: number };

interface Flags {
  readonly key?: string;
  readonly in: number;
}

const FACTOR_MAX = 100;
/** Every node must have received the command by then. The log replicates in well under a second. */
const DELAY_S_DEFAULT = 3;

function amountArgument(text: string): Amount {
  const percent = /^([+-]\d+(?:\.\d+)?)%$/.exec(text.trim());
  if (percent !== null) return { percent: Number(percent[1]) };
  const factor = Number(text);
  if (text === '' || !(factor >= 0 && factor <= FACTOR_MAX))
    throw new InvalidArgumentError(`Expected a multiplier from 0 to ${FACTOR_MAX}, or a change such as +20% or -20%.`);
  return { factor };
}

function secondsArgument(text: string): number {
  const seconds = Number(text);
  if (!(seconds >= 1 && seconds <= 3600)) throw new InvalidArgumentError('Expected a number of seconds from 1 to 3600.');
  return seconds;
}

/** Returns the group's current factor, from the last command for it or for all groups. */
function currentFactorOf(status: StatusView, group: string): number {
  const last = status.scales.filter((scale) => scale.group === group || scale.group === '*' || group === '*').at(-1);
  return last?.factor ?? 1;
}

const factorOf = (amount: Amount, currentFactor: number): number =>
  Math.min(FACTOR_MAX, Math.max(0, 'factor' in amount ? amount.factor : currentFactor * (1 + amount.percent / 100)));

async function scale(group: string, amount: Amount, targetArgument: string | undefined, flags: Flags): Promise<void> {
  let factor = 1;
  const sent = await sendOperatorCommandTo(targetArgument, flags.key, (status) => {
    const runId = runIdOf(status);
    if (!runId.ok) return runId;
    const groupProblem = unknownGroupProblem(status, group);
    if (groupProblem !== null) return fail(groupProblem);
    const fixed = status.groups?.find(({ name, type }) => type === 'k6' && (group === name || group === '*'));
    if (fixed !== undefined)
      return fail({
        code: 'QUILT_SCALE',
        message: `the k6 script of group ${fixed.name} sets its load`,
        hint: 'scale other groups by name',
      });
    if (status.phase !== 'running' || status.sinceT0Ms === null) {
      return fail({
        code: 'QUILT_NOT_RUNNING',
        message: `the run is ${status.phase}`,
        hint: 'load can be scaled only while the run is running',
      });
    }
    if (status.silentMs !== undefined) return fail(noCoordinatorProblem(status.silentMs));
    factor = factorOf(amount, currentFactorOf(status, group));
    const atMs = Math.max(0, status.sinceT0Ms) + flags.in * 1000;
    return ok({ order: 'scale', runId: runId.value, scale: { group, factor, atMs } });
  });
  if (!sent.ok) return finishWithProblems(sent.problems);
  err(`run ${sent.value.runId}: ${group === '*' ? 'all groups' : group} at ${Math.round(factor * 100)} % of the plan in ${flags.in} s`);
}

export function command(): Command {
  return new Command('scale')
    .description('change the number of virtual users during a run')
    .argument('<group>', "name of a scenario group, or '*' for all groups")
    .argument('<amount>', 'multiplier of the planned load (1.5), or a change to the current load (+20%, -20%)', amountArgument)
    .addArgument(new PathArgument('[where]', 'run folder, data folder or ticket (default: the latest run)'))
    .option('--in <seconds>', 'delay before the change takes effect', secondsArgument, DELAY_S_DEFAULT)
    .addOption(keyOption())
    .action(scale);
}

/** Commander would parse `-20%` as a flag. */
const escapeNegativePercent = (argument: string): string => (/^-\d+(?:\.\d+)?%$/.test(argument) ? ` ${argument}` : argument);

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(), argv.map(escapeNegativePercent));
