// Decides how existing hosts reach this computer when `launch` has no --host. The address from which they see it connect
// counts only if it is its own, and not that of a NAT gateway or a jump host. Each host then tries to connect to the ports of
// the launch. Those that cannot get port forwards through their SSH connection.

import { randomBytes } from 'node:crypto';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Forwarding, LauncherProbe } from '../../../bootstrap/cloud.ts';
import type { LaunchRequest } from '../../../bootstrap/launch-request.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { orNull } from '../../base/results.ts';
import type { OpenClouds } from './clouds.ts';
import { type LaunchHost, parseHost } from './host.ts';
import { likelyPorts, type RequestedPorts, unusualPortPair } from './ports.ts';
import { LOOPBACK, NO_HOST } from './requests.ts';

const isOwnAddress = (text: string): boolean =>
  Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === text));

/**
 * Returns a function that tells whether this computer has lost an address that it has now, as when a VPN reconnects. It
 * cannot tell that of a name or of a NAT gateway's address.
 */
export function watchHostAddress(urlHost: string, isOwn = isOwnAddress): () => boolean {
  const address = urlHost.replace(/^\[|\]$/g, '');
  // The interfaces cannot be listed without a free file descriptor, or in some sandboxes.
  const isOwnOrUnknown = (): boolean | null => orNull(() => isOwn(address));
  const wasOwn = isOwnOrUnknown() === true;
  return () => wasOwn && isOwnOrUnknown() === false;
}

/** Fails with QUILT_LAUNCH_HOST, or with the reasons why no host could be asked. */
export async function detectHost(clouds: Clouds, requests: readonly LaunchRequest[]): Promise<Result<LaunchHost>> {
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

export const FORWARDING_LINE = 'some or all hosts cannot connect to this machine, so they reach it through SSH port forwarding';

export interface ReturnPath {
  readonly host?: LaunchHost | undefined;
  /** Its ports are chosen later, when this computer listens. */
  readonly forwarding?: Forwarding | undefined;
}

type Clouds = Pick<OpenClouds, 'cloudOf'>;
type PortFlags = Omit<RequestedPorts, 'isRemote'>;

const THROUGH_FORWARDS_ONLY: ReturnPath = { host: parseHost(LOOPBACK) ?? undefined, forwarding: { ports: [], directHosts: [] } };

const listen = (server: Server, port: number, host: string): Promise<boolean> =>
  new Promise((resolve) => server.once('error', () => resolve(false)).listen(port, host, () => resolve(true)));

/** Serves a random text on the ports while `use` runs. Resolves to null if they are taken, which the launch reports later. */
async function withProbe<T>(host: LaunchHost, flags: PortFlags, use: (probe: LauncherProbe) => Promise<T>): Promise<T | null> {
  const ports = await likelyPorts(flags, host.listenHost);
  if (ports === null) return null;
  const body = randomBytes(16).toString('hex');
  const servers = ports.map((port) => ({ port, server: createServer((_request, response) => response.end(body)) }));
  try {
    const listening = await Promise.all(servers.map(({ port, server }) => listen(server, port, host.listenHost)));
    if (listening.includes(false)) return null;
    return await use({ body, urls: servers.map(({ server }) => `http://${host.urlHost}:${(server.address() as AddressInfo).port}/`) });
  } finally {
    for (const { server } of servers) server.close().closeAllConnections();
  }
}

/** Fails as `detectHost` does, unless every remote provider can forward. */
export async function findReturnPath(clouds: Clouds, requests: readonly LaunchRequest[], flags: PortFlags): Promise<Result<ReturnPath>> {
  const remote = requests.filter(({ cloud }) => cloud !== 'local');
  const regions = [...new Map(remote.map((request) => [`${request.cloud} ${request.region}`, request])).values()];
  const detected = await detectHost(clouds, requests);
  if (!detected.ok) {
    const canForward = regions.every(({ cloud }) => clouds.cloudOf(cloud).probeLauncher !== undefined);
    return canForward && detected.problems.every(({ code }) => code === NO_HOST.code) ? ok(THROUGH_FORWARDS_ONLY) : detected;
  }
  const host = detected.value;
  const results = await withProbe(host, flags, (probe) =>
    Promise.all(regions.map(async ({ cloud, region }) => [...((await clouds.cloudOf(cloud).probeLauncher?.(region, probe)) ?? [])])),
  );
  const hosts = results?.flat() ?? [];
  const directHosts = hosts.flatMap(([name, isReached]) => (isReached ? name : []));
  if (directHosts.length === hosts.length) return ok({ host });
  return ok(directHosts.length === 0 ? THROUGH_FORWARDS_ONLY : { host, forwarding: { ports: [], directHosts } });
}

export interface SeedRoutes {
  /** The seed's multiaddrs and the bundle server's origins. An instance tries each. */
  readonly announce: string[];
  readonly origins: string[];
  readonly forwarding: Forwarding | undefined;
}

/** Returns the addresses at which the instances reach this computer's two ports. */
export function seedRoutesOf(
  { host, forwarding }: ReturnPath,
  { meshPort, bundlePort, hasLocalInstances }: { meshPort: number; bundlePort: number; hasLocalInstances: boolean },
): SeedRoutes {
  const announce = host === undefined ? [] : [`${host.multiaddrPrefix}/tcp/${meshPort}`];
  const origins = [`http://${host?.urlHost ?? LOOPBACK}:${bundlePort}`];
  if (forwarding === undefined) return { announce, origins, forwarding };
  // A host's own node listens on the usual mesh port.
  const [hostMeshPort, hostBundlePort] = unusualPortPair();
  const ports = [
    { hostPort: hostMeshPort, launcherPort: meshPort },
    { hostPort: hostBundlePort, launcherPort: bundlePort },
  ];
  const hasDirectUsers = hasLocalInstances || forwarding.directHosts.length > 0;
  // The forwarded address is first, because a host without forwards refuses it at once, whereas a firewall causes a timeout.
  return {
    announce: [`/ip4/${LOOPBACK}/tcp/${hostMeshPort}`, ...(hasDirectUsers ? announce : [])],
    origins: [`http://${LOOPBACK}:${hostBundlePort}`, ...(hasDirectUsers ? origins : [])],
    forwarding: { ...forwarding, ports },
  };
}
