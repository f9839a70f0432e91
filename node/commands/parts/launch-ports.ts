// On which ports rented machines reach this computer: one for the program, one for the mesh. They are the same each
// time, so that they can be opened in a firewall before, and the next pair when another launch here has them. The
// program's port is the one that decides: who listens there first has the mesh port of the same pair, too. Ports that
// were named are taken as they are; for machines on this computer any will do.

import { type AddressInfo, createServer, type Server } from 'node:net';
import { networkInterfaces } from 'node:os';
import { type BundleServer, type BundleServerInit, serveBundle } from '../../../bootstrap/bundle-server.ts';
import type { CloudFinding } from '../../../bootstrap/cloud.ts';
import { fail, ok, type Result } from '../../base/errors.ts';

export const MESH_PORT = 4001;
export const BUNDLE_PORT = 4002;
/** So many launches at a time on one computer. */
const PAIRS = 10;
const PAIR = 2;
const ANYWHERE = '0.0.0.0';

export interface AskedPorts {
  /** As they were named; undefined = whichever is free. */
  readonly meshPort?: number;
  readonly bundlePort?: number;
  /** Whether machines are elsewhere. */
  readonly isFar: boolean;
}

export interface ServedProgram {
  readonly server: BundleServer;
  /** Where the mesh is to listen. */
  readonly meshPort: number;
}

const NO_PORTS = {
  code: 'QUILT_BUNDLE_PORT',
  message: `rented machines must reach this one, and no two ports of ${MESH_PORT} to ${MESH_PORT + PAIRS * PAIR - 1} are free here`,
  hint: 'end what listens there, or choose others with --mesh-port and --bundle-port, and open them',
} as const;

/** Whether one could listen there now. */
const isFree = (port: number, host: string): Promise<boolean> =>
  new Promise((resolve) => {
    const probe = createServer();
    probe.once('error', () => resolve(false));
    probe.listen(port, host, () => probe.close(() => resolve(true)));
  });

/** Distinct ports that are free at this moment, for committee instances on this computer. */
export async function freeLoopbackPorts(count: number): Promise<number[]> {
  const listen = (): Promise<Server> =>
    new Promise((resolve, reject) => {
      const probe = createServer().once('error', reject);
      probe.listen(0, '127.0.0.1', () => resolve(probe));
    });
  const probes = await Promise.all(Array.from({ length: count }, listen));
  const ports = probes.map((probe) => (probe.address() as AddressInfo).port);
  await Promise.all(probes.map((probe) => new Promise((resolve) => probe.close(resolve))));
  return ports;
}

/** Problem: QUILT_BUNDLE_PORT. */
export async function serveProgram(bundle: Omit<BundleServerInit, 'port'>, asked: AskedPorts): Promise<Result<ServedProgram>> {
  const { meshPort, bundlePort, isFar } = asked;
  const pairs = isFar ? Array.from({ length: PAIRS }, (_, index) => index * PAIR) : [0];
  const isFixed = !isFar || bundlePort !== undefined;
  for (const next of pairs) {
    const mesh = meshPort ?? (isFar ? MESH_PORT + next : 0);
    const port = bundlePort ?? (isFar ? BUNDLE_PORT + next : 0);
    const isNamed = meshPort !== undefined && bundlePort !== undefined;
    if (mesh === port && port !== 0 && !isNamed) continue;
    if (isFar && meshPort === undefined && !(await isFree(mesh, bundle.host))) continue;
    const served = await serveBundle({ ...bundle, port });
    if (served.ok) return ok({ server: served.value, meshPort: mesh });
    if (isFixed) return served;
  }
  return fail(NO_PORTS);
}

/** For the launch's first lines: what to open, and why it is not what was opened the last time. */
export function portsLine(host: string, mesh: number, bundle: number, { meshPort, bundlePort }: Omit<AskedPorts, 'isFar'>): string {
  const isNext = meshPort === undefined && bundlePort === undefined && mesh !== MESH_PORT;
  const why = isNext ? `; ${MESH_PORT} or ${BUNDLE_PORT} is taken here` : '';
  return `they fetch the program from ${host}:${bundle} and join at ${host}:${mesh}: both must be open (TCP)${why}`;
}

/** For `doctor`: what a launch would find here. Whether anything between here and the machines is closed it cannot see. */
export async function portsFinding(): Promise<CloudFinding> {
  const name = 'ports of this computer';
  const addresses = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.flatMap(({ family, address }) => (family === 'IPv4' ? address : [])),
  );
  const isBehind = !addresses.some(isPublic);
  for (let next = 0; next < PAIRS * PAIR; next += PAIR) {
    const ports = [MESH_PORT + next, BUNDLE_PORT + next];
    const free = await Promise.all(ports.map((port) => isFree(port, ANYWHERE)));
    if (free.includes(false)) continue;
    const taken = next === 0 ? '' : `${MESH_PORT} or ${BUNDLE_PORT} is taken; `;
    const way = isBehind ? 'it has no public address, so a router must pass both on to it' : 'a firewall must let both in';
    return { name, isOk: true, detail: `${taken}machines reach --host at TCP ${ports.join(' and ')}, which are free here: ${way}` };
  }
  return { name, isOk: false, detail: NO_PORTS.message, remedy: NO_PORTS.hint };
}

/** Of IPv4: not for private networks, carriers, links or loopback (RFC 6890). */
const isPublic = (address: string): boolean =>
  !/^(0|10|127|169\.254|192\.168|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\./.test(address);
