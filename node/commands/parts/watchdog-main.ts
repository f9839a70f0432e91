// The entry point of the two helper processes of a fault: `TAG JOURNAL LIVE_UNTIL_MS` runs a watchdog
// (scout/watchdog.ts), and `hog OPTIONS` a resource hog (scout/hog.ts). It is a separate small bundle, because it must
// start within two seconds on a host under load.

import { createInterface } from 'node:readline';
import { beHog } from '../../scout/hog.ts';
import { Journal } from '../../scout/journal.ts';
import { messageOf } from '../../scout/machine.ts';
import { Watchdog, type Word } from '../../scout/watchdog.ts';
import { thisMachine } from './this-machine.ts';

const machine = thisMachine();

async function beWatchdog([tag = '', folder = '', liveUntilMs]: readonly string[]): Promise<void> {
  const say = (word: Word): void => void process.stdout.write(`${JSON.stringify(word)}\n`);
  const watchdog = new Watchdog({ tag, liveUntilMs: Number(liveUntilMs), journal: new Journal(folder), machine, say });
  const orphan = (): void => watchdog.end('the scout is gone');
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT'])
    process.on(signal, () => watchdog.end(`its watchdog received ${signal}`));
  process.on('uncaughtException', (error) => watchdog.end(`its watchdog failed: ${messageOf(error)}`));
  process.stdout.on('error', orphan);
  createInterface({ input: process.stdin })
    .on('line', (line) => watchdog.hear(JSON.parse(line)))
    .on('error', orphan)
    .on('close', orphan);
  await watchdog.keep().finally(() => watchdog.end(null));
}

try {
  const args = process.argv.slice(2);
  await (args[0] === 'hog' ? beHog(JSON.parse(args[1] ?? ''), machine.clock) : beWatchdog(args));
} finally {
  process.stdin.destroy();
}
