// Limits the young generation of V8's heap in a running process. V8 doubles it whenever enough objects have survived, so
// within an hour even a quiet node reaches the maximum of 128 MB, which looks like a leak. `--max-semi-space-size` only
// works at startup, whereas the growth factor is read at each expansion.

import { getHeapSpaceStatistics } from 'node:v8';
import { v8FlagsFastPath } from '../../base/fast-paths/v8-flags.ts';
import type { RuntimeClock } from '../../runtime/dependencies.ts';

/** Both semi-spaces of a worker (`SEMI_SPACE_FLAG`). */
const YOUNG_BYTES_MAX = 16 * 1024 * 1024;
const CHECK_INTERVAL_MS = 1000;

/**
 * The limit is lifted when `until` settles. The size is checked repeatedly, because V8 also shrinks the young generation.
 * While it is at the limit, that of no other thread can grow either, so a node with a statistics thread must not use this.
 */
export function limitYoungGeneration({ after }: Pick<RuntimeClock, 'after'>, until: Promise<unknown>): void {
  const flags = v8FlagsFastPath.get();
  if (flags === null) return;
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
