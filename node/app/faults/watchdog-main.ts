// The entry point of the helper processes of a fault: `TAG JOURNAL LIVE_UNTIL_MS` runs a watchdog
// (faults/scout/watchdog.ts), `hog OPTIONS` a resource hog (faults/scout/hog.ts), and `heal TAG JOURNAL` the healer of a
// keeper (faults/scout/keeper.ts). It is a separate small bundle, because it must start within two seconds on a host
// under load.

import { createInterface } from 'node:readline';
import { messageOf } from '../../base/errors.ts';
import { runHog } from '../../faults/scout/hog.ts';
import { FaultJournal } from '../../faults/scout/journal.ts';
import { healLeftovers } from '../../faults/scout/leftovers.ts';
import { Watchdog, type WatchdogMessage } from '../../faults/scout/watchdog.ts';
import { localHostRuntime } from './host-environment.ts';

const runtime = localHostRuntime();

async function runWatchdog([tag = '', folder = '', liveUntilMs]: readonly string[]): Promise<void> {
  const send = (message: WatchdogMessage): void => void process.stdout.write(`${JSON.stringify(message)}\n`);
  const watchdog = new Watchdog({
    tag,
    deadlineMs: Number(liveUntilMs),
    journal: new FaultJournal(folder),
    runtime,
    send,
  });
  const onScoutGone = (): void => watchdog.end('the scout is gone');
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT'])
    process.on(signal, () => watchdog.end(`its watchdog received ${signal}`));
  process.on('uncaughtException', (error) => watchdog.end(`its watchdog failed: ${messageOf(error)}`));
  process.stdout.on('error', onScoutGone);
  createInterface({ input: process.stdin })
    .on('line', (line) => watchdog.handleCommand(JSON.parse(line)))
    .on('error', onScoutGone)
    .on('close', onScoutGone);
  await watchdog.run().finally(() => watchdog.end(null));
}

try {
  const args = process.argv.slice(2);
  const [role, subject = '', folder = ''] = args;
  if (role === 'hog') await runHog(JSON.parse(subject), runtime.clock);
  else if (role === 'heal') await healLeftovers(new FaultJournal(folder), runtime, { tag: subject });
  else await runWatchdog(args);
} finally {
  process.stdin.destroy();
}
