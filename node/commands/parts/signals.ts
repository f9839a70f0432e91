// Ctrl-C and its relatives. For a node the first asks it to hand over and leave, the second to leave now; for a run
// conduct-run.ts says what they mean. A node that `run` started leaves when `run` is gone, however that went: its
// standard input closes.

import { err } from '../../adapters/terminal.ts';
import type { NodeProcess } from '../../runtime/node-contract.ts';
import type { ComposedNode } from './compose-node.ts';
import { finish } from './finish.ts';
import { showSummary } from './run-report.ts';

const NAMES = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export function onSignals(heard: (name: (typeof NAMES)[number]) => void): void {
  for (const name of NAMES) process.on(name, () => heard(name));
}

/**
 * For the time in which there is a folder already, and no node yet that could end the run. What this gives ends that
 * time, and tells whether somebody wants the run to end before it begins. Who says so twice does not want to wait: no
 * listener is left then, and the signal ends the process.
 */
export function holdSignals(): () => boolean {
  let isHeld = true;
  let isInterrupted = false;
  const hear = (): void => {
    if (!isHeld) return;
    isInterrupted = true;
    err('stopping before the run starts; press Ctrl-C again to exit at once');
  };
  for (const name of NAMES) process.once(name, hear);
  return () => {
    // The listeners stay: without any, a signal would end the process before the next ones are there.
    isHeld = false;
    return isInterrupted;
  };
}

const STOPPED_EARLY = 'stopped by a signal before it began';

/** The end of a run that `holdSignals` was told of: its first node, which is all there is of it, leaves. */
export async function leaveEarly(
  seed: Pick<ComposedNode, 'node' | 'exited'> | null,
  { json }: { readonly json?: true | undefined },
): Promise<void> {
  seed?.node.signal('now');
  await seed?.exited;
  showSummary(null, STOPPED_EARLY, { json: json === true, color: false });
  finish('stoppedByOperator');
}

export function leaveOnSignals(node: NodeProcess): void {
  let count = 0;
  onSignals(() => node.signal(count++ === 0 ? 'leave' : 'now'));
}

export function leaveWithParent(node: NodeProcess): void {
  // The terminal sends Ctrl-C to the whole group; `run` decides what it means.
  process.on('SIGINT', () => {});
  process.on('SIGHUP', () => {});
  process.on('SIGTERM', () => node.signal('leave'));
  process.stdin.on('end', () => node.signal('orphaned'));
  process.stdin.on('error', () => node.signal('orphaned'));
  process.stdin.resume();
  // The input was already read for the ticket, and may have ended since.
  if (process.stdin.readableEnded) node.signal('orphaned');
}
