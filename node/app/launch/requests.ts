// Builds the provider requests of a launch: each instance's boot script, addresses and price. No provider is contacted
// here; launch.ts and committee.ts submit the requests.

import type { BundlePaths } from '../../../bootstrap/bundle/server.ts';
import type { CloudLaunchRequest, CloudType } from '../../../bootstrap/cloud.ts';
import {
  type BootInit,
  bootScript,
  type CommonBoot,
  containerScript,
  type DownloadBoot,
  renderUserData,
  SCRIPT_FOLDER,
} from '../../../bootstrap/cloud-init.ts';
import type { FleetPart } from '../../../bootstrap/fleet-record.ts';
import { isHostList, SSH } from '../../../bootstrap/host-list.ts';
import { BOOT_FOLDER } from '../../../bootstrap/kill-timer.ts';
import { addressModeOf, type InstanceRequest } from '../../../bootstrap/launch-request.ts';
import { isOneCluster, isPodRequest } from '../../../bootstrap/pod-request.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { ok, type Problem, type Result } from '../../base/errors.ts';
import { allResults } from '../../base/results.ts';
import { outputEnvironment } from '../compose/outputs.ts';
import { MESH_PORT } from '../options/listen-option.ts';
import type { OpenClouds } from './clouds.ts';
import { priceFlags } from './cost.ts';
import { hasRemoteInstances, mayBeSpot } from './layout.ts';
import { BUNDLE_PORT } from './ports.ts';
import type { LaunchFlags } from './types.ts';

export type LaunchRequestFlags = Pick<LaunchFlags, 'meshPort'> & Partial<LaunchFlags>;

export const NO_HOST: Problem = {
  code: 'QUILT_LAUNCH_HOST',
  message: 'cloud instances need an address at which they can reach this machine',
  hint: `set --host to its public address or name, and open TCP ports ${MESH_PORT} and ${BUNDLE_PORT}. With --committee 1, 3 or 5, neither is needed`,
};

/** Nodes on a single computer need not be reachable from outside. */
export const LOOPBACK = '127.0.0.1';

export interface LaunchRequestInit extends Pick<LaunchRequestContext, 'runId' | 'lifeMs' | 'flags'> {
  readonly userData: string;
}

/** Only cloud instances run as root, which a port below 1024 requires. */
export const isCloudCommittee = (request: InstanceRequest): boolean =>
  request.isCommittee === true && !['local', SSH].includes(request.cloud) && !isPodRequest(request);

export const proxiedPortOf = (request: InstanceRequest, { proxiedPort }: LaunchRequestFlags): number | undefined =>
  isCloudCommittee(request) ? proxiedPort : undefined;

/** `name` distinguishes the requests of a run at one provider. */
export function toCloudLaunchRequest(
  request: InstanceRequest,
  name: number | string,
  { runId, userData, lifeMs, flags }: LaunchRequestInit,
): CloudLaunchRequest {
  const { cloud, region, zones, machineTypes, count, markets, dataGB, settings } = request;
  return {
    ...settings,
    runId,
    orderId: `${cloud}-${name}`,
    expiresWallMs: wallNowMs() + lifeMs,
    region,
    zones,
    machineTypes,
    count,
    markets,
    image: settings?.image ?? flags.image ?? null,
    userData,
    address: addressModeOf(request, flags.reserveAddresses),
    meshPort: proxiedPortOf(request, flags) ?? flags.meshPort,
    wallMsMax: lifeMs,
    joinMsMax: flags.joinWithin,
    ...(cloud === SSH && flags.forwarding !== undefined && { forwarding: flags.forwarding }),
    ...(flags.minNodes === undefined ? {} : { mayBePartial: true }),
    ...(flags.ignoreChecks ? { ignoresChecks: true } : {}),
    ...(dataGB === undefined ? {} : { dataGB }),
  };
}

/** Values that all launch requests of a run share. */
export interface LaunchRequestContext {
  readonly clouds: Pick<OpenClouds, 'typeOf'>;
  readonly runId: string;
  readonly flags: LaunchRequestFlags;
  readonly lifeMs: number;
  /** Hash of the bundle. */
  readonly sha256: string;
  /** Extra `join` arguments for all instances. */
  readonly extraJoinArgs: readonly string[];
}

/** `listen` is the node's listen multiaddr, or null to leave it to the provider and to `join`. */
export function commonBoot(context: LaunchRequestContext, request: InstanceRequest, listen: string | null): CommonBoot {
  const { clouds, flags, lifeMs, sha256, extraJoinArgs } = context;
  const { cloud, region, machineTypes, isSeed } = request;
  const type = clouds.typeOf(cloud);
  const isSpot = mayBeSpot(request) && type.markets.includes('spot');
  return {
    bundleSha256: sha256,
    killAfterS: Math.ceil(lifeMs / 1000),
    isDeletedByProvider: type.selfTermination === 'max-run-duration',
    labels: { vendor: cloud, region: isHostList(region) ? 'hosts' : region },
    joinFlags: [
      ...type.joinFlags(machineTypes[0] as string),
      ...(listen === null ? [] : ['--listen', listen]),
      ...priceFlags(request, flags, wallNowMs()),
      ...(isSeed ? ['--as-seed'] : []),
      // A provider can reclaim many spot instances at once, and a majority of the voters with them.
      ...((isSpot && !isSeed) || request.isSpare ? ['--non-voter'] : []),
      ...(isSpot && type.hasInterruptionNotice === true ? ['--watch-interruption', cloud] : []),
      ...extraJoinArgs,
    ],
    environment: outputEnvironment(flags),
    folder: type.boot === 'cloud-init' ? BOOT_FOLDER : SCRIPT_FOLDER,
  };
}

export const userDataOf = (type: CloudType, boot: BootInit): Result<string> =>
  type.boot === 'cloud-init'
    ? renderUserData(boot, type.userDataBytesMax)
    : ok((type.boot === 'script' ? bootScript : containerScript)(boot));

export interface FleetPartsInit extends LaunchRequestContext {
  readonly requests: readonly InstanceRequest[];
  /** The committee, if it serves the program. */
  readonly committee?: readonly InstanceRequest[];
  readonly ticket: string;
  readonly paths: BundlePaths;
  /** Returns the bundle servers, as http://HOST:PORT. The first is the tracker for the request's instances. */
  readonly originsOf: (request: InstanceRequest) => readonly string[];
}

/** Returns one fleet part per request. */
export function fleetPartsOf(init: FleetPartsInit): Result<FleetPart[]> {
  const { clouds, requests, runId, flags, lifeMs } = init;
  const parts = requests.map((request, index): Result<FleetPart> => {
    const userData = userDataOf(clouds.typeOf(request.cloud), downloadBoot(init, request));
    if (!userData.ok) return userData;
    const launchRequest = toCloudLaunchRequest(request, index, { runId, userData: userData.value, lifeMs, flags });
    return ok({ cloud: request.cloud, request: launchRequest });
  });
  return allResults(parts);
}

function downloadBoot(init: FleetPartsInit, request: InstanceRequest): DownloadBoot {
  const { clouds, requests, flags, ticket, paths, originsOf, committee = [] } = init;
  const { meshPort } = flags;
  const origins = originsOf(request);
  const { path, ...hashes } = paths.spread;
  const trackerUrl = `${origins[0]}${path}`;
  // The provider's firewall opens the mesh port. Each node finds out by dial-back whether it needs a relay anyway.
  // A tracker outside the cluster of a pod sees only the address of a NAT gateway.
  const isBesideTracker = committee.length > 0 && isOneCluster([request, ...committee]);
  const isReachable = (clouds.typeOf(request.cloud).boot === 'cloud-init' || isBesideTracker) && meshPort > 0;
  // The bundle is served on the mesh port until the node listens there. Instances that share this computer use any free
  // port.
  const localListen = hasRemoteInstances(requests) ? null : `${LOOPBACK}:0`;
  return {
    ...commonBoot(init, request, isReachable ? `/ip4/0.0.0.0/tcp/${meshPort}` : null),
    ticket,
    keepsProgram: flags.keepProgram === true && request.cloud === SSH,
    bundleUrls: origins.map((origin) => `${origin}${paths.path}`),
    spread: { url: trackerUrl, ...hashes, listen: isReachable ? `0.0.0.0:${meshPort}` : localListen },
  };
}
