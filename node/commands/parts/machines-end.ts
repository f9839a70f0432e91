// The launcher's side of the teardown (bootstrap/fleet-teardown.ts). After a run, instances get some time to upload
// their artifacts and shut down on their own. "Stop now" skips that wait, because a canceled CI job is killed seconds
// later and whatever remains is billed. An unresponsive provider is retried until the user gives up, who is then told
// what may remain.

import type { OpenOrders } from '../../../bootstrap/fleet.ts';
import { awaitEnds, endFleet } from '../../../bootstrap/fleet-ending.ts';
import type { FleetComponents, FleetRecord } from '../../../bootstrap/fleet-record.ts';
import { err } from '../../adapters/terminal.ts';
import type { ExitName, Problem } from '../../base/errors.ts';

/** Polls are two seconds apart. Nodes leave within seconds, and their instances take a few more to be listed as terminated. */
const LEAVE_LOOKS_MAX = 15;
/** Time limit for all polls, so that an unresponsive provider does not delay the teardown at another. */
const LEAVE_MS_MAX = 30_000;
/** Minimum wait even on an immediate exit, so that the providers receive the termination requests. They respond within a second or two. */
const TOLD_MS = 5_000;

/** Time for canceled launch requests to report what they created. After that, their instances are looked up in the providers' lists. */
const CANCEL_MS_MAX = 15_000;

export interface Patience {
  /** Marks the start of the teardown. */
  begin(): void;
  /** Marks that the user no longer wants to wait. */
  lose(): void;
  /** Resolves after both, once the providers have had a moment to receive the requests. */
  readonly isOver: Promise<void>;
}

export function createPatience(sleep: FleetComponents['sleep']): Patience {
  const told = Promise.withResolvers<void>();
  const lost = Promise.withResolvers<void>();
  let hasBegun = false;
  return {
    begin() {
      if (!hasBegun) void sleep(TOLD_MS).then(told.resolve);
      hasBegun = true;
    },
    lose: () => lost.resolve(),
    isOver: Promise.all([told.promise, lost.promise]).then(() => {}),
  };
}

export interface MachinesEnd {
  /** Terminates the instances immediately, even if `end` is still waiting for them to shut down. */
  now(): void;
  /** Stops waiting, so that `end` returns within seconds. */
  leave(): void;
  /** Runs the teardown. Returns a problem for whatever may remain. */
  end(leavesByItself: boolean): Promise<readonly Problem[]>;
}

export function createMachinesEnd(fleet: FleetComponents, record: FleetRecord, open?: OpenOrders): MachinesEnd {
  const patience = createPatience(fleet.sleep);
  const hurried = Promise.withResolvers<void>();
  let ending: Promise<readonly Problem[]> | null = null;
  const endAll = async (): Promise<readonly Problem[]> => {
    open?.cancel();
    const answered = open && (await Promise.race([open.answered, fleet.sleep(CANCEL_MS_MAX)]));
    return endFleet(fleet, answered ? answered.record : record);
  };
  const now = (): Promise<readonly Problem[]> => {
    hurried.resolve();
    patience.begin();
    ending ??= endAll().catch((error: Error) => [...leftBehind(record), broke(error)]);
    return ending;
  };
  return {
    now: () => void now(),
    leave: patience.lose,
    async end(leavesByItself) {
      open?.cancel();
      if (leavesByItself && ending === null) {
        const haveLeft = awaitEnds(fleet, record, LEAVE_LOOKS_MAX).catch(() => false);
        await Promise.race([haveLeft, fleet.sleep(LEAVE_MS_MAX), hurried.promise]);
      }
      return Promise.race([now(), patience.isOver.then(() => leftBehind(record))]);
    },
  };
}

/** A handler for unexpected errors, which must not leave instances running. */
export const terminateAndRethrow =
  (machines: MachinesEnd) =>
  async (error: unknown): Promise<never> => {
    for (const { message, hint } of await machines.end(false)) err(hint === undefined ? message : `${message}; ${hint}`);
    throw error;
  };

/**
 * A passing run exits as a failed teardown if billed resources may remain, so that callers who only read the exit code
 * notice. A failed run keeps its code.
 */
export const exitWithLeft = (exit: ExitName, left: readonly Problem[]): ExitName =>
  left.length > 0 && exit === 'pass' ? 'teardownFailed' : exit;

/** The problem to report when the providers' responses were not awaited. */
export const leftBehind = ({ runId, places }: FleetRecord): Problem[] => [
  {
    code: 'QUILT_FLEET_LEFT',
    message: `instances or addresses of run ${runId} may remain: did not wait for ${places.map(({ cloud, region }) => `${cloud} ${region}`).join(', ')}`,
    hint: `run quilt-swarm reap ${runId}, or delete them in the provider's console`,
  },
];
const broke = ({ message }: Error): Problem => ({ code: 'QUILT_CLOUD_BROKE', message, hint: 'this is a bug in the provider module' });
