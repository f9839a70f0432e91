// Wraps cloud providers to print what is being waited for, because retries and slow instances can otherwise take
// minutes without output. It does not change their behavior. Background calls that no user waits for
// (terminationReasons) print nothing.

import type { Cloud } from '../../../bootstrap/cloud.ts';
import { regionText } from '../../../bootstrap/host-list.ts';
import type { RuntimeClock } from '../../runtime/dependencies.ts';

export interface CloudWaitMessagesInit {
  readonly clock: Pick<RuntimeClock, 'after' | 'nowMs'>;
  readonly print: (text: string) => void;
}

/** Most responses arrive within this time. */
const FIRST_MESSAGE_DELAY_MS = 5_000;
const REPEAT_MS = 60_000;

/** Create one per command, so that concurrent calls with the same description share a line. */
export function createCloudWaitMessages({ clock, print }: CloudWaitMessagesInit): (name: string, cloud: Cloud) => Cloud {
  const printedMs = new Map<string, number>();
  const withWaitMessage = async <T>(description: string, work: () => Promise<T>): Promise<T> => {
    const sinceMs = clock.nowMs();
    const report = (): void => {
      const nowMs = clock.nowMs();
      if (nowMs - (printedMs.get(description) ?? Number.NEGATIVE_INFINITY) >= REPEAT_MS) {
        printedMs.set(description, nowMs);
        print(`waiting for ${description}: ${Math.round((nowMs - sinceMs) / 1000)} s so far`);
      }
      cancel = clock.after(REPEAT_MS, report);
    };
    let cancel = clock.after(FIRST_MESSAGE_DELAY_MS, report);
    try {
      return await work();
    } finally {
      cancel();
    }
  };
  return (name, cloud) => ({
    ...cloud,
    validate: (request, earlier) =>
      withWaitMessage(`${name} ${regionText(request.region)} to validate the request`, () => cloud.validate(request, earlier)),
    launch: (request, signal) =>
      withWaitMessage(`${name} ${regionText(request.region)} to launch instances`, () => cloud.launch(request, signal)),
    list: (filter) => withWaitMessage(`${name} ${regionText(filter.region)} to list instances`, () => cloud.list(filter)),
    terminate: (filter, ids, untilWallMs) =>
      withWaitMessage(`${name} ${regionText(filter.region)} to terminate instances and release their resources`, () =>
        cloud.terminate(filter, ids, untilWallMs),
      ),
    check: (region) => withWaitMessage(`${name} ${regionText(region)} to respond`, () => cloud.check(region)),
  });
}
