// Checks that an ssh host can run the program bundle, whose runtime and addons are built for Linux on this computer's
// architecture.

import { machine } from 'node:os';
import type { CloudError } from '../../cloud.ts';
import type { HostResult } from './host-call.ts';
import { PLATFORM_SCRIPT } from './host-scripts.ts';
import type { Host } from './inventory.ts';

/** Resolves to null if the host matches. An unreachable host also gives null: the next call to it reports that failure. */
export type PlatformCheck = (host: Host) => Promise<CloudError | null>;

/** Queries each host only once, because a launch validates its request twice before it starts anything. */
export function createPlatformCheck(call: (host: Host, script: string) => Promise<HostResult>): PlatformCheck {
  const expected = `Linux ${machine()}`;
  const responses = new Map<Host, Promise<HostResult>>();
  return async (host) => {
    const response = responses.get(host) ?? call(host, PLATFORM_SCRIPT);
    responses.set(host, response);
    const [platform = expected] = (await response).lines;
    if (platform === expected) return null;
    return {
      code: 'QUILT_SSH_PLATFORM',
      message: `${host.name} is ${platform.replace(/\p{Cc}/gu, '')}, but the program from this computer is for ${expected}`,
      hint: 'launch from a Linux computer with the architecture of the host, or remove the host from QUILT_SSH_HOSTS or --on',
      cause: 'invalid',
    };
  };
}
