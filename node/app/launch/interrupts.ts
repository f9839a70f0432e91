// Handles Ctrl-C while instances are being launched and no run exists yet. The first interrupt starts a rollback, which
// takes as long as the providers need. The third exits without waiting for it.

import type { FleetComponents } from '../../../bootstrap/fleet-record.ts';
import { err } from '../../adapters/terminal.ts';
import { onSignals } from '../signals.ts';
import { createTeardownWait } from './teardown.ts';

export interface LaunchInterrupts {
  /** Aborts at the first interrupt. */
  readonly signal: AbortSignal;
  /** Resolves when the launcher stops waiting for the rollback. */
  readonly abandoned: Promise<null>;
  /** Stops handling signals, so that the run can take over. */
  release(): void;
}

export function handleLaunchInterrupts(sleep: FleetComponents['sleep']): LaunchInterrupts {
  const interrupt = new AbortController();
  const teardownWait = createTeardownWait(sleep);
  let interrupts = 0;
  let isLaunching = true;
  onSignals(() => {
    if (!isLaunching) return;
    interrupts += 1;
    if (interrupts === 1) err('interrupted: terminating the launched instances');
    else err(interrupts === 2 ? 'still terminating; interrupt again to exit' : 'leaving');
    interrupt.abort();
    teardownWait.begin();
    if (interrupts > 2) teardownWait.giveUp();
  });
  return {
    signal: interrupt.signal,
    abandoned: teardownWait.expired.then(() => null),
    release() {
      isLaunching = false;
    },
  };
}
