// Finds the default of `launch --host`: the address from which existing hosts see this computer connect. It counts only if
// it is one of this computer's own, because otherwise it belongs to a NAT gateway or a jump host.

import { networkInterfaces } from 'node:os';
import type { LaunchRequest } from '../../../bootstrap/launch-request.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { OpenClouds } from './clouds.ts';
import { type LaunchHost, parseHost } from './host.ts';
import { NO_HOST } from './requests.ts';

const isOwnAddress = (text: string): boolean =>
  Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === text));

/**
 * Returns a function that tells whether this computer has lost an address that it has now, as when a VPN reconnects. It
 * cannot tell that of a name or of a NAT gateway's address.
 */
export function watchHostAddress(urlHost: string, isOwn = isOwnAddress): () => boolean {
  const address = urlHost.replace(/^\[|\]$/g, '');
  const isOwnOrUnknown = (): boolean | null => {
    try {
      return isOwn(address);
    } catch {
      // The interfaces cannot be listed without a free file descriptor, or in some sandboxes.
      return null;
    }
  };
  const wasOwn = isOwnOrUnknown() === true;
  return () => wasOwn && isOwnOrUnknown() === false;
}

/** Fails with QUILT_LAUNCH_HOST, or with the reasons why no host could be asked. */
export async function detectHost(clouds: Pick<OpenClouds, 'cloudOf'>, requests: readonly LaunchRequest[]): Promise<Result<LaunchHost>> {
  const seen = new Set<string>();
  for (const { cloud, region } of requests.filter((request) => request.cloud !== 'local')) {
    const addresses = (await clouds.cloudOf(cloud).launcherAddresses?.(region)) ?? fail(NO_HOST);
    if (!addresses.ok) return addresses;
    for (const address of addresses.value) seen.add(address);
  }
  // This computer may itself be one of the hosts, and can use any of its addresses.
  const external = [...seen].filter((each) => parseHost(each)?.isLoopback !== true);
  const [address = ''] = [...external, ...seen];
  const host = external.length <= 1 && isOwnAddress(address) ? parseHost(address) : null;
  if (host !== null) return ok(host);
  const message = `cannot tell at which address the hosts reach this machine: they see its connections come from ${[...seen].join(' and ') || 'an unknown address'}`;
  return fail({ ...NO_HOST, message });
}
