// Runs a capacity search on load nodes that are started manually. This process is the seed: it prints the ticket, as
// `seed` does, and waits for the nodes. Only the seed votes, because the search runs in it and needs every window.

import { err, out } from '../../adapters/terminal.ts';
import type { ExitName } from '../../base/errors.ts';
import { dropRunFolder } from '../../runtime/run-folder.ts';
import { plural } from '../../stats/units.ts';
import { finish, finishWithProblems } from '../finish.ts';
import { printNeeds } from '../needs/warnings.ts';
import type { Extras } from '../options/extras.ts';
import { listenOf, warnOfLoopbackTicket } from '../options/listen-option.ts';
import type { RunFlags } from '../options/run-flags.ts';
import type { SwarmFlags } from '../options/swarm-options.ts';
import { startRunFolder } from '../report/start-record.ts';
import { composeSeedIn, saveTicket } from '../run/compose-seed.ts';
import type { DriveRunOptions } from '../run/drive-run.ts';
import type { PreparedRun } from '../run/prepare-run.ts';
import { holdSignals, leaveEarly } from '../signals.ts';

export interface JoinedFlags extends RunFlags, Pick<SwarmFlags, 'coordinatorTimeout'> {
  readonly listen?: string;
  readonly announce?: string;
  readonly joinWithin: number;
  readonly runFolder: string;
}

interface JoinedRun {
  readonly file: string;
  readonly argv: readonly string[];
  readonly extras: Extras;
  readonly prepared: PreparedRun;
  readonly drive: (init: DriveRunOptions) => Promise<ExitName>;
}

export async function runJoined(
  { file, argv, extras, prepared, drive }: JoinedRun,
  expectNodes: number,
  flags: JoinedFlags,
): Promise<void> {
  printNeeds(prepared.needs);
  const { deadlineMs } = prepared.scenario;
  const isInterrupted = holdSignals();
  const startRecord = { scenario: file, words: argv, nodes: 1, with: [...flags.with] };
  const opened = startRunFolder(flags.runFolder, prepared, flags, { verb: 'run', ...startRecord });
  if (!opened.ok) return finishWithProblems(opened.problems);
  const folder = opened.value;
  const seed = await composeSeedIn(folder, {
    listen: listenOf(flags),
    announce: flags.announce === undefined ? [] : [flags.announce],
    expectNodes,
    coordinatorTimeoutMs: flags.coordinatorTimeout,
    isLedBySeed: true,
    formMsMax: flags.joinWithin,
    ticketMs: flags.joinWithin + deadlineMs,
    extrasFolder: extras.folder,
  });
  if (!seed.ok) return finishWithProblems(seed.problems);
  if (isInterrupted()) {
    await leaveEarly(seed.value, flags);
    return dropRunFolder(folder);
  }
  saveTicket(folder, seed.value);
  out(seed.value.ticket);
  warnOfLoopbackTicket(seed.value.addresses(), flags);
  if (!flags.quiet) err(`waiting for ${plural(expectNodes, 'node')}; on each machine: quilt-swarm join TICKET`);
  finish(await drive({ seed: seed.value, prepared, folder, flags, managed: null }));
}
