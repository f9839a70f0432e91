// The end of a launch's machines as its launcher waits for it. Machines whose run is over leave by themselves, with
// their evidence sent, and get some time for it; who says "stop now" does not give it, since whoever cancels a job kills
// it seconds later, and what is left then is billed. A vendor that does not answer is asked for as long as somebody
// waits: who leaves is told what may be left. How machines are ended is bootstrap/fleet-ending.ts.

import type { OpenOrders } from '../../../bootstrap/fleet.ts';
import { awaitEnds, endFleet } from '../../../bootstrap/fleet-ending.ts';
import type { FleetComponents, FleetRecord } from '../../../bootstrap/fleet-record.ts';
import { err } from '../../adapters/terminal.ts';
import type { ExitName, Problem } from '../../base/errors.ts';

/** Two seconds apart: nodes leave within a few, and machines take some more to be listed as gone. */
const LEAVE_LOOKS_MAX = 15;
/** For the looks together: a vendor that does not answer must not keep the machines of another. */
const LEAVE_MS_MAX = 30_000;
/** Who leaves at once has the vendors told all the same; they answer within a second or two. */
const TOLD_MS = 5_000;

/** For cancelled orders to say what they have created. After that, their instances are searched for in the providers' lists. */
const CANCEL_MS_MAX = 15_000;

export interface Patience {
  /** What is to be ended is being ended from now on. */
  begin(): void;
  /** Nobody waits any longer. */
  lose(): void;
  /** Both, and the vendors had a moment for it. */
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
  /** Ends them now, also when `end` still waits for them to leave by themselves. */
  now(): void;
  /** Nobody waits any longer: `end` comes back within seconds. */
  leave(): void;
  /** Answers what may be left. */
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
 * Whoever reads only the code must hear of what may still be billed: the run's teardown failed. A run that did not pass
 * has said so already.
 */
export const exitWithLeft = (exit: ExitName, left: readonly Problem[]): ExitName =>
  left.length > 0 && exit === 'pass' ? 'teardownFailed' : exit;

/** What is known when nobody waited for the vendors' answers. */
export const leftBehind = ({ runId, places }: FleetRecord): Problem[] => [
  {
    code: 'QUILT_FLEET_LEFT',
    message: `machines or addresses of run ${runId} may be left: not waited for ${places.map(({ cloud, region }) => `${cloud} ${region}`).join(', ')}`,
    hint: `quilt-swarm reap ${runId}, or end them in the vendor's console`,
  },
];
const broke = ({ message }: Error): Problem => ({ code: 'QUILT_CLOUD_BROKE', message, hint: 'this is a fault of the cloud file' });
