// Says who is waited for when a vendor takes its time: a call that is tried again and again, or machines that go slowly,
// would otherwise be minutes without a word. It changes nothing of what the clouds do. What is asked beside a run, with
// nobody waiting for it (whyEnded), says nothing.

import type { Cloud } from '../../../bootstrap/cloud.ts';
import type { RuntimeClock } from '../../runtime/components.ts';

export interface SlowCloudsInit {
  readonly clock: Pick<RuntimeClock, 'after' | 'nowMs'>;
  readonly say: (text: string) => void;
}

/** Most answers are here by then. */
const FIRST_MS = 5_000;
const AGAIN_MS = 60_000;

/** One for all clouds of a command: calls that wait for the same are one line. */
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
    validate: (order, earlier) => during(`${name} ${order.region} to check the order`, () => cloud.validate(order, earlier)),
    launch: (order, signal) => during(`${name} ${order.region} to give machines`, () => cloud.launch(order, signal)),
    list: (filter) => during(`${name} ${filter.region} to list machines`, () => cloud.list(filter)),
    terminate: (filter, ids, untilWallMs) =>
      during(`${name} ${filter.region} to end machines and what was made around them`, () => cloud.terminate(filter, ids, untilWallMs)),
    check: (region) => during(`${name} ${region} to answer`, () => cloud.check(region)),
  });
}
