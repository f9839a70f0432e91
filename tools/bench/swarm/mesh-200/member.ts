// One node of the benchmark, assembled like a real node: the real mesh on loopback, codecs, signatures, core and
// runtime (startNode), with the plan fetched from peers. Three parts are mocks: the store is in memory (200 databases
// syncing to one disk would measure the disk), the worker responds immediately instead of being a process, and no log
// file or run folder is written. All entries that reach the run folder go to the log tracker.

import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { founderOf } from '../../../../bootstrap/ticket.ts';
import { monotonicNowMs, wallNowMs } from '../../../../node/adapters/clock.ts';
import { identityFromSeed, verifyByKey, verifyByNode } from '../../../../node/adapters/identity.ts';
import { createMesh, type Mesh, type MeshLimits } from '../../../../node/adapters/mesh.ts';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';
import { isSignedCommand } from '../../../../node/core/codec/command-signing.ts';
import { createEntryCodec } from '../../../../node/core/codec/entry-codec.ts';
import { createMessageCodec } from '../../../../node/core/codec/message-codec.ts';
import { DEFAULT_TIMING, type NodeConfig, type Timing, timingFor } from '../../../../node/core/config.ts';
import type { NodeId, WindowFrame } from '../../../../node/core/messages.ts';
import type { MeshHandlers, RuntimeLog, RuntimeStore } from '../../../../node/core/ports.ts';
import type { SpawnWorker, WorkerHandlers } from '../../../../node/runtime/dependencies.ts';
import type { NodeProcess } from '../../../../node/runtime/node-contract.ts';
import { startNode } from '../../../../node/runtime/node-process.ts';
import type { RunFolder } from '../../../../node/runtime/run-folder.ts';
import { createRuntimeClock } from '../../../../node/runtime/runtime-clock.ts';
import type { FromWorker, ToWorker } from '../../../../node/runtime/worker/protocol.ts';
import { createLogTracker, type LogTracker } from './log-tracker.ts';

export interface BenchSwarmConfig {
  readonly swarmId: string;
  readonly swarmKey: Uint8Array;
  readonly operatorKey: Uint8Array;
  readonly nodes: number;
  readonly shards: number;
  readonly rows: SharedArrayBuffer;
  /** Folder into which scenario bundles are extracted. */
  readonly folder: string;
}

export interface BenchNode {
  readonly node: NodeProcess;
  readonly mesh: Mesh;
  readonly tracker: LogTracker;
}

/**
 * The default timing with longer leases. 200 nodes on two cores are much slower than on separate machines, so short
 * leases would measure CPU scheduling. The messages and their frequency are unchanged.
 */
const TIMING: Omit<Timing, 'statusReportMs'> = {
  ...DEFAULT_TIMING,
  leaseMs: 20_000,
  ownerLeaseMs: 40_000,
  graceMs: 120_000,
  formMsMax: 300_000,
};

/** A handshake takes ten round trips, each delayed by the work of all other nodes. With the normal timeouts it would be retried forever. */
const LONG_TIMEOUTS: Partial<MeshLimits> = { dialMsMax: 60_000, requestMsMax: 60_000 };

/** Enough capacity for a few nodes to hold the whole plan, because placement is not being measured. */
const CORES = 64;

const NO_LOG: RuntimeLog = { info: () => {}, warn: () => {}, error: () => {}, flush: () => {}, tail: () => [] };

/** Node 0 is the seed: a witness that coordinates and claims no shards. */
export async function startBenchNode(swarm: BenchSwarmConfig, index: number, seeds: readonly string[]): Promise<BenchNode> {
  const isSeed = index === 0;
  const self = identityFromSeed(randomBytes(32));
  const codec = createEntryCodec(swarm.swarmId);
  const bound: { handlers: MeshHandlers | null } = { handlers: null };
  const earlyPeers: NodeId[] = [];
  const mesh = await createMesh({
    privateKey: self.seed,
    swarmKey: swarm.swarmKey,
    swarmId: swarm.swarmId,
    listen: ['/ip4/127.0.0.1/tcp/0'],
    seeds,
    relay: isSeed,
    limits: LONG_TIMEOUTS,
    handlers: {
      gossip: (from, topic, bytes) => bound.handlers?.gossip(from, topic, bytes),
      message: (from, bytes) => bound.handlers?.message(from, bytes),
      delivery: (from, bytes) => bound.handlers?.delivery?.(from, bytes),
      request: (from, protocol, bytes) => bound.handlers?.request(from, protocol, bytes) ?? Promise.reject(new Error('not ready')),
      peerUp: (peer, isRelayed) => (bound.handlers === null ? earlyPeers.push(peer) : bound.handlers.peerUp(peer, isRelayed)),
      peerDown: (peer) => bound.handlers?.peerDown(peer),
    },
  });
  if (!mesh.ok) throw new Error(mesh.problems.map((problem) => problem.message).join('; '));
  const sizeOf = (entry: Parameters<typeof codec.encode>[0]): number => codec.encode(entry).byteLength;
  const tracker = createLogTracker({ rows: swarm.rows, index, self: self.nodeId, shards: swarm.shards, nowMs: monotonicNowMs, sizeOf });
  const config: NodeConfig = {
    self: self.nodeId,
    role: isSeed ? 'witness' : 'load',
    voter: true,
    founder: isSeed ? self.nodeId : founderOf({ seeds }),
    capabilities: isSeed
      ? { types: [], cores: 0, memoryMb: 4096, capacityMillicores: 0, labels: { name: 'seed' } }
      : { types: ['http', 'websocket', 'exec'], cores: CORES, memoryMb: 4096, capacityMillicores: CORES * 1000, labels: { region: 'eu' } },
    addresses: mesh.value.addresses(),
    version: 'mesh-200',
    expectNodes: swarm.nodes - 1,
    expectWitnesses: 1,
    timing: { ...TIMING, statusReportMs: timingFor({ expectNodes: swarm.nodes - 1 }).statusReportMs },
    randomSeed: randomBytes(4).readUInt32LE(),
    incarnation: 1,
    seal: (draft) => codec.seal(draft, (hash) => self.sign(hash)),
    verifyCommand: (command) =>
      isSignedCommand(swarm.swarmId, command, (bytes, signature) => verifyByKey(swarm.operatorKey, bytes, signature)),
  };
  const dataFolder = `${swarm.folder}/${index}`;
  mkdirSync(dataFolder, { recursive: true });
  const node = startNode({
    swarmId: swarm.swarmId,
    swarmKey: swarm.swarmKey,
    privateKey: self.seed,
    config,
    restored: { entries: [], windowLast: 0 },
    clock: createRuntimeClock(monotonicNowMs, wallNowMs),
    log: NO_LOG,
    mesh: mesh.value,
    store: memoryStore(),
    codec: createMessageCodec(codec),
    verifyEntry: (entry) => codec.isSigned(entry, verifyByNode),
    dataFolder,
    runFolder: trackingRunFolder(dataFolder, tracker),
    spawnWorker: mockWorker,
    workerCount: isSeed ? 0 : 1,
    openFilesMax: Number.POSITIVE_INFINITY,
    readScenario,
    renderSummary: () => '',
    ownSeries: () => [],
  });
  bound.handlers = node.handlers;
  for (const peer of earlyPeers) node.handlers.peerUp(peer, false);
  return { node, mesh: mesh.value, tracker };
}

function memoryStore(): RuntimeStore {
  const spool = new Map<NodeId, Map<number, WindowFrame>>();
  return {
    appendOwn: async () => {},
    appendReplicated: async () => {},
    onFailure: () => {},
    async putWindows(node, windows) {
      const frames = spool.get(node) ?? new Map<number, WindowFrame>();
      spool.set(node, frames);
      for (const frame of windows) frames.set(frame.number, frame);
    },
    windows: async (node, from, to) =>
      [...(spool.get(node)?.values() ?? [])].filter(({ number }) => number >= from && number <= to).sort((a, b) => a.number - b.number),
    async removeWindows(node, from, to) {
      for (let number = from; number <= to; number++) spool.get(node)?.delete(number);
    },
    close: async () => {},
  };
}

function trackingRunFolder(path: string, tracker: LogTracker): RunFolder {
  const noop = (): void => {};
  return {
    path,
    appendEntries: (entries) => tracker.add(entries),
    failure: () => null,
    isClosed: () => false,
    onFailure: noop,
    writeJson: noop,
    writeScenario: noop,
    writePlan: noop,
    appendWindows: noop,
    clearWindows: noop,
    writeSummary: noop,
    flush: noop,
    close: noop,
  };
}

/** A mock worker that responds immediately to setup, provisioning, stop and teardown, and runs no load. */
const mockWorker: SpawnWorker = (_index, handlers: WorkerHandlers) => {
  const reply = (message: FromWorker): void => void setImmediate(() => handlers.message(message));
  return {
    pid: -1,
    kill: () => {},
    send(message: ToWorker) {
      if (message.type === 'setup') reply({ type: 'ready' });
      if (message.type === 'stop') reply({ type: 'stopped', ids: message.ids, finished: false });
      if (message.type === 'provision') {
        const facts = message.meetings.map((meeting) => ({ meeting, values: { id: `room-${meeting}` } }));
        reply({ type: 'provisioned', id: message.id, facts });
      }
      if (message.type === 'teardown') {
        reply({ type: 'torn-down', id: message.id, meetings: message.meetings.map(({ meeting }) => meeting), failures: 0 });
      }
    },
  };
};
