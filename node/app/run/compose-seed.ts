// Starts the first node of a swarm for `run`, `seed` and `launch`. It creates the operator's key and the ticket,
// generates no load, votes, and relays for nodes that cannot be dialed. The three commands differ only in its addresses
// and folders.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { activeProxies } from '../../adapters/proxies.ts';
import { ok, type Result } from '../../base/errors.ts';
import { dropRunFolder, RUN_FILES } from '../../runtime/run-folder.ts';
import { type ComposedNode, type ComposeInit, composeNode, type SwarmSize } from '../compose/compose-node.ts';
import { recordMembers } from '../control/member-file.ts';
import { makeSwarm, makeTicket, type SwarmSecrets, saveOperatorKey } from '../control/operator.ts';
import { programVersion } from '../program-version.ts';

export const SEED_NAME = 'seed';

type SeedLocations = Pick<ComposeInit, 'dataFolder' | 'runFolder' | 'listen' | 'announce'>;

export interface SeedInit
  extends SeedLocations,
    SwarmSize,
    Pick<ComposeInit, 'formMsMax' | 'extrasFolder' | 'artifacts' | 'outputs'>,
    Pick<ComposeInit, 'waitsLongerForCoordinator' | 'isVoter' | 'tunnels' | 'inProcessPeers'> {
  readonly swarm: SwarmSecrets;
  /** Folder for the operator's key, where `stop`, `scale` and the console look for it. */
  readonly folder: string;
  /** Validity of the ticket. Nodes may join for as long as the run lasts. */
  readonly ticketMs: number;
  /** Multiaddrs of a committee. If given, this node dials them, and the ticket names them in place of this node. */
  readonly committee?: readonly string[];
  /** Labels in addition to the name. */
  readonly labels?: Readonly<Record<string, string>>;
  /** Version of the program that the other nodes run, built from the same sources as this one. Default: this build. */
  readonly version?: string;
}

export interface Seed extends ComposedNode {
  readonly swarm: SwarmSecrets;
  readonly ticket: string;
  /** The multiaddrs at which this machine reaches the node. Empty with a committee. */
  readonly localAddresses: readonly string[];
}

export async function composeSeed(init: SeedInit): Promise<Result<Seed>> {
  const { swarm, folder, ticketMs, labels, committee, version = programVersion(), ...node } = init;
  const saved = saveOperatorKey(folder, swarm.operator);
  if (!saved.ok) return saved;
  const composed = await composeNode({
    ...node,
    swarm: { ...swarm, operatorKey: swarm.operator.publicKey },
    version,
    seeds: committee ?? [],
    connector: committee === undefined ? undefined : activeProxies()?.connector,
    labels: { name: SEED_NAME, ...labels },
    price: null,
    role: 'witness',
  });
  if (!composed.ok) return composed;
  const { expectNodes, witnesses, formMsMax: joinWithinMs, isLedBySeed = false, minNodes, coordinatorTimeoutMs } = node;
  const seeds = committee ?? composed.value.addresses();
  const founder = committee === undefined ? undefined : composed.value.node.self;
  const size = { expectNodes, witnesses, isLedBySeed, minNodes, coordinatorTimeoutMs };
  const ticket = makeTicket(swarm, { seeds, founder, ...size, joinWithinMs, validMs: ticketMs, program: version });
  if (!ticket.ok) {
    composed.value.node.signal('now');
    await composed.value.exited;
    return ticket;
  }
  const localAddresses = composed.value.listenAddresses();
  const exited = recordMembers(folder, composed.value.node).then(() => composed.value.exited);
  return ok({ ...composed.value, exited, swarm, ticket: ticket.value, localAddresses });
}

/** Saves the ticket for a console or `status` on another computer. It contains the swarm key, so only the owner may read it. */
export const saveTicket = (folder: string, { ticket }: Seed): void =>
  writeFileSync(join(folder, RUN_FILES.ticket), `${ticket}\n`, { mode: 0o600 });

/** Starts the only seed of a new swarm in a fresh run folder. Deletes the folder if the seed cannot start. */
export async function composeSeedIn(
  folder: string,
  init: Omit<SeedInit, 'swarm' | 'folder' | 'dataFolder' | 'runFolder' | 'witnesses'>,
): Promise<Result<Seed>> {
  const dataFolder = join(folder, RUN_FILES.nodes, 'seed');
  const seed = await composeSeed({ ...init, swarm: makeSwarm(), folder, dataFolder, runFolder: folder, witnesses: 1 });
  if (!seed.ok) dropRunFolder(folder);
  return seed;
}
