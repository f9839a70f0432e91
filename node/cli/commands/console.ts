// `quilt-swarm console`: serves the web console. With a ticket or a run folder, it watches that swarm, and controls it
// if it has the operator's key. Without one, it is Catapult, which edits, previews and runs scenarios on this machine.
// It opens no browser, and listens on loopback unless another address is given with TLS or --insecure.

import { join } from 'node:path';
import { Command, Option } from 'commander';
import { listenToLines } from '../../adapters/line-input.ts';
import { err, isTty, out } from '../../adapters/terminal.ts';
import { type ControlTarget, findTarget } from '../../app/control/control-client.ts';
import { FolderTarget } from '../../app/control/folder-target.ts';
import { keyOption } from '../../app/control/send-command.ts';
import { finish, finishWithProblems, listenArgument, repeated } from '../../app/finish.ts';
import type { ListenFlags } from '../../app/options/console-flags.ts';
import { tlsOf } from '../../app/options/console-flags.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { onFirstSignals } from '../../app/signals.ts';
import { ok } from '../../base/errors.ts';
import { problemsIn } from '../../base/results.ts';
import { type RunningConsole, startConsole } from '../../console/console-server.ts';
import { createCatapult } from '../../console/server/catapult.ts';

interface Flags extends ListenFlags {
  readonly host: readonly string[];
  readonly key?: string;
  readonly share?: boolean;
  readonly token?: boolean;
  readonly operatorToken?: boolean;
  readonly revokeAll?: boolean;
}

const PORT = 7717;
const SESSIONS_PATH = join('.quilt', 'console-sessions.json');

/** Anyone with access to the terminal also saw the first link, so a new one reveals nothing more. */
const NEW_LINK_BY_ENTER = 'For a new link, press Enter in the terminal in which the console runs.';
const NEW_LINK_BY_RESTART = 'For a new link, restart the console; open pages keep working.';

async function openConsole(targetArgument: string | undefined, flags: Flags): Promise<void> {
  const tls = tlsOf(flags);
  const watched = targetArgument === undefined ? ok(null) : await findTarget(targetArgument, { followsReport: true });
  if (!tls.ok || !watched.ok) return finishWithProblems(problemsIn([tls, watched]));
  const catapult = targetArgument === undefined ? createCatapult('.') : null;
  // A start that failed leaves a folder without a node to query.
  const startedRunFolder = (): string | null => (catapult === null || catapult.started()?.hasFailed === true ? null : catapult.runFolder());
  let startedTarget: FolderTarget | null = null;
  const currentTarget = (): ControlTarget | null => {
    const folder = startedRunFolder();
    if (folder === null) return watched.value;
    if (startedTarget?.folder !== folder) {
      void startedTarget?.close();
      startedTarget = new FolderTarget(folder, { followsReport: true });
    }
    return startedTarget;
  };
  const isInteractive = isTty() && process.stdin.isTTY === true;
  const consoleResult = await startConsole({
    host: flags.listen.host,
    port: flags.listen.port,
    tls: tls.value,
    hosts: flags.host,
    target: currentTarget,
    catapult,
    runLocation: () => targetArgument ?? startedRunFolder(),
    keyPath: flags.key,
    sessionsPath: SESSIONS_PATH,
    revokeSessions: flags.revokeAll === true,
    newLinkHint: isInteractive ? NEW_LINK_BY_ENTER : NEW_LINK_BY_RESTART,
    // A run folder contains the operator's key; a ticket does not.
    canSteer: flags.key !== undefined || watched.value === null || watched.value.folder !== null,
  });
  if (!consoleResult.ok) return finishWithProblems(consoleResult.problems);
  printLinks(consoleResult.value, flags);
  if (isInteractive) err('press Enter for another link');
  const stopListening = isInteractive ? listenToLines(() => out(consoleResult.value.link())) : () => {};
  await new Promise<void>((resolve) => onFirstSignals(resolve));
  stopListening();
  err('closing the console; any active run continues');
  await consoleResult.value.close();
  await currentTarget()?.close();
  finish('pass');
}

function printLinks(webConsole: RunningConsole, { share, token, operatorToken }: Flags): void {
  out(webConsole.link());
  err('open this link in a browser; it works once and expires in ten minutes');
  if (share === true) {
    out(webConsole.shareLink());
    err('the second link is read-only and can be reused');
    if (webConsole.shareWarning !== null) err(webConsole.shareWarning);
  }
  if (token === true) {
    out(webConsole.token('reader'));
    err('read-only API token, valid for a week: Authorization: Bearer TOKEN');
  }
  if (operatorToken === true) {
    out(webConsole.token('operator'));
    err('API token that can start and control runs, valid for a week: Authorization: Bearer TOKEN');
  }
}

export function command(): Command {
  return new Command('console')
    .description('serve the web console to start and watch runs')
    .addArgument(new PathArgument('[where]', 'run folder or ticket to watch; omit it to run scenarios from the current folder'))
    .addOption(
      new Option('--listen <host:port>', 'address to listen on')
        .argParser(listenArgument)
        .default({ host: '127.0.0.1', port: PORT }, `127.0.0.1:${PORT}`),
    )
    .option('--host <name>', 'hostname that browsers use, if it differs from the listen address; repeatable', repeated, [])
    .option('--share', 'also print a read-only link')
    .option('--token', 'print a read-only API token')
    .option('--operator-token', 'print an API token that can start and control runs')
    .option('--revoke-all', 'revoke all existing sessions, links and tokens')
    .option('--tls-cert <file>', 'TLS certificate, needed to listen on a non-loopback address')
    .option('--tls-key <file>', 'TLS private key')
    .option('--insecure', 'allow a non-loopback address without TLS')
    .addOption(keyOption())
    .action(openConsole);
}
