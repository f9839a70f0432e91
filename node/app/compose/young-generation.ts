// Limits the young generation of V8's heap in a running process. V8 doubles it whenever enough objects have survived, so
// within an hour even a quiet node reaches the maximum of 128 MB, which looks like a leak. `--max-semi-space-size` only
// works at startup, whereas the growth factor is read at each expansion.

import { getHeapSpaceStatistics } from 'node:v8';
import { v8FlagsFastPath } from '../../base/fast-paths/v8-flags.ts';
import type { RuntimeClock } from '../../runtime/dependencies.ts';

/** The same as in a worker (`SEMI_SPACE_FLAG`). The young generation consists of two semi-spaces. */
const SEMI_SPACE_MB = 8;
const YOUNG_BYTES_MAX = 2 * SEMI_SPACE_MB * 1024 * 1024;
const CHECK_INTERVAL_MS = 1000;

/**
 * The limit is lifted when `until` settles. The size is checked repeatedly, because V8 also shrinks the young generation.
 * While it is at the limit, that of no other thread can grow either, so threads that start later get the full size at once.
 */
export function limitYoungGeneration({ after }: Pick<RuntimeClock, 'after'>, until: Promise<unknown>): void {
  const flags = v8FlagsFastPath.get();
  if (flags === null) return;
  flags.setInitialSemiSpace(SEMI_SPACE_MB);
  const allowGrowth = (isAllowed: boolean): void => flags.setSemiSpaceGrowth(isAllowed ? 2 : 1);
  let cancel: () => void;
  let isGrowing = true;
  const check = (): void => {
    const bytes = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')?.space_size ?? 0;
    const hasRoom = bytes < YOUNG_BYTES_MAX;
    if (hasRoom !== isGrowing) allowGrowth(hasRoom);
    isGrowing = hasRoom;
    cancel = after(CHECK_INTERVAL_MS, check);
  };
  const lift = (): void => {
    cancel();
    allowGrowth(true);
  };
  check();
  until.then(lift, lift);
}

/** Keeps the young generation at its present size for the rest of the process. It suits a command that would fill it within seconds. */
export const freezeYoungGeneration = (): void => v8FlagsFastPath.get()?.setSemiSpaceGrowth(1);
