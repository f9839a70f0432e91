// `quilt-swarm status`: shows the status of a running swarm, queried through any of its nodes. --watch keeps polling.
// For a finished run, it prints the stored summary.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { wallNowMs } from '../../adapters/clock.ts';
import { columns, err, isTty, out, write } from '../../adapters/terminal.ts';
import { type ControlTarget, findTarget, queryNode } from '../../app/control/control-client.ts';
import { currentTicket } from '../../app/control/current-ticket.ts';
import { readRememberedSwarm } from '../../app/control/member-file.ts';
import { readSwarmSummary, reportLocationLines, resultsFolderOf } from '../../app/control/report-location.ts';
import { keyOption, operatorKeyOf, sendOperatorCommand } from '../../app/control/send-command.ts';
import { statusNodeLines } from '../../app/control/status-nodes.ts';
import { finishWithProblems } from '../../app/finish.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { startLiveDashboard, wantsColor } from '../../app/run/live-dashboard.ts';
import { listenToRunKeys } from '../../app/run/run-keys.ts';
import { systemClock } from '../../app/system-clock.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import type { OperatorCommand } from '../../core/messages.ts';
import { renderDashboard } from '../../results/present/terminal/live/dashboard.ts';
import { createStyle, type Style } from '../../results/present/terminal/style.ts';
import type { StatusView } from '../../runtime/control-handler.ts';
import type { MemberList } from '../../runtime/members/member-directory.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { wait } from '../../runtime/runtime-clock.ts';

interface Flags {
  readonly watch?: boolean;
  readonly ticket?: boolean;
  readonly key?: string;
  readonly json?: boolean;
  readonly color: boolean;
}

const WATCH_MS = 1000;
const POLL_MS = 100;
const ROWS_MAX = 30;
const EVENTS_SHOWN = 8;

function statusLines(status: StatusView, style: Style): string[] {
  const lines = renderDashboard(status.board, { columns: columns(), rows: ROWS_MAX }, style);
  const run = status.runId === null ? '' : `run ${sanitizeLine(status.runId)}, `;
  lines.push(style.dim(` ${run}${status.shardsOwned} of ${status.shards} shards owned`));
  lines.push(...statusNodeLines(status, columns(), style));
  for (const { text, level } of status.notes.slice(-EVENTS_SHOWN)) {
    lines.push(` ${level === 'info' ? style.dim('·') : style.warn('!')} ${sanitizeLine(text)}`);
  }
  if (status.sinceT0Ms === null) lines.push(style.dim(' the load has not started'));
  return lines;
}

function show(status: StatusView, flags: Flags, style: Style): void {
  if (flags.json) out(JSON.stringify(status));
  else write(`${statusLines(status, style).join('\n')}\n`);
}

/** Prints the summary of a finished run. Returns false if its folder has none. */
function showFinished(folder: string | null, flags: Flags): boolean {
  if (folder === null) return false;
  // What a single node left in its data folder says nothing about the state of the run.
  const resultsFolder = readSwarmSummary(folder) === null ? folder : resultsFolderOf(folder);
  const path = join(resultsFolder, flags.json ? RUN_FILES.summary : RUN_FILES.summaryText);
  if (!existsSync(path)) return false;
  const text = readFileSync(path, 'utf8');
  // Strip control characters, because the folder may be untrusted.
  write(flags.json ? text : text.split('\n').map(sanitizeLine).join('\n'));
  for (const line of reportLocationLines(folder)) err(line);
  return true;
}

/** Shows the live dashboard, as `run` does, until the run ends. Keys control the run if the operator's key is available. */
async function watchLive(target: ControlTarget, flags: Flags): Promise<readonly Problem[] | null> {
  let last: StatusView | null = null;
  let problems: readonly Problem[] | null = null;
  const dashboard = startLiveDashboard({
    clock: systemClock,
    color: wantsColor(flags.color),
    plain: false,
    async status() {
      const status = await queryNode<StatusView>(target, { ask: 'status' });
      if (status.ok) last = status.value;
      else problems = status.problems;
      return last;
    },
  });
  let isInterrupted = false;
  const sendCommand = (operatorCommand: OperatorCommand): void => {
    sendOperatorCommand(target, flags.key, () => ok(operatorCommand)).then((sent) => {
      for (const { message, hint } of sent.ok ? [] : sent.problems) dashboard.print(`${message}  (${hint ?? ''})`);
    });
  };
  const stopKeys = listenToRunKeys({
    // Commands include the run ID, so keys have no effect until it is known.
    runId: () => last?.runId ?? '',
    sendCommand,
    status: () => last,
    interrupt: () => {
      isInterrupted = true;
    },
    print: (text) => dashboard.print(text),
  });
  while (problems === null && !isInterrupted) await wait(systemClock, POLL_MS);
  stopKeys();
  dashboard.stop();
  return isInterrupted ? null : problems;
}

async function watch(target: ControlTarget, flags: Flags): Promise<void> {
  const style = createStyle(wantsColor(flags.color));
  for (;;) {
    const status = await queryNode<StatusView>(target, { ask: 'status' });
    if (!status.ok) {
      if (!showFinished(target.folder, flags)) finishWithProblems(status.problems);
      return;
    }
    if (flags.watch && !flags.json && isTty()) {
      const endProblems = await watchLive(target, flags);
      if (endProblems !== null && !showFinished(target.folder, flags)) finishWithProblems(endProblems);
      return;
    }
    show(status.value, flags, style);
    if (!flags.watch) return;
    await wait(systemClock, WATCH_MS);
  }
}

async function issueTicket(target: ControlTarget, keyPath: string | undefined): Promise<Result<string>> {
  const list = await queryNode<MemberList>(target, { ask: 'members' });
  if (!list.ok) return list;
  const first = target.folder === null ? target.ticket : readRememberedSwarm(target.folder)?.ticket;
  if (first === undefined)
    return fail({ code: 'QUILT_TICKET_MISSING', message: `${target.folder} holds no ticket`, hint: 'use the folder of the seed' });
  const key = operatorKeyOf(target, keyPath);
  return key.ok ? currentTicket(first, list.value.members, key.value, wallNowMs()) : key;
}

async function printTicket(target: ControlTarget, { key }: Flags): Promise<void> {
  const ticket = await issueTicket(target, key);
  if (ticket.ok) out(ticket.value);
  else finishWithProblems(ticket.problems);
}

async function status(targetArgument: string | undefined, flags: Flags): Promise<void> {
  const target = await findTarget(targetArgument, { followsReport: flags.watch === true });
  if (!target.ok) return finishWithProblems(target.problems);
  if (flags.ticket) await printTicket(target.value, flags);
  else await watch(target.value, flags);
  await target.value.close();
}

export function command(): Command {
  return new Command('status')
    .description('show the status of a swarm')
    .addArgument(new PathArgument('[where]', 'run folder, data folder or ticket (default: the latest run)'))
    .option('-w, --watch', 'show the live view; with the operator key, press + - p q Q to control the run')
    .addOption(new Option('--ticket', 'print a ticket that names the current members; needs the operator key').conflicts(['watch', 'json']))
    .addOption(keyOption())
    .option('--json', 'print the status as JSON, one line per update')
    .option('--no-color', 'disable colored output')
    .action(status);
}
