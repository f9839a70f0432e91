// The scout's end of a watchdog: starts it, passes orders and words as lines of JSON, and sees to it that it ends. One that
// was stopped is woken, and one that hangs is killed. What it then leaves is the caller's to heal.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { HEALING_MS_MAX } from './leftovers.ts';
import { type Machine, marked } from './machine.ts';
import { type FoundProcess, isStopped, processOf } from './processes.ts';
import type { Order, Word } from './watchdog.ts';

export interface Leash {
  readonly watchdog: FoundProcess;
  send(order: Order): void;
  /** They end when the process has. */
  readonly words: AsyncIterable<Word>;
}

const LOOK_EVERY_MS = 500;

export async function startWatchdog(tag: string, folder: string, liveUntilMs: number, machine: Machine): Promise<Leash> {
  const { clock, environment, watchdogPath } = marked(machine, tag);
  // No terminal or pipe of the scout's: they may be gone or blocked when it matters.
  const child = spawn(process.execPath, [watchdogPath, tag, folder, String(liveUntilMs)], {
    env: environment,
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  await once(child, 'spawn');
  const watchdog = processOf(child.pid ?? 0);
  let dueMs = liveUntilMs;
  const look = (): void => {
    if (clock.nowMs() > dueMs + HEALING_MS_MAX) child.kill('SIGKILL');
    else if (isStopped(watchdog)) child.kill('SIGCONT');
    cancel = clock.at(clock.nowMs() + LOOK_EVERY_MS, look);
  };
  let cancel = clock.at(clock.nowMs() + LOOK_EVERY_MS, look);
  const ended = new Promise((resolve) => child.on('exit', resolve)).then(() => cancel());
  // That it has ended is told by the end of its words.
  child.stdin.on('error', () => undefined);
  async function* words(): AsyncIterable<Word> {
    try {
      for await (const line of createInterface({ input: child.stdout })) if (line.startsWith('{"is":')) yield JSON.parse(line);
    } finally {
      child.stdin.end();
      await ended;
    }
  }
  return {
    watchdog,
    words: words(),
    send(order) {
      if ('heal' in order) dueMs = Math.min(dueMs, clock.nowMs());
      child.stdin.write(`${JSON.stringify(order)}\n`);
    },
  };
}
