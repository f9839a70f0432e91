// The scout's handle on a watchdog process. It starts the watchdog, exchanges JSON lines with it, and ensures that it
// exits: a stopped watchdog is resumed, and a hung one is killed. The caller must heal whatever a killed watchdog
// leaves behind.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { healingMsMax } from '../../core/fault-injection.ts';
import { type HostRuntime, withFaultTag } from './host-runtime.ts';
import { isProcessStopped, processOf } from './processes.ts';
import { graceMsOf } from './undo.ts';
import type { WatchdogCommand, WatchdogMessage } from './watchdog.ts';

export type WatchdogProcess = Awaited<ReturnType<typeof startWatchdog>>;

const CHECK_INTERVAL_MS = 500;

export async function startWatchdog(tag: string, folder: string, deadlineMs: number, runtime: HostRuntime) {
  const { clock, environment, watchdogPath } = withFaultTag(runtime, tag);
  // The watchdog does not inherit the scout's terminal or pipes, which may be closed or blocked when it must heal.
  const child = spawn(process.execPath, [watchdogPath, tag, folder, String(deadlineMs)], {
    env: environment,
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  await once(child, 'spawn');
  const watchdog = processOf(child.pid ?? 0);
  let dueMs = deadlineMs;
  let graceMs = 0;
  const check = (): void => {
    if (clock.nowMs() > dueMs + healingMsMax(graceMs)) child.kill('SIGKILL');
    else if (isProcessStopped(watchdog)) child.kill('SIGCONT');
    cancel = clock.at(clock.nowMs() + CHECK_INTERVAL_MS, check);
  };
  let cancel = clock.at(clock.nowMs() + CHECK_INTERVAL_MS, check);
  const ended = new Promise((resolve) => child.on('exit', resolve)).then(() => cancel());
  // The end of the message stream already signals that the process has exited.
  child.stdin.on('error', () => undefined);
  async function* messages(): AsyncIterable<WatchdogMessage> {
    try {
      for await (const line of createInterface({ input: child.stdout })) if (line.startsWith('{"is":')) yield JSON.parse(line);
    } finally {
      child.stdin.end();
      await ended;
    }
  }
  return {
    watchdog,
    /** Messages from the watchdog. The iterator ends when the process has exited. */
    messages: messages(),
    send(command: WatchdogCommand): void {
      if ('turn' in command) graceMs = graceMsOf(command.turn.changes);
      if ('heal' in command) dueMs = Math.min(dueMs, clock.nowMs());
      child.stdin.write(`${JSON.stringify(command)}\n`);
    },
  };
}
