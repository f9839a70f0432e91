// Implements Mesh (mesh/types.ts) on one libp2p node: TCP, Noise, yamux, identify, a pre-shared key, gossipsub with
// strict signing, and circuit relay. This file assembles the components and manages their lifetime; mesh/host.ts and
// mesh/gossip.ts explain the settings and known pitfalls. Payloads are opaque here: the mesh counts them and the
// receiver validates them. A single timer sweeps stalled frames and dead connections, and keeps one seed connected.

import type { Connection, Stream } from '@libp2p/interface';
import { fail, ok, type Problem, type Result } from '../base/errors.ts';
import { type NodeId, WIRE_VERSION } from '../core/messages.ts';
import { type ConnectionMonitor, createConnectionMonitor } from './mesh/connection-monitor.ts';
import {
  type AddressBook,
  addressProblem,
  announceProblem,
  createAddressBook,
  dialProblem,
  NO_ADDRESS,
  parseAddresses,
  parsePeer,
  versionProblem,
} from './mesh/dial.ts';
import { createDirectChannel, type DirectChannel } from './mesh/direct.ts';
import { reopenGossip, wireGossip } from './mesh/gossip.ts';
import { createHost, type Libp2pHost } from './mesh/host.ts';
import { createInboundStreams, type InboundStreams } from './mesh/inbound.ts';
import { DEFAULT_MESH_LIMITS, newCounters } from './mesh/limits.ts';
import { ConnectionRecovery } from './mesh/recovery.ts';
import { createRelays, type Relays } from './mesh/relays.ts';
import { requestOnStream } from './mesh/request.ts';
import { createSeedConnector } from './mesh/seeds.ts';
import {
  GOSSIP_TOPICS,
  type GossipTopic,
  type Mesh,
  type MeshCounters,
  type MeshInit,
  type MeshLimits,
  REQUEST_PROTOCOLS,
} from './mesh/types.ts';

export type { GossipTopic, Mesh, MeshCounters, MeshHandlers, MeshInit, MeshLimits, RequestProtocol } from './mesh/types.ts';

/** State shared by the components of the mesh. */
interface MeshContext {
  readonly init: MeshInit;
  readonly limits: MeshLimits;
  readonly counters: MeshCounters;
  readonly host: Libp2pHost;
  readonly monitor: ConnectionMonitor;
  readonly inbound: InboundStreams;
  readonly addressBook: AddressBook;
  /** Peers registered through `learn`. */
  readonly members: Set<NodeId>;
  readonly pendingDials: Map<NodeId, Promise<Result<null>>>;
  readonly recovery: ConnectionRecovery;
  readonly relays: Relays;
  /** Connected peers with a matching wire version, and the problem from the most recent mismatch. */
  readonly identified: { readonly peers: Set<NodeId>; problem: Problem | null };
}

/** Problems: QUILT_ADDRESS, QUILT_PORT_IN_USE, QUILT_LISTEN_FAILED. An invalid key in `init` is a programming error and throws. */
export async function createMesh(init: MeshInit): Promise<Result<Mesh>> {
  const addressError = addressProblem(init.listen) ?? announceProblem(init.announce ?? []);
  if (addressError !== null) return fail(addressError);
  const limits: MeshLimits = { ...DEFAULT_MESH_LIMITS, ...init.limits };
  const counters = newCounters();
  const monitor = createConnectionMonitor(limits, counters);
  const members = new Set<NodeId>();
  const host = await createHost(
    init,
    limits,
    GOSSIP_TOPICS.map((topic) => topicName(init.swarmId, topic)),
    monitor.gater,
    (peer) => members.has(peer),
  );
  const inbound = createInboundStreams(limits, counters, init.handlers);
  const addressBook = createAddressBook(limits.addressBookPeersMax);
  const recovery = new ConnectionRecovery(host, limits, counters);
  const identified = { peers: new Set<NodeId>(), problem: null };
  const relays = createRelays(host, (peer, addresses) => void dialAddresses(context, peer, dialableAddresses(addresses)));
  const context: MeshContext = {
    init,
    limits,
    counters,
    host,
    monitor,
    inbound,
    addressBook,
    members,
    pendingDials: new Map(),
    recovery,
    relays,
    identified,
  };
  const outage = (peer: NodeId): Promise<void> | undefined => recovery.outage(peer);
  const direct = createDirectChannel({ limits, counters, outage, open: (peer) => openDirect(context, peer, 'direct') });
  const delivery = createDirectChannel({ limits, counters, outage, open: (peer) => openDirect(context, peer, 'delivery') });
  await handleProtocols(context);
  listenForPeerEvents(context, [direct, delivery]);
  try {
    await host.start();
  } catch (error) {
    return fail(listenProblem(error, init.listen));
  }
  return ok(assemble(context, direct, delivery));
}

function topicName(swarmId: string, topic: GossipTopic): string {
  return `quilt/${WIRE_VERSION}/${swarmId}/${topic}`;
}

/** The protocol ID includes the wire version, so that a mismatch fails during negotiation instead of at the first message. */
function protocolName(swarmId: string, name: string): string {
  return `/quilt/${WIRE_VERSION}/${swarmId}/${name}`;
}

async function handleProtocols({ init, limits, host, inbound }: MeshContext): Promise<void> {
  // Allow two direct streams per connection: a reconnecting sender may open the new stream before the old one's close
  // arrives.
  const longLived = { maxInboundStreams: 2, maxOutboundStreams: 2, runOnLimitedConnection: true };
  await host.handle(protocolName(init.swarmId, 'direct'), inbound.onDirect, longLived);
  await host.handle(protocolName(init.swarmId, 'delivery'), inbound.onDelivery, longLived);
  const options = { maxInboundStreams: limits.requestsPerPeerMax, maxOutboundStreams: 64, runOnLimitedConnection: true };
  for (const protocol of REQUEST_PROTOCOLS) {
    await host.handle(
      protocolName(init.swarmId, protocol),
      (stream, connection) => inbound.onRequest(protocol, stream, connection),
      options,
    );
  }
}

function subscribeGossip({ init, limits, counters, host }: MeshContext): () => void {
  const topics = new Map(GOSSIP_TOPICS.map((topic) => [topicName(init.swarmId, topic), topic]));
  return wireGossip(host.services.gossip, [...topics.keys()], limits, counters, (from, name, bytes) => {
    const topic = topics.get(name);
    if (topic !== undefined) init.handlers.gossip(from, topic, bytes);
  });
}

function assemble(context: MeshContext, direct: DirectChannel, delivery: DirectChannel): Mesh {
  const { init, limits, counters, host, monitor, inbound, addressBook, recovery, identified } = context;
  const self = host.peerId.toString();
  const sweepGossip = subscribeGossip(context);
  const seeds = createSeedConnector({
    self,
    seeds: init.seeds,
    isConnected: (peer) => openConnection(context, peer) !== undefined,
    dial: (peer, addresses) => dial(context, peer, addresses),
  });
  void seeds.connectFirst((ms) => new Promise((resolve) => setTimeout(() => resolve(host.status === 'started'), ms).unref()));
  const sweeper = setInterval(() => {
    inbound.sweep();
    sweepGossip();
    monitor.sweep(host.getConnections(), (connection) => reopenGossip(host.services.gossip, connection));
    void seeds.ensureConnected();
    if (init.relayed === true) context.relays.retryReservations();
  }, limits.sweepMs);
  sweeper.unref();

  return {
    self,
    addresses: () => dialableAddresses(host.getMultiaddrs().map(String)),
    dial: (peer, addresses) => dial(context, peer, addresses),
    async publish(topic, bytes) {
      if (bytes.byteLength > limits.gossipBytesMax) {
        counters.refusedOwn += 1;
        return false;
      }
      try {
        await host.services.gossip.publish(topicName(init.swarmId, topic), bytes);
      } catch {
        // The node is stopping, and gossipsub throws when it is not running.
        counters.dropped += 1;
        return false;
      }
      counters.gossipOutMessages += 1;
      counters.gossipOutBytes += bytes.byteLength;
      return true;
    },
    send(peer, bytes) {
      recovery.expectResponse(peer);
      return direct.send(peer, bytes);
    },
    sendDelivery: (peer, bytes) => delivery.send(peer, bytes),
    async request(peer, protocol, bytes) {
      counters.requestsOut += 1;
      if (bytes.byteLength > limits.requestBytesMax) {
        counters.refusedOwn += 1;
        return fail(REQUEST_TOO_LARGE);
      }
      const opened = await openStream(context, peer, protocol);
      return opened.stream === null ? fail(opened.problem) : requestOnStream(opened.stream, bytes, limits);
    },
    learn(peer, addresses, isRelay = false) {
      if (isRelay) context.relays.add(peer);
      addressBook.learn(peer, addresses);
      if (addresses.length > 0 && context.members.size < limits.addressBookPeersMax) context.members.add(peer);
    },
    peers: () => host.getPeers().map(String),
    async disconnect(peer) {
      const id = parsePeer(peer);
      if (id !== null) await host.hangUp(id, { signal: AbortSignal.timeout(1000) }).catch(() => {});
    },
    seedState: () => ({ connected: identified.peers.size > 0, problem: identified.problem ?? seeds.problem() }),
    counters() {
      monitor.updateWireCounters();
      counters.connections = host.getConnections().length;
      return { ...counters };
    },
    async stop() {
      clearInterval(sweeper);
      direct.stop();
      delivery.stop();
      await host.stop();
    },
  };
}

function listenForPeerEvents({ init, host, addressBook, counters, identified }: MeshContext, channels: readonly DirectChannel[]): void {
  // An inbound peer reports its addresses through identify. They are used to dial it until its hello entry arrives.
  host.addEventListener('peer:identify', (event) => {
    const peer = event.detail.peerId.toString();
    const problem = versionProblem(event.detail.protocols);
    if (problem !== null) {
      counters.refusedVersion += 1;
      identified.problem = problem;
      return event.detail.connection.abort(new Error(problem.message));
    }
    if (event.detail.connection.status === 'open') identified.peers.add(peer);
    if (addressBook.lookUp(peer).length === 0) addressBook.learn(peer, dialableAddresses(event.detail.listenAddrs.map(String)));
  });
  host.addEventListener('peer:connect', (event) => init.handlers.peerUp(event.detail.toString()));
  host.addEventListener('peer:disconnect', (event) => {
    const peer = event.detail.toString();
    for (const channel of channels) channel.forget(peer);
    identified.peers.delete(peer);
    init.handlers.peerDown(peer);
  });
}

/** Concurrent dials of one peer share a single attempt, because the core repeats its dial requests every round. */
function dial(context: MeshContext, peer: NodeId, addresses: readonly string[]): Promise<Result<null>> {
  context.addressBook.learn(peer, addresses);
  const pendingDial = context.pendingDials.get(peer);
  if (pendingDial !== undefined) return pendingDial;
  const dialResult = dialPeer(context, peer).finally(() => context.pendingDials.delete(peer));
  context.pendingDials.set(peer, dialResult);
  return dialResult;
}

async function dialPeer(context: MeshContext, peer: NodeId): Promise<Result<null>> {
  const { host, addressBook, relays } = context;
  const id = parsePeer(peer);
  if (id === null || id.equals(host.peerId)) return fail(NO_ADDRESS);
  if (host.getConnections(id).length > 0) return ok(null);
  return dialAddresses(context, peer, relays.routesTo(addressBook.lookUp(peer)));
}

async function dialAddresses(
  { init, limits, counters, host, monitor }: MeshContext,
  peer: NodeId,
  addresses: readonly string[],
): Promise<Result<null>> {
  const tunnels = parseAddresses(peer, init.tunnels ?? []);
  const targets = tunnels.length > 0 ? tunnels : parseAddresses(peer, addresses);
  if (targets.length === 0) return fail(NO_ADDRESS);
  counters.dials += 1;
  try {
    await host.dial(targets, { signal: AbortSignal.timeout(limits.dialMsMax) });
    return ok(null);
  } catch (error) {
    counters.dialsFailed += 1;
    return fail(dialProblem(error, monitor.wasReached(peer)));
  } finally {
    monitor.forgetReached(peer);
  }
}

type OpenStreamResult = { readonly stream: Stream; readonly problem?: undefined } | { readonly stream: null; readonly problem: Problem };

async function openStream(context: MeshContext, peer: NodeId, name: string): Promise<OpenStreamResult> {
  const { init, limits, host } = context;
  const dialResult = await dial(context, peer, []);
  if (!dialResult.ok) return { stream: null, problem: dialResult.problems[0] ?? NO_ADDRESS };
  const connection = openConnection(context, peer);
  if (connection === undefined || host.status !== 'started') return { stream: null, problem: NO_STREAM };
  try {
    const options = { signal: AbortSignal.timeout(limits.dialMsMax), runOnLimitedConnection: true };
    return { stream: await connection.newStream(protocolName(init.swarmId, name), options) };
  } catch {
    return { stream: null, problem: NO_STREAM };
  }
}

async function openDirect(context: MeshContext, peer: NodeId, name: 'direct' | 'delivery'): Promise<Stream | null> {
  return (await openStream(context, peer, name)).stream;
}

/** Returns the preferred connection: direct before relayed, then oldest first, so that both ends tend to use the same one. */
function openConnection({ host }: MeshContext, peer: NodeId): Connection | undefined {
  const id = parsePeer(peer);
  const open = id === null ? [] : host.getConnections(id).filter((connection) => connection.status === 'open');
  return open.find((connection) => connection.direct) ?? open[0];
}

/** Omits loopback addresses unless there are no others, because a remote peer would dial itself. */
function dialableAddresses(addresses: readonly string[]): string[] {
  const remote = addresses.filter((address) => !/^\/ip4\/127\.|^\/ip6\/::1\//.test(address));
  return remote.length > 0 ? remote : [...addresses];
}

function listenProblem(error: unknown, listen: readonly string[]): Problem {
  const text = error instanceof Error ? error.message : String(error);
  if (text.includes('EADDRINUSE')) {
    return {
      code: 'QUILT_PORT_IN_USE',
      message: `cannot listen on ${listen.join(', ')}: the port is in use`,
      hint: 'stop the other process, choose another port, or use port 0 for any free port',
    };
  }
  return {
    code: 'QUILT_LISTEN_FAILED',
    message: `cannot listen on ${listen.join(', ')}: ${
      text
        .split('\n')
        .find((line) => line.includes('Error:'))
        ?.trim() ?? text
    }`,
    hint: 'the address must belong to this machine, and ports below 1024 need privileges',
  };
}

const REQUEST_TOO_LARGE: Problem = {
  code: 'QUILT_REQUEST_TOO_LARGE',
  message: 'the request exceeds the size limit of peers',
  hint: 'split it into smaller requests',
};
const NO_STREAM: Problem = {
  code: 'QUILT_NO_STREAM',
  message: 'the peer is connected but does not support this swarm protocol',
  hint: 'it may run another version of quilt-swarm, or be shutting down',
};
