// Wraps cloud providers to print what is being waited for, because retries and slow instances can otherwise take
// minutes without output. It does not change their behavior. Background calls that no user waits for
// (terminationReasons) print nothing.

import type { Cloud } from '../../../bootstrap/cloud.ts';
import type { RuntimeClock } from '../../runtime/components.ts';

export interface SlowCloudsInit {
  readonly clock: Pick<RuntimeClock, 'after' | 'nowMs'>;
  readonly say: (text: string) => void;
}

/** Most responses arrive within this time. */
const FIRST_MS = 5_000;
const AGAIN_MS = 60_000;

/** Create one per command, so that concurrent calls with the same description share a line. */
export function createSlowClouds({ clock, say }: SlowCloudsInit): (name: string, cloud: Cloud) => Cloud {
  const saidMs = new Map<string, number>();
  const during = async <T>(what: string, work: () => Promise<T>): Promise<T> => {
    const sinceMs = clock.nowMs();
    const tell = (): void => {
      const nowMs = clock.nowMs();
      if (nowMs - (saidMs.get(what) ?? Number.NEGATIVE_INFINITY) >= AGAIN_MS) {
        saidMs.set(what, nowMs);
        say(`waiting for ${what}: ${Math.round((nowMs - sinceMs) / 1000)} s so far`);
      }
      cancel = clock.after(AGAIN_MS, tell);
    };
    let cancel = clock.after(FIRST_MS, tell);
    try {
      return await work();
    } finally {
      cancel();
    }
  };
  return (name, cloud) => ({
    ...cloud,
    validate: (order, earlier) => during(`${name} ${order.region} to validate the request`, () => cloud.validate(order, earlier)),
    launch: (order, signal) => during(`${name} ${order.region} to launch instances`, () => cloud.launch(order, signal)),
    list: (filter) => during(`${name} ${filter.region} to list instances`, () => cloud.list(filter)),
    terminate: (filter, ids, untilWallMs) =>
      during(`${name} ${filter.region} to terminate instances and release their resources`, () =>
        cloud.terminate(filter, ids, untilWallMs),
      ),
    check: (region) => during(`${name} ${region} to respond`, () => cloud.check(region)),
  });
}
