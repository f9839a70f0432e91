// Chooses the two ports on which cloud instances reach this computer: one for the bundle and one for the mesh. The
// defaults are fixed, so that they can be opened in a firewall in advance, and the next pair is used if either is in use.
// The launch that binds a bundle port also owns that pair's mesh port. Explicit ports are used as given, and local
// instances use any free port.

import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { type BundleServer, type BundleServerInit, serveBundle } from '../../../bootstrap/bundle/server.ts';
import type { CloudFinding } from '../../../bootstrap/cloud.ts';
import { isPrivateIpv4 } from '../../../bootstrap/network-checks.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { MESH_PORT } from '../options/listen-option.ts';

export const BUNDLE_PORT = 4002;
/** Maximum number of concurrent launches on one computer. */
const PORT_PAIRS = 10;
const PORTS_PER_PAIR = 2;
const ALL_INTERFACES = '0.0.0.0';
/** Below the ephemeral range, whose ports the kernel may assign to any socket while an instance is still booting. */
const LOCAL_PORTS = { first: 10_000, count: 10_000 } as const;

export interface RequestedPorts {
  /** Ports from the flags. Undefined selects a free one. */
  readonly meshPort?: number;
  readonly bundlePort?: number;
  /** Whether the instances run on other computers. */
  readonly isRemote: boolean;
}

export interface ServedProgram {
  readonly server: BundleServer;
  /** The port on which the mesh should listen. */
  readonly meshPort: number;
}

const NO_PORTS = {
  code: 'QUILT_BUNDLE_PORT',
  message: `cloud instances must reach this machine, but no pair of ports from ${MESH_PORT} to ${MESH_PORT + PORT_PAIRS * PORTS_PER_PAIR - 1} is free`,
  hint: 'stop the programs that use them, or choose and open other ports with --mesh-port and --bundle-port',
} as const;

/** Whether the port can be bound at this moment. */
const isFree = (port: number, host: string): Promise<boolean> =>
  new Promise((resolve) => {
    const probe = createServer();
    probe.once('error', () => resolve(false));
    probe.listen(port, host, () => probe.close(() => resolve(true)));
  });

/** Returns distinct ports that are currently free, for committee instances on this computer. */
export async function freeLoopbackPorts(count: number): Promise<number[]> {
  // A random start keeps concurrent launches apart.
  const start = randomInt(LOCAL_PORTS.count);
  const ports: number[] = [];
  for (let offset = 0; ports.length < count; offset++) {
    if (offset === LOCAL_PORTS.count) throw new Error(`the committee needs ${count} free TCP ports on 127.0.0.1`);
    const port = LOCAL_PORTS.first + ((start + offset) % LOCAL_PORTS.count);
    if (await isFree(port, '127.0.0.1')) ports.push(port);
  }
  return ports;
}

/** Returns the pairs of a mesh port and a bundle port that a launch tries, in order. Port 0 stands for any free one. */
function candidatePairs({ meshPort, bundlePort, isRemote }: RequestedPorts): [number, number][] {
  if (!isRemote || (meshPort !== undefined && bundlePort !== undefined)) return [[meshPort ?? 0, bundlePort ?? 0]];
  const offsets = Array.from({ length: PORT_PAIRS }, (_, index) => index * PORTS_PER_PAIR);
  const pairs = offsets.map((offset): [number, number] => [meshPort ?? MESH_PORT + offset, bundlePort ?? BUNDLE_PORT + offset]);
  return pairs.filter(([mesh, bundle]) => mesh !== bundle);
}

/** Returns the mesh port and the bundle port that a launch on other computers would use at this moment, or null if none are free. */
export async function likelyPorts(requested: Omit<RequestedPorts, 'isRemote'>, host: string): Promise<number[] | null> {
  for (const [mesh, bundle] of candidatePairs({ ...requested, isRemote: true }))
    if ((await isFree(bundle, host)) && (await isFree(mesh, host))) return [mesh, bundle];
  return null;
}

/** Returns two adjacent ports that are unlikely to be in use on any host, and that no node takes by default. */
export function unusualPortPair(): [number, number] {
  const first = LOCAL_PORTS.first + randomInt(LOCAL_PORTS.count - 1);
  return [first, first + 1];
}

/** Fails with QUILT_BUNDLE_PORT. */
export async function serveProgram(bundle: Omit<BundleServerInit, 'port'>, requested: RequestedPorts): Promise<Result<ServedProgram>> {
  const { meshPort, bundlePort, isRemote } = requested;
  const isFixed = !isRemote || bundlePort !== undefined;
  for (const [mesh, port] of candidatePairs(requested)) {
    const served = await serveBundle({ ...bundle, port });
    if (!served.ok && isFixed) return served;
    if (!served.ok) continue;
    if (!isRemote || meshPort !== undefined || (await isFree(mesh, bundle.host))) return ok({ server: served.value, meshPort: mesh });
    await served.value.close();
  }
  return fail(NO_PORTS);
}

/** Returns the line that lists the ports to open, with the reason if they differ from the defaults. */
export function portsLine(host: string, mesh: number, bundle: number, { meshPort, bundlePort }: Omit<RequestedPorts, 'isRemote'>): string {
  const isFallbackPair = meshPort === undefined && bundlePort === undefined && mesh !== MESH_PORT;
  const note = isFallbackPair ? `; ${MESH_PORT} or ${BUNDLE_PORT} is already in use` : '';
  return `instances download the program from ${host}:${bundle} and join at ${host}:${mesh}: both must be open (TCP)${note}`;
}

/** Reports for `doctor` which ports a launch would use. It cannot detect a firewall between this computer and the instances. */
export async function portsFinding(): Promise<CloudFinding> {
  const name = 'ports of this computer';
  const addresses = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.flatMap(({ family, address }) => (family === 'IPv4' ? address : [])),
  );
  const isBehindNat = addresses.every(isPrivateIpv4);
  for (const ports of candidatePairs({ isRemote: true })) {
    const free = await Promise.all(ports.map((port) => isFree(port, ALL_INTERFACES)));
    if (free.includes(false)) continue;
    const inUseNote = ports[0] === MESH_PORT ? '' : `${MESH_PORT} or ${BUNDLE_PORT} is already in use; `;
    const advice = isBehindNat ? 'this computer has no public address, so a router must forward both' : 'the firewall must allow both';
    return { name, isOk: true, detail: `${inUseNote}instances reach --host on TCP ${ports.join(' and ')}, which are free: ${advice}` };
  }
  return { name, isOk: false, detail: NO_PORTS.message, remedy: NO_PORTS.hint };
}
