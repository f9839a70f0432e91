// Prints a node's own troubles in its terminal, each once.

import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import { err } from '../../adapters/terminal.ts';
import type { NodeProcess } from '../../runtime/node-contract.ts';
import { createRuntimeClock } from '../../runtime/runtime-clock.ts';

/** A node stays up for longer than this after its run has ended. */
const POLL_MS = 250;

/** Continues until the node exits. */
export function printTroubles(node: Pick<NodeProcess, 'troubles' | 'exited'>): void {
  const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
  const printed = new Set<string>();
  let cancel = (): void => {};
  const poll = (): void => {
    for (const message of node.troubles()) {
      if (!printed.has(message)) err(`warning: this node ${message}`);
      printed.add(message);
    }
    cancel = clock.after(POLL_MS, poll);
  };
  poll();
  void node.exited.then(() => cancel());
}
