// Handles SIGINT, SIGTERM and SIGHUP. On a node, the first signal hands over and leaves, and the second leaves
// immediately; app/run/drive-run.ts defines their meaning for a run. A node that `run` started leaves when its standard input
// closes, however `run` exited.

import { err } from '../adapters/terminal.ts';
import { isHangupIgnored } from '../base/programs/hangup.ts';
import type { Departure } from '../core/events.ts';
import type { NodeProcess } from '../runtime/node-contract.ts';
import type { ComposedNode } from './compose/compose-node.ts';
import { finish } from './finish.ts';
import { showSummary } from './run-report.ts';
import { systemClock } from './system-clock.ts';

const SIGNAL_NAMES = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * `timeout` signals the process and then its group, and a wrapper such as npm forwards the signal again. Signals within
 * this time count as one. For SIGINT, it is shorter than the time between two presses of Ctrl-C.
 */
const DUPLICATE_MS = { SIGINT: 100, SIGTERM: 1000 } as const;

/** A busy process runs its timers before it reads pending signals, so the event loop gets one more turn. */
function afterDuplicates(name: keyof typeof DUPLICATE_MS, action: () => void): void {
  systemClock.after(DUPLICATE_MS[name], () => void systemClock.turn().then(action));
}

/**
 * A terminal that closes sends SIGHUP twice, from the shell and from the kernel. SIGHUP therefore counts only as the first
 * signal, and never shortens a graceful stop. Under `nohup` it does not count at all.
 */
export function onSignals(onSignal: (name: (typeof SIGNAL_NAMES)[number]) => void): void {
  const ignored = new Set(isHangupIgnored ? ['SIGHUP'] : []);
  for (const name of SIGNAL_NAMES) {
    process.on(name, () => {
      if (ignored.has(name)) return;
      ignored.add('SIGHUP').add(name);
      if (name !== 'SIGHUP') afterDuplicates(name, () => ignored.delete(name));
      onSignal(name);
    });
  }
}

/** Like `onSignals`, but a repeated SIGINT or SIGTERM finds no listener, and terminates the process. */
export function onFirstSignals(onSignal: () => void): void {
  const ignore = (): void => {};
  for (const name of ['SIGINT', 'SIGTERM'] as const) {
    process.on(name, ignore).once(name, () => {
      afterDuplicates(name, () => process.off(name, ignore));
      onSignal();
    });
  }
  if (!isHangupIgnored) process.on('SIGHUP', onSignal);
}

/**
 * Defers signals while the run folder exists but no node could stop the run yet. The returned function ends this phase
 * and returns whether a signal arrived.
 */
export function holdSignals(): () => boolean {
  let isHeld = true;
  let isInterrupted = false;
  const onEarlySignal = (): void => {
    if (!isHeld) return;
    isInterrupted = true;
    err('stopping before the run starts; press Ctrl-C again to exit immediately');
  };
  onFirstSignals(onEarlySignal);
  return () => {
    // Keep the listeners, or a signal would kill the process before the next ones are installed.
    isHeld = false;
    return isInterrupted;
  };
}

const STOPPED_EARLY = 'stopped by a signal before it started';

/** Ends a run that was interrupted during `holdSignals`, by stopping its only node. */
export async function leaveEarly(
  seed: Pick<ComposedNode, 'node' | 'exited'> | null,
  { json }: { readonly json?: true | undefined },
): Promise<void> {
  seed?.node.signal('now');
  await seed?.exited;
  showSummary(null, STOPPED_EARLY, { json: json === true, color: false });
  finish('stoppedByOperator');
}

export function leaveOnSignals(node: NodeProcess, departure?: Departure): void {
  let count = 0;
  onSignals(() => (count++ === 0 ? node.signal('leave', departure) : node.signal('now')));
}

export function leaveWithParent(node: NodeProcess): void {
  // The terminal sends Ctrl-C to the whole process group, and `run` decides what it means.
  process.on('SIGINT', () => {});
  process.on('SIGHUP', () => {});
  process.on('SIGTERM', () => node.signal('leave'));
  process.stdin.on('end', () => node.signal('orphaned'));
  process.stdin.on('error', () => node.signal('orphaned'));
  process.stdin.resume();
  // The input was already read for the ticket, and may have ended since.
  if (process.stdin.readableEnded) node.signal('orphaned');
}
