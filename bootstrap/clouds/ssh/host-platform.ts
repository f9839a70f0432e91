// Finds the architecture of an ssh host, and checks that the program bundle can be packed for it.

import { ARCHITECTURES, type Architecture, defaultArchitecture, linuxPlatform, unameOf } from '../../bundle/platform.ts';
import type { CloudError } from '../../cloud.ts';
import type { HostResult } from './host-call.ts';
import { PLATFORM_SCRIPT } from './host-scripts.ts';
import type { Host } from './inventory.ts';

interface HostPlatform {
  readonly architecture: Architecture;
  /** Why the host cannot be used, or null. */
  readonly mismatch: CloudError | null;
  /** Why the host did not respond, or null. */
  readonly error: CloudError | null;
}

/** An unreachable host counts as a match: the next call to it reports that failure. */
export type PlatformCheck = (host: Host, wanted?: Architecture) => Promise<HostPlatform>;

/** Queries each host only once, because a launch validates its request twice before it starts anything. */
export function createPlatformCheck(call: (host: Host, script: string) => Promise<HostResult>): PlatformCheck {
  const responses = new Map<Host, Promise<HostResult>>();
  return async (host, wanted) => {
    const response = responses.get(host) ?? call(host, PLATFORM_SCRIPT);
    responses.set(host, response);
    const { lines, error } = await response;
    const [uname] = lines;
    const allowed = wanted === undefined ? ARCHITECTURES : [wanted];
    const found = allowed.find((each) => unameOf(linuxPlatform(each)) === uname);
    const architecture = found ?? wanted ?? defaultArchitecture();
    if (uname === undefined || found !== undefined) return { architecture, mismatch: null, error };
    const mismatch: CloudError = {
      code: 'QUILT_SSH_PLATFORM',
      message: `${host.name} is ${uname.replace(/\p{Cc}/gu, '')}, but the launch needs Linux on ${allowed.join(' or ')}`,
      hint: `remove the host from QUILT_SSH_HOSTS or --on${wanted === undefined ? '' : ', or leave out arch='}`,
      cause: 'invalid',
    };
    return { architecture, mismatch, error };
  };
}
