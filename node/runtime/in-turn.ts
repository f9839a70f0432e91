// Runs a node's shutdown steps in sequence. A step that fails, for example on a full disk, is logged and does not
// prevent the others.

import type { RuntimeLog } from './components.ts';

export async function inTurn(log: RuntimeLog, parts: readonly (() => Promise<void> | undefined | void)[]): Promise<void> {
  for (const part of parts) {
    try {
      await part();
    } catch (error) {
      log.error({ error: error instanceof Error ? error.stack : String(error) }, 'not closed cleanly');
    }
  }
}
