// `quilt-swarm stop`: stops a run, which then exits with 105. By default it drains: endpoints leave gracefully, the
// last windows arrive, and the summary is written. --now does not wait for the endpoints.

import { Command } from 'commander';
import { err } from '../../adapters/terminal.ts';
import { type ControlTarget, findTarget } from '../../app/control/control-client.ts';
import { FolderTarget } from '../../app/control/folder-target.ts';
import { readSwarmSummary, reportLocationLines } from '../../app/control/report-location.ts';
import { keyOption, noCoordinatorText, runIdOf, sendOperatorCommand } from '../../app/control/send-command.ts';
import { finishWithProblems } from '../../app/finish.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { ok, type Result } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import type { OperatorCommand } from '../../core/messages.ts';
import type { StatusView } from '../../runtime/control-handler.ts';

interface Flags {
  readonly now?: boolean;
  readonly key?: string;
  readonly reason: string;
}

/** The nodes exit within seconds, so without a seed in the folder, a later `report` would find none to fetch from. */
async function fetchReport(target: FolderTarget): Promise<void> {
  if (!(await target.startFollowing())) return;
  const { folder } = target;
  err('waiting for the report; the run also stops if you press Ctrl-C');
  await target.followed();
  if (readSwarmSummary(folder) !== null) err(`report: ${shellJoin('quilt-swarm', 'report', folder)}`);
  for (const line of reportLocationLines(folder)) err(line);
}

async function stopRun(target: ControlTarget, flags: Flags): Promise<void> {
  const mode = flags.now ? 'now' : 'drain';
  const buildCommand = (status: StatusView): Result<OperatorCommand> => {
    const runId = runIdOf(status);
    return runId.ok ? ok({ order: 'stop', runId: runId.value, mode, reason: flags.reason }) : runId;
  };
  const sent = await sendOperatorCommand(target, flags.key, buildCommand, { isUrgent: true });
  if (!sent.ok) return finishWithProblems(sent.problems);
  const { runId, silentMs } = sent.value;
  err(`run ${runId}: requested to ${mode === 'now' ? 'stop now' : 'drain and stop'}`);
  if (silentMs !== undefined) err(`${noCoordinatorText(silentMs)}: the other nodes stop when the command reaches them`);
  else if (target instanceof FolderTarget) await fetchReport(target);
}

async function stop(targetArgument: string | undefined, flags: Flags): Promise<void> {
  const target = await findTarget(targetArgument);
  if (!target.ok) return finishWithProblems(target.problems);
  await stopRun(target.value, flags).finally(() => target.value.close());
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
