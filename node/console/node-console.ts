// The --console flag of commands that run nodes: serves the web console from the node's process for as long as the node
// runs. It queries the node like any other client, so every node shows the same data and viewers do not affect the run.
// The listen rules are those of `quilt-swarm console`: a free loopback port by default, and TLS elsewhere.

import { localTarget } from '../app/control/control-client.ts';
import { type ConsoleFlags, listenFlags, type NodeConsoleInit, tlsOf } from '../app/options/console-flags.ts';
import type { RunningConsole } from './console-server.ts';

/** Returns a function that closes the console after the node exits. A port that is in use only causes a warning. */
export async function openNodeConsole(flags: ConsoleFlags, { folder, canSteer, print }: NodeConsoleInit): Promise<() => Promise<void>> {
  const listenOptions = listenFlags(flags);
  const tls = tlsOf(listenOptions, '--console-');
  if (flags.console === undefined || !tls.ok) return async () => {};
  // Loaded lazily, so that nodes without a console do not pay for it.
  const { startConsole } = await import('./console-server.ts');
  const target = localTarget(folder);
  const opened = await startConsole({
    ...listenOptions.listen,
    tls: tls.value,
    hosts: flags.consoleHost ?? [],
    target: () => target,
    runLocation: () => folder,
    keyPath: undefined,
    canSteer,
    catapult: null,
    sessionsPath: null,
  });
  if (!opened.ok) {
    for (const { message } of opened.problems) print(`${message}  (the run continues without it; choose another port with --console PORT)`);
    return async () => {};
  }
  printLinks(opened.value, flags, print);
  return async () => {
    // Send the final result to the viewers.
    await opened.value.finish();
    await opened.value.close();
  };
}

function printLinks(webConsole: RunningConsole, flags: ConsoleFlags, print: (text: string) => void): void {
  print(`console: ${webConsole.link()}`);
  if (flags.consoleShare === true) print(`console, read-only: ${webConsole.shareLink()}`);
  if (flags.consoleShare === true && webConsole.shareWarning !== null) print(webConsole.shareWarning);
  if (flags.consoleToken === true) print(`console, read-only token: ${webConsole.token('reader')}`);
  if (flags.consoleOperatorToken === true) print(`console, operator token: ${webConsole.token('operator')}`);
}
