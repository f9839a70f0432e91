// Finds the ssh hosts on which a node cannot start: those that lack a program, and those whose clock is so far ahead that
// they would take the ticket for expired.

import type { CloudError, CloudLaunchRequest } from '../../cloud.ts';
import type { HostResult } from './host-call.ts';
import { CLOCK_SCRIPT, prerequisitesScript } from './host-scripts.ts';
import type { Host } from './inventory.ts';

/** Resolves to null for an unreachable host too, because the next call to it reports that failure. */
export type ReadinessCheck = (host: Host, request: CloudLaunchRequest) => Promise<CloudError | null>;

const notReady = (message: string, hint: string): CloudError => ({ code: 'QUILT_SSH_ORDER', message, hint, cause: 'invalid' });

/** Queries each host only once. */
export function createReadinessCheck(call: (host: Host, script: string) => Promise<HostResult>): ReadinessCheck {
  const responses = new Map<Host, Promise<HostResult>>();
  return async (host, { expiresWallMs, mayBePartial }) => {
    if (mayBePartial) return null;
    const response = responses.get(host) ?? call(host, CLOCK_SCRIPT + prerequisitesScript(host.folder));
    responses.set(host, response);
    const [clockS, ...missing] = (await response).lines;
    if (missing.length > 0) return notReady(`${host.name}: ${missing.join(', ')}`, 'install it on the host');
    const clock = new Date(Number(clockS) * 1000);
    const isExpired = clock.getTime() >= expiresWallMs;
    if (!isExpired) return null;
    const message = `the clock of ${host.name} shows ${clock.toISOString()}, by which the ticket of this run has already expired`;
    return notReady(message, 'set the clocks of the host and of this computer (NTP)');
  };
}
