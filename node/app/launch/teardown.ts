// The launcher's side of the teardown (bootstrap/fleet-teardown.ts). After a run, instances get some time to upload
// their artifacts and shut down on their own. "Stop now" skips that wait, because a canceled CI job is killed seconds
// later and whatever remains is billed. An unresponsive provider is retried until the user gives up. The launcher then
// lists what may remain.

import type { PendingLaunch } from '../../../bootstrap/fleet.ts';
import { providerBugError } from '../../../bootstrap/fleet.ts';
import type { FleetComponents, FleetRecord } from '../../../bootstrap/fleet-record.ts';
import { awaitSelfTermination, terminateFleet } from '../../../bootstrap/fleet-teardown.ts';
import { formatRegion } from '../../../bootstrap/host-list.ts';
import { err } from '../../adapters/terminal.ts';
import type { ExitName, Problem } from '../../base/errors.ts';
import { onSignals } from '../signals.ts';

/** Polls are two seconds apart. Nodes leave within seconds, and their instances take a few more to be listed as terminated. */
const SHUTDOWN_POLLS_MAX = 15;
/** Time limit for all polls, so that an unresponsive provider does not delay the teardown at another. */
const SHUTDOWN_MS_MAX = 30_000;
/** Minimum wait even on an immediate exit, so that the providers receive the termination requests. They respond within a second or two. */
const REQUEST_GRACE_MS = 5_000;

/** Time for canceled launch requests to report what they created. After that, their instances are looked up in the providers' lists. */
const CANCEL_MS_MAX = 15_000;

function createTeardownWait(sleep: FleetComponents['sleep']) {
  const gracePassed = Promise.withResolvers<void>();
  const givenUp = Promise.withResolvers<void>();
  let hasBegun = false;
  return {
    /** Marks the start of the teardown. */
    begin(): void {
      if (!hasBegun) void sleep(REQUEST_GRACE_MS).then(gracePassed.resolve);
      hasBegun = true;
    },
    /** Marks that the user no longer wants to wait. */
    giveUp: (): void => givenUp.resolve(),
    /** Resolves after both, once the providers have had a moment to receive the requests. */
    expired: Promise.all([gracePassed.promise, givenUp.promise]).then(() => {}),
  };
}

export type LaunchTeardown = ReturnType<typeof createLaunchTeardown>;

export function createLaunchTeardown(fleet: FleetComponents, record: FleetRecord, open?: PendingLaunch) {
  const teardownWait = createTeardownWait(fleet.sleep);
  const waitSkipped = Promise.withResolvers<void>();
  let termination: Promise<readonly Problem[]> | null = null;
  const terminateAll = async (): Promise<readonly Problem[]> => {
    open?.cancel();
    const delivered = open && (await Promise.race([open.completed, fleet.sleep(CANCEL_MS_MAX)]));
    return terminateFleet(fleet, delivered ? delivered.record : record);
  };
  const startTermination = (): Promise<readonly Problem[]> => {
    waitSkipped.resolve();
    teardownWait.begin();
    termination ??= terminateAll().catch((error: Error) => [...unconfirmedTeardown(record), providerBugError(error.message)]);
    return termination;
  };
  return {
    /** Terminates the instances immediately, even if `end` is still waiting for them to shut down. */
    terminateNow: (): void => void startTermination(),
    /** Stops waiting, so that `end` returns within seconds. */
    giveUp: teardownWait.giveUp,
    /** Runs the teardown. Returns a problem for whatever may remain. */
    async end(awaitShutdown: boolean): Promise<readonly Problem[]> {
      open?.cancel();
      if (awaitShutdown && termination === null) {
        const selfTerminated = awaitSelfTermination(fleet, record, SHUTDOWN_POLLS_MAX).catch(() => false);
        await Promise.race([selfTerminated, fleet.sleep(SHUTDOWN_MS_MAX), waitSkipped.promise]);
      }
      return Promise.race([startTermination(), teardownWait.expired.then(() => unconfirmedTeardown(record))]);
    },
  };
}

/** A handler for unexpected errors, which must not leave instances running. */
export const terminateAndRethrow =
  (teardown: LaunchTeardown) =>
  async (error: unknown): Promise<never> => {
    for (const { message, hint } of await teardown.end(false)) err(hint === undefined ? message : `${message}; ${hint}`);
    throw error;
  };

/**
 * A passing run exits as a failed teardown if billed resources may remain, so that callers that only read the exit code
 * notice. A failed run keeps its code.
 */
export const exitAfterTeardown = (exit: ExitName, teardownProblems: readonly Problem[]): ExitName =>
  teardownProblems.length > 0 && exit === 'pass' ? 'teardownFailed' : exit;

/** The problem to report when the providers' responses were not awaited. */
export const unconfirmedTeardown = ({ runId, places }: FleetRecord): Problem[] => [
  {
    code: 'QUILT_FLEET_LEFT',
    message: `instances or addresses of run ${runId} may remain: did not wait for ${places.map(formatRegion).join(', ')}`,
    hint: `run quilt-swarm reap ${runId}, or delete them in the provider's console`,
  },
];

export type LaunchInterrupts = ReturnType<typeof handleLaunchInterrupts>;

/**
 * Handles Ctrl-C while instances are being launched and no run exists yet. The first interrupt starts a rollback, which
 * takes as long as the providers need. The third exits without waiting for it.
 */
export function handleLaunchInterrupts(sleep: FleetComponents['sleep']) {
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
    /** Aborts at the first interrupt. */
    signal: interrupt.signal,
    /** Resolves when the launcher stops waiting for the rollback. */
    abandoned: teardownWait.expired.then(() => null),
    /** Stops handling signals, so that the run can take over. */
    release(): void {
      isLaunching = false;
    },
  };
}
