// Runs a node's shutdown steps in sequence. A step that fails, for example on a full disk, is logged and does not
// prevent the others.

import type { RuntimeLog } from '../core/ports.ts';

export async function runShutdownSteps(log: RuntimeLog, steps: readonly (() => Promise<void> | undefined | void)[]): Promise<void> {
  for (const step of steps) {
    try {
      await step();
    } catch (error) {
      log.error({ error: error instanceof Error ? error.stack : String(error) }, 'a shutdown step failed');
    }
  }
}
