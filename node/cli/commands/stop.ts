// `quilt-swarm stop`: stops a run, which then exits with 105. By default it drains: endpoints leave gracefully, the
// last windows arrive, and the summary is written. --now does not wait for the endpoints.

import { Command } from 'commander';
import { err } from '../../adapters/terminal.ts';
import { keyOption, runIdOf, sendOperatorCommandTo, silenceText } from '../../app/control/send-command.ts';
import { finishWithProblems, runCommand } from '../../app/finish.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { ok } from '../../base/errors.ts';

interface Flags {
  readonly now?: boolean;
  readonly key?: string;
  readonly reason: string;
}

async function stop(where: string | undefined, flags: Flags): Promise<void> {
  const mode = flags.now ? 'now' : 'drain';
  const given = await sendOperatorCommandTo(where, flags.key, (status) => {
    const runId = runIdOf(status);
    return runId.ok ? ok({ order: 'stop', runId: runId.value, mode, reason: flags.reason }) : runId;
  });
  if (!given.ok) return finishWithProblems(given.problems);
  const { runId, silentMs } = given.value;
  err(`run ${runId}: requested to ${mode === 'now' ? 'stop now' : 'drain and stop'}`);
  if (silentMs !== undefined) err(`${silenceText(silentMs)}: the other nodes stop when the command reaches them`);
}

export function command(): Command {
  return new Command('stop')
    .description('stop a run gracefully')
    .addArgument(new PathArgument('[where]', 'run folder, data folder or ticket (default: the latest run)'))
    .option('--now', 'stop immediately, without waiting for virtual users to finish')
    .option('--reason <text>', 'reason to record in the run log', 'stopped by the operator')
    .addOption(keyOption())
    .action(stop);
}

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(), argv);
