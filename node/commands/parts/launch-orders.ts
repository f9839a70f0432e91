// Turns the instances of a launch into orders for their providers: what each instance does when it boots, how it is
// reached, and what it may cost. No provider is contacted here; launch.ts and launch-committee.ts place the orders.

import type { BundlePaths } from '../../../bootstrap/bundle-server.ts';
import type { CloudType, LaunchOrder } from '../../../bootstrap/cloud.ts';
import { type BootInit, bootScript, type CommonBoot, type DownloadBoot, renderUserData } from '../../../bootstrap/cloud-init.ts';
import type { FleetPart } from '../../../bootstrap/fleet-record.ts';
import { BOOT_FOLDER } from '../../../bootstrap/kill-timer.ts';
import type { MachineRequest } from '../../../bootstrap/launch-request.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { OpenClouds } from './clouds.ts';
import { priceFlags } from './launch-cost.ts';
import { isFar, mayBeSpot } from './launch-layout.ts';
import { BUNDLE_PORT, MESH_PORT } from './launch-ports.ts';

export interface OrderFlags {
  readonly meshPort: number;
  readonly image?: string;
  readonly reserveAddresses?: boolean;
}

export const NO_HOST: Problem = {
  code: 'QUILT_LAUNCH_HOST',
  message: 'rented machines must reach this one: under which address?',
  hint: `--host with the public address or name; TCP ports ${MESH_PORT} and ${BUNDLE_PORT} must be open there. With --committee 1, 3 or 5, this machine needs neither`,
};

/** On one computer nobody else needs to reach the nodes. */
export const LOOPBACK = '127.0.0.1';

export interface OrderInit {
  readonly runId: string;
  readonly userData: string;
  readonly lifeMs: number;
  readonly flags: OrderFlags;
}

/** `name` distinguishes the orders of a run at one provider. */
export function orderOf(request: MachineRequest, name: number | string, { runId, userData, lifeMs, flags }: OrderInit): LaunchOrder {
  const { cloud, region, zones, machineTypes, count, markets, dataGB } = request;
  return {
    runId,
    orderId: `${cloud}-${name}`,
    expiresWallMs: wallNowMs() + lifeMs,
    region,
    zones,
    machineTypes,
    count,
    markets,
    image: flags.image ?? null,
    userData,
    address: flags.reserveAddresses ? 'reserved' : 'ephemeral',
    meshPort: flags.meshPort,
    wallMsMax: lifeMs,
    ...(dataGB === undefined ? {} : { dataGB }),
  };
}

/** What all orders of a run share. */
export interface OrderContext {
  readonly clouds: Pick<OpenClouds, 'typeOf'>;
  readonly runId: string;
  readonly flags: OrderFlags;
  readonly lifeMs: number;
  /** Of the bundle. */
  readonly sha256: string;
  /** Further words for `join`, the same for all machines. */
  readonly moreFlags: readonly string[];
}

/** `listen`: the multiaddr on which the node listens, or null to leave that to the provider and to `join`. */
export function commonBoot(context: OrderContext, request: MachineRequest, listen: string | null): CommonBoot {
  const { clouds, flags, lifeMs, sha256, moreFlags } = context;
  const { cloud, region, machineTypes, isSeed } = request;
  const type = clouds.typeOf(cloud);
  const isSpot = mayBeSpot(request) && type.markets.includes('spot');
  return {
    bundleSha256: sha256,
    killAfterS: Math.ceil(lifeMs / 1000),
    isDeletedByVendor: type.selfEnd === 'max-run-duration',
    labels: { vendor: cloud, region },
    joinFlags: [
      ...type.joinFlags(machineTypes[0] as string),
      ...(listen === null ? [] : ['--listen', listen]),
      ...priceFlags(request, flags.reserveAddresses === true, wallNowMs()),
      ...(isSeed ? ['--as-seed'] : []),
      // A provider can reclaim many spot instances at once, and a majority of the voters with them.
      ...((isSpot && !isSeed) || request.isSpare ? ['--spare'] : []),
      ...(isSpot && type.hasNotice === true ? ['--watch-notice', cloud] : []),
      ...moreFlags,
    ],
    folder: type.boot === 'script' ? 'machine' : BOOT_FOLDER,
  };
}

export const userDataOf = (type: CloudType, boot: BootInit): Result<string> =>
  type.boot === 'script' ? ok(bootScript(boot)) : renderUserData(boot, type.userDataBytesMax);

export interface PartsInit extends OrderContext {
  readonly requests: readonly MachineRequest[];
  readonly ticket: string;
  readonly paths: BundlePaths;
  /** The servers of the bundle, as http://HOST:PORT. The first is the tracker of the request's instances. */
  readonly originsOf: (request: MachineRequest) => readonly string[];
}

/** One order for each request. */
export function partsOf(init: PartsInit): Result<FleetPart[]> {
  const { clouds, requests, runId, flags, lifeMs } = init;
  const parts: FleetPart[] = [];
  const problems: Problem[] = [];
  for (const [index, request] of requests.entries()) {
    const userData = userDataOf(clouds.typeOf(request.cloud), downloadBoot(init, request));
    if (userData.ok)
      parts.push({ cloud: request.cloud, order: orderOf(request, index, { runId, userData: userData.value, lifeMs, flags }) });
    else problems.push(...userData.problems);
  }
  return problems.length === 0 ? ok(parts) : fail(...problems);
}

function downloadBoot(init: PartsInit, request: MachineRequest): DownloadBoot {
  const { clouds, requests, flags, ticket, paths, originsOf } = init;
  const { meshPort } = flags;
  const origins = originsOf(request);
  const { path, ...hashes } = paths.spread;
  const trackerUrl = `${origins[0]}${path}`;
  // The provider's firewall opens the mesh port. Without one, nodes dial out and are reached through the seeds.
  const isReached = clouds.typeOf(request.cloud).boot === 'cloud-init' && meshPort > 0;
  // Until the node listens on its port, the bundle is served there. Instances that all share this computer take any port.
  const localListen = isFar(requests) ? null : `${LOOPBACK}:0`;
  return {
    ...commonBoot(init, request, isReached ? `/ip4/0.0.0.0/tcp/${meshPort}` : null),
    ticket,
    bundleUrls: origins.map((origin) => `${origin}${paths.path}`),
    spread: { url: trackerUrl, ...hashes, listen: isReached ? `0.0.0.0:${meshPort}` : localListen },
    ...(isReached ? { announce: { url: `${trackerUrl}/address`, port: meshPort } } : {}),
  };
}
