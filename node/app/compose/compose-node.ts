// Assembles a node from its real components: data folder, identity, store, log, mesh, workers and control socket.
// `seed`, `join` and `run` all use it. Environment errors (a locked or full folder, a port in use, another user's key)
// are returned as problems before the node starts.

import { createHash, randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { Ticket } from '../../../bootstrap/ticket.ts';
import { wallNowMs } from '../../adapters/clock.ts';
import { loadOrMakeIdentity, verifyByKey, verifyByNode } from '../../adapters/identity.ts';
import { createLogger } from '../../adapters/logger.ts';
import { InProcessMesh, type InProcessPeers } from '../../adapters/mesh/in-process.ts';
import type { Mesh, MeshInit, MeshListen } from '../../adapters/mesh/types.ts';
import { unresolvedHosts } from '../../adapters/name-lookup.ts';
import { readSentBytes } from '../../adapters/network-bytes.ts';
import { openFilesMax } from '../../adapters/open-files.ts';
import type { Connector } from '../../api/outbound.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { isLoopbackAddress } from '../../base/multiaddr.ts';
import { bootId } from '../../base/programs/boot-id.ts';
import { orNull } from '../../base/results.ts';
import { isSignedCommand } from '../../core/codec/command-signing.ts';
import { createEntryCodec } from '../../core/codec/entry-codec.ts';
import { createMessageCodec } from '../../core/codec/message-codec.ts';
import { COORDINATOR_TIMEOUT_MS, isLargeSwarm, type NodeConfig, timingFor } from '../../core/config.ts';
import type { Capabilities, NodeRole } from '../../core/messages.ts';
import { createMachineMeter } from '../../faults/scout/meters/load-machine.ts';
import { PLUGIN_TYPE } from '../../plan/scenario-types.ts';
import type { MachinePrice } from '../../results/measure/spending.ts';
import { serveControl, socketPathOf } from '../../runtime/control.ts';
import type { SpawnWorker } from '../../runtime/dependencies.ts';
import type { ReadScenario } from '../../runtime/load-run.ts';
import { makeFolder } from '../../runtime/make-folder.ts';
import type { ArtifactsOptions } from '../../runtime/node-artifacts.ts';
import type { NodeExit, NodeProcess, NodeProcessInit } from '../../runtime/node-contract.ts';
import { endpointTypeNames } from '../../runtime/registry/endpoint-registry.ts';
import { openRunFolder } from '../../runtime/run-folder.ts';
import { machineMemoryBytes } from '../../runtime/telemetry/machine-limits.ts';
import type { OutputsOptions } from '../../runtime/telemetry/node-outputs.ts';
import { createSpendMeter } from '../../runtime/telemetry/spend-meter.ts';
import { type EarlyWorkers, startWorkersEarly } from '../../runtime/worker-pool/early-workers.ts';
import { createWorkerSpawner, type IdleWorker } from '../../runtime/worker-pool/worker-process.ts';
import { entryPaths } from '../entry-paths.ts';
import { summaryText } from '../run-report.ts';
import { systemClock } from '../system-clock.ts';
import { bufferedHandlers } from './buffered-handlers.ts';
import { defaultNodeName } from './default-name.ts';
import { openNodeStore, tryInFolder } from './node-store.ts';
import { limitYoungGeneration } from './young-generation.ts';

/**
 * Time without a coordinator after which a node with `waitsLongerForCoordinator` exits. It covers a laptop that lost
 * its network or a machine being migrated.
 */
const ISOLATED_MS_MAX = 60_000;

/** Up to this many nodes, a seed that is the only voter (and so holds no lease) skips the statistics thread and its startup time. */
const UNTHREADED_NODES_MAX = 50;

export type SwarmSize = Pick<Ticket, 'expectNodes' | 'witnesses' | 'isLedBySeed' | 'minNodes' | 'coordinatorTimeoutMs'>;

export interface ComposeInit extends SwarmSize {
  /**
   * Waits longer for a coordinator. For a node that carries no load and shows the run to users, or that exits with the
   * seed's process anyway.
   */
  readonly waitsLongerForCoordinator?: boolean;
  readonly swarm: { readonly swarmId: string; readonly swarmKey: Uint8Array; readonly operatorKey: Uint8Array };
  /** Peer ID of the node that leads the first term. Default: this node. */
  readonly founder?: string | undefined;
  /** Multiaddrs of the nodes to dial first. Empty for the first seed. */
  readonly seeds: readonly string[];
  /** Set if all expected nodes of the swarm are in this process, and share this map. */
  readonly inProcessPeers?: InProcessPeers | undefined;
  /** See MeshInit. */
  readonly tunnels?: readonly string[];
  readonly connector?: Connector | undefined;
  readonly dataFolder: string;
  /** Receives the log entries, and the report if this node coordinates. */
  readonly runFolder: string;
  readonly listen: MeshListen;
  readonly announce: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  /** Price of this node's machine, or null if it is free or unknown. */
  readonly price: MachinePrice | null;
  readonly role: NodeRole;
  /** Cores that a load node may use. Fractional if several nodes share the machine. */
  readonly cores?: number;
  readonly workers?: number;
  /** Further workers, which start only if the others become busy. */
  readonly spareWorkers?: number | undefined;
  /** Set if the caller has already started the workers. It must close them if the node does not start. */
  readonly earlyWorkers?: EarlyWorkers;
  /** This node only dials, and announces its relays. */
  readonly isRelayed?: boolean;
  /** False for a node that must never be a voter, such as a spot instance. Scouts never vote. */
  readonly isVoter?: boolean;
  /** If the swarm has not formed within this time, all nodes exit with 113. */
  readonly formMsMax: number;
  readonly version: string;
  /** Folder of the --with files. */
  readonly extrasFolder?: string | null | undefined;
  readonly artifacts?: ArtifactsOptions;
  readonly outputs?: OutputsOptions | undefined;
  /** For a scout: its host meters and its fault executor. */
  readonly host?: Required<Pick<NodeProcessInit, 'ownSeries' | 'scout'>>;
}

export interface ComposedNode extends Pick<Mesh, 'addresses' | 'listenAddresses' | 'seedState'> {
  readonly node: NodeProcess;
  /** Resolves after the control socket is closed and the workers have exited. */
  readonly exited: Promise<NodeExit>;
}

/** Converts the installed memory for the node's capabilities. Free memory is not reported, because it depends on other processes. */
const BYTES_PER_MB = 1024 * 1024;

/** Counts the starts with this folder, so that peers can distinguish a restarted node's hello from its old one. */
function nextIncarnation(folder: string): number {
  const path = join(folder, 'incarnation');
  const last = Number(orNull(() => readFileSync(path, 'utf8'))) || 0;
  writeFileSync(path, String(last + 1), { flush: true });
  return last + 1;
}

async function capabilitiesOf({ role, cores = 0, labels: given }: ComposeInit, nodeId: string): Promise<Capabilities> {
  // A scout is named by its `host` label.
  const labels = role === 'scout' ? given : { name: defaultNodeName(hostname(), nodeId), ...given };
  const memoryMb = Math.round(machineMemoryBytes() / BYTES_PER_MB);
  if (role !== 'load') return { types: [], cores: 0, memoryMb, capacityMillicores: 0, labels };
  return { types: [...(await endpointTypeNames()), PLUGIN_TYPE], cores, memoryMb, capacityMillicores: Math.round(cores * 1000), labels };
}

/** Containers and pods share the ID of their host. It differs between swarms, so it reveals nothing about the machine. */
const machineIdIn = (swarmId: string): string =>
  createHash('sha256')
    .update(`${swarmId} ${bootId() || hostname()}`)
    .digest('hex')
    .slice(0, 16);

export const workerSpawnerFor = (dataFolder: string, cores = 1, idleWorker?: IdleWorker): SpawnWorker =>
  createWorkerSpawner(
    {
      scriptPath: entryPaths().worker,
      logPath: join(dataFolder, 'workers.log'),
      runtimePath: process.execPath,
      sharesCore: cores < 1,
    },
    idleWorker,
  );

const meshSettingsOf = (init: ComposeInit) => ({
  listen: init.listen,
  announce: init.announce,
  seeds: init.seeds,
  tunnels: init.tunnels,
  connector: init.connector,
  relay: init.role === 'witness' || membershipConfigOf(init).voter,
  relayed: init.isRelayed === true,
});

async function openMesh({ inProcessPeers }: ComposeInit, self: string, init: MeshInit): Promise<Result<Omit<Mesh, 'disconnect'>>> {
  if (inProcessPeers !== undefined) return InProcessMesh.join(inProcessPeers, self, init);
  return (await import('../../adapters/mesh.ts')).createMesh(init);
}

export async function composeNode(init: ComposeInit): Promise<Result<ComposedNode>> {
  const { swarm, dataFolder } = init;
  const folderProblem = tryInFolder(dataFolder, () => makeFolder(join(dataFolder, 'work'), 0o700));
  if (folderProblem !== null) return fail(folderProblem);
  const identity = loadOrMakeIdentity(join(dataFolder, 'node.key'));
  if (!identity.ok) return identity;
  const self = identity.value;
  const entryCodec = createEntryCodec(swarm.swarmId);
  // The nodes of a local run share one disk, so they need no reserve for a handover.
  const isLocalRun = init.isLedBySeed === true && init.seeds.every(isLoopbackAddress);
  const store = await openNodeStore(dataFolder, swarm.swarmId, entryCodec, !isLocalRun);
  if (!store.ok) return store;
  // Write the PID only after the store is locked, because another process may own the folder.
  const pidProblem = tryInFolder(dataFolder, () => writeFileSync(join(dataFolder, 'pid'), `${process.pid}\n`));
  if (pidProblem !== null) {
    await store.value.close();
    return fail(pidProblem);
  }
  const workerCount = init.role === 'load' ? (init.workers ?? 0) : 0;
  const workers = init.earlyWorkers ?? startWorkersEarly(workerSpawnerFor(dataFolder, init.cores), workerCount);
  // Imported here, so that the workers load their code in parallel.
  const { startNode } = await import('../../runtime/node-process.ts');
  const log = createLogger({ path: join(dataFolder, 'node.log'), fields: { node: self.nodeId.slice(-6) } });
  const handlers = bufferedHandlers();
  const mesh = await openMesh(init, self.nodeId, {
    privateKey: self.seed,
    swarmKey: swarm.swarmKey,
    swarmId: swarm.swarmId,
    ...meshSettingsOf(init),
    handlers,
  });
  if (!mesh.ok) {
    await Promise.all([store.value.close(), workers.close(systemClock)]);
    return mesh;
  }
  await mesh.value.addressesSettled();
  const config: NodeConfig = {
    self: self.nodeId,
    ...membershipConfigOf(init),
    founder: init.founder ?? self.nodeId,
    capabilities: await capabilitiesOf(init, self.nodeId),
    addresses: mesh.value.addresses(),
    version: init.version,
    machine: machineIdIn(swarm.swarmId),
    ...timingConfigOf(init),
    isSingleProcess: init.inProcessPeers !== undefined,
    randomSeed: randomBytes(4).readUInt32LE(),
    incarnation: nextIncarnation(dataFolder),
    seal: (draft) => entryCodec.seal(draft, (hash) => self.sign(hash)),
    verifyCommand: (command) =>
      isSignedCommand(swarm.swarmId, command, (bytes, signature) => verifyByKey(swarm.operatorKey, bytes, signature)),
  };
  const node = startNode({
    swarmId: swarm.swarmId,
    privateKey: self.seed,
    swarmKey: swarm.swarmKey,
    config,
    restored: await store.value.restore(self.nodeId),
    clock: systemClock,
    log,
    mesh: mesh.value,
    store: store.value,
    codec: createMessageCodec(entryCodec),
    verifyEntry: (entry) => entryCodec.isSigned(entry, verifyByNode),
    dataFolder,
    runFolder: openRunFolder(init.runFolder),
    spawnWorker: workers.spawn,
    workerCount,
    spareWorkers: init.spareWorkers,
    openFilesMax: openFilesMax(),
    unresolvedHosts,
    readScenario: readScenarioLazily,
    extrasFolder: init.extrasFolder ?? undefined,
    renderSummary: summaryText,
    statisticsPath: isUnthreaded(init) ? undefined : entryPaths().statistics,
    ownSeries: ownSeriesOf(init),
    artifacts: init.artifacts,
    outputs: init.outputs,
    ...init.host,
  });
  handlers.bind(node.handlers);
  // A voter of a large swarm allocates so much that it benefits from a larger young generation.
  if (!config.voter || !isLargeSwarm(config)) limitYoungGeneration(systemClock, node.exited);
  // The socket is optional. Without it, only local `status` cannot see the node.
  const control = await serveControl(socketPathOf(dataFolder), (request) => node.control(request)).catch(() => null);
  const exited = node.exited.finally(() => Promise.all([control?.close(), workers.close(systemClock)]));
  const { addresses, listenAddresses, seedState } = mesh.value;
  return ok({ node, addresses, listenAddresses, seedState, exited });
}

/** Whether a voter processes the statistics on its main thread. */
const isUnthreaded = ({ isLedBySeed, expectNodes }: ComposeInit): boolean => isLedBySeed === true && expectNodes <= UNTHREADED_NODES_MAX;

function membershipConfigOf({ role, isVoter, isLedBySeed = false, expectNodes, witnesses, minNodes }: ComposeInit) {
  const voter = isLedBySeed ? role === 'witness' : role !== 'scout' && isVoter !== false;
  return { role, voter, isLedBySeed, expectNodes, expectWitnesses: witnesses, minNodes };
}

function timingConfigOf(init: ComposeInit): Pick<NodeConfig, 'timing' | 'isolatedMsMax'> {
  const timing = { ...timingFor(init), formMsMax: init.formMsMax };
  if (init.waitsLongerForCoordinator !== true) return { timing };
  return { timing, isolatedMsMax: ISOLATED_MS_MAX + Math.max(0, timing.coordinatorTimeoutMs - COORDINATOR_TIMEOUT_MS.default) };
}

function ownSeriesOf({ price, role }: ComposeInit): NodeProcessInit['ownSeries'] {
  const meters: NodeProcessInit['ownSeries'][] = [
    ...(price === null ? [] : [createSpendMeter({ price, wallNowMs, sentBytes: readSentBytes })]),
    ...(role === 'load' ? [createMachineMeter()] : []),
  ];
  return (durationMs) => meters.flatMap((meter) => meter(durationMs));
}

/** Loaded lazily: the parser is a third of the program, and a node that is waiting for its run does not need it. */
const readScenarioLazily: ReadScenario = async (source) => (await import('../plan/read-scenario.ts')).readScenario(source);
