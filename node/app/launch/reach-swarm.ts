// Reaches the swarm of a launch whose own node is gone, by the paths that this node had. It dials the members, through
// the provider's tunnels where there are any. Instances that cannot be dialed keep dialing their seed, so it then listens
// in the seed's place.

import { join } from 'node:path';
import { type Cloud, isAlive } from '../../../bootstrap/cloud.ts';
import type { FleetComponents, FleetRecord } from '../../../bootstrap/fleet-record.ts';
import { loadIdentity } from '../../adapters/identity.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { isLoopbackAddress, tcpPartsOf } from '../../base/multiaddr.ts';
import { problemsIn } from '../../base/results.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { FolderTarget } from '../control/folder-target.ts';
import { readRememberedSwarm } from '../control/member-file.ts';
import { type ClientRoute, type Contact, contactsOf } from '../control/swarm-client.ts';
import { parseHost } from './host.ts';

/** A node dials a missing seed every five seconds, and its previous attempt may first have to time out. */
const DIAL_IN_MS_MAX = 15_000;
const RETRY_MS = 500;

export interface ReachInit {
  readonly fleet: Pick<FleetComponents, 'clouds' | 'sleep' | 'wallNowMs'>;
  readonly record: FleetRecord;
  readonly runFolder: string;
}

/** Returns the local multiaddr of a tunnel to each of the seeds that runs in the region. */
async function openTunnels(cloud: Cloud | undefined, region: string, runId: string, seeds: readonly Contact[]): Promise<Result<string>[]> {
  if (cloud?.tunnel === undefined) return [];
  const listed = await cloud.list({ region, runId });
  if (!listed.ok) return [listed];
  const opening = seeds.map(async ({ node, addresses: [address = ''] }): Promise<Result<string>[]> => {
    const { host, port } = tcpPartsOf(address);
    const instance = listed.value.find((each) => isAlive(each) && each.privateAddress === host);
    const tunnel = (instance && (await cloud.tunnel?.(instance, port))) ?? ok(null);
    if (!tunnel.ok) return [tunnel];
    return tunnel.value === null ? [] : [ok(`/ip4/127.0.0.1/tcp/${tunnel.value.port}/p2p/${node}`)];
  });
  return (await Promise.all(opening)).flat();
}

/** Returns null if no instance dials this machine, as with a committee. */
function seedRouteOf(runFolder: string, seeds: readonly Contact[]): ClientRoute | null {
  const identity = loadIdentity(join(runFolder, RUN_FILES.nodes, 'seed', 'node.key'));
  if (!identity.ok) return null;
  // The address of an SSH forward precedes the seed's own.
  const address = seeds.find(({ node }) => node === identity.value.nodeId)?.addresses.at(-1) ?? '';
  const { host, port } = tcpPartsOf(address);
  const parsed = parseHost(host);
  if (parsed === null) return null;
  const prefix = isLoopbackAddress(address) ? parsed.multiaddrPrefix : parsed.listenMultiaddrPrefix;
  return { privateKey: identity.value.seed, listen: [`${prefix}/tcp/${port}`] };
}

async function connect({ fleet, runFolder }: ReachInit, route: ClientRoute, waitMs: number): Promise<Result<FolderTarget>> {
  const target = new FolderTarget(runFolder, { route });
  const untilMs = fleet.wallNowMs() + waitMs;
  for (;;) {
    const response = await target.request({ ask: 'members' });
    if (response.ok) return ok(target);
    const isListening = response.problems.every(({ code }) => code === 'QUILT_RUN_OVER');
    if (!isListening || fleet.wallNowMs() >= untilMs) {
      await target.close();
      return response;
    }
    await fleet.sleep(RETRY_MS);
  }
}

/** The caller closes the target. A failure begins with the most specific reason. */
export async function reachSwarm(init: ReachInit): Promise<Result<FolderTarget>> {
  const { fleet, record, runFolder } = init;
  const swarm = readRememberedSwarm(runFolder);
  const seeds = contactsOf(swarm?.ticket ?? { seeds: [] });
  const opening = record.places.map(({ cloud, region }) => openTunnels(fleet.clouds.get(cloud), region, record.runId, seeds));
  const opened = (await Promise.all(opening)).flat();
  const dialed = await connect(init, { tunnels: opened.flatMap((tunnel) => (tunnel.ok ? tunnel.value : [])) }, 0);
  if (dialed.ok) return dialed;
  // A swarm that lost its only seed while forming has no report to wait for.
  const seedRoute = swarm?.list.phase === 'forming' ? null : seedRouteOf(runFolder, seeds);
  if (seedRoute !== null) return connect(init, seedRoute, DIAL_IN_MS_MAX);
  return fail(...problemsIn(opened), ...dialed.problems);
}
