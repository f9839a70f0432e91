// The real clock and environment for the scout code, used by scouts, their watchdogs and `quilt-swarm heal`. Programs
// that they start get no QUILT_* variables, because those hold the ticket and the tag of a fault.

import { delimiter, resolve } from 'node:path';
import { childEnvironment, systemPath } from '../../adapters/environment.ts';
import type { HostClock, HostRuntime } from '../../faults/scout/host-runtime.ts';
import { localContainerAccess } from '../container-access.ts';
import { entryPaths } from '../entry-paths.ts';
import { systemClock } from '../system-clock.ts';

/** nft and tc are in folders that cron and some logins omit from PATH. */
const SYSTEM_PATH = '/usr/sbin:/usr/bin:/sbin:/bin';

const { nowMs, after } = systemClock;

const clock: HostClock = {
  nowMs,
  at: (atMs, callback) => after(Math.ceil(atMs - nowMs()), callback),
  until: (atMs, signal) =>
    new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      const cancel = clock.at(signal?.aborted ? 0 : atMs, wake);
      signal?.addEventListener('abort', wake);
    }),
};

export function localHostRuntime(): HostRuntime {
  const environment = Object.fromEntries(Object.entries(childEnvironment()).filter(([name]) => !name.startsWith('QUILT_')));
  environment.PATH = [environment.PATH, systemPath(SYSTEM_PATH)].filter(Boolean).join(':');
  // A watchdog runs in another folder.
  environment.KUBECONFIG &&= environment.KUBECONFIG.split(delimiter)
    .filter(Boolean)
    .map((path) => resolve(path))
    .join(delimiter);
  return { clock, environment, watchdogPath: entryPaths().watchdog, containers: localContainerAccess() };
}
