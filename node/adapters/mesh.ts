// Implements Mesh (mesh/types.ts) on one libp2p node: TCP, Noise, yamux, identify, a pre-shared key, gossipsub with
// strict signing, and circuit relay. This file assembles the components and manages their lifetime; mesh/host.ts and
// mesh/gossip.ts explain the settings and known pitfalls. Payloads are opaque here: the mesh counts them and the
// receiver validates them. A single timer sweeps stalled frames and dead connections, and keeps one seed connected.

import { RELAY_V2_HOP_CODEC } from '@libp2p/circuit-relay-v2';
import type { Connection, Stream } from '@libp2p/interface';
import { fail, ok, type Problem, type Result } from '../base/errors.ts';
import { type NodeId, WIRE_VERSION } from '../core/messages.ts';
import { GOSSIP_TOPICS, type GossipTopic, REQUEST_PROTOCOLS } from '../core/ports.ts';
import { createConnectionMonitor } from './mesh/connection-monitor.ts';
import { bestConnection, sleep } from './mesh/connections.ts';
import { announceProblem, createAddressBook, dialableAddresses, parsePeer, peerOf, versionProblem } from './mesh/dial.ts';
import { serveDialBacks } from './mesh/dial-back.ts';
import { Dialer } from './mesh/dialer.ts';
import { createDirectChannel, type DirectChannel } from './mesh/direct.ts';
import { reopenGossip, wireGossip } from './mesh/gossip.ts';
import { createHost } from './mesh/host.ts';
import { createInboundStreams } from './mesh/inbound.ts';
import { DEFAULT_MESH_LIMITS } from './mesh/limits.ts';
import { listenEverywhere, listenProblem, listenSettingProblem } from './mesh/listen.ts';
import { OwnAddresses } from './mesh/own-addresses.ts';
import { ConnectionRecovery } from './mesh/recovery.ts';
import { Relays } from './mesh/relays.ts';
import { requestOnStream } from './mesh/request.ts';
import { createSeedConnector } from './mesh/seeds.ts';
import { type Mesh, type MeshInit, type MeshLimits, newCounters } from './mesh/types.ts';

export type { Mesh, MeshCounters, MeshInit, MeshLimits } from './mesh/types.ts';

/** Creates the components of the mesh, which are not yet started. */
async function createContext(init: MeshInit) {
  const limits: MeshLimits = { ...DEFAULT_MESH_LIMITS, ...init.limits };
  const counters = newCounters();
  const monitor = createConnectionMonitor(limits, counters, (token) => ownAddresses.onToken(token));
  // Peers registered through `learn`.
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
  const recovery: ConnectionRecovery = new ConnectionRecovery({
    host,
    limits,
    counters,
    directAddressesOf: (peer) => dialer.directAddressesOf(peer),
    isRelay: (peer) => relays.has(peer),
  });
  // Connected peers with a matching wire version, and the problem from the most recent mismatch.
  const identified: { readonly peers: Set<NodeId>; problem: Problem | null } = { peers: new Set(), problem: null };
  const relays = new Relays({ host, limits, counters, addressBook });
  for (const seed of init.seeds.flatMap((address) => peerOf(address) ?? [])) relays.add(seed);
  const relayRoutes = (): string[] => relays.routes();
  const onUnreachable = (peer: NodeId): void => init.handlers.peerUnreachable?.(peer);
  const dialer = new Dialer({ host, limits, counters, addressBook, tunnels: init.tunnels ?? [], relayRoutes, onUnreachable });
  const ownAddresses: OwnAddresses = new OwnAddresses({
    init,
    host,
    limits,
    relayRoutes,
    dialBackProtocol: protocolName(init.swarmId, 'dial-back'),
  });
  return { init, limits, counters, host, monitor, inbound, addressBook, members, dialer, ownAddresses, recovery, relays, identified };
}
type MeshContext = Readonly<Awaited<ReturnType<typeof createContext>>>;

/** Problems: QUILT_ADDRESS, QUILT_PORT_IN_USE, QUILT_LISTEN_FAILED. An invalid key in `init` is a programming error and throws. */
export async function createMesh(init: MeshInit): Promise<Result<Mesh>> {
  const addressError = listenSettingProblem(init.listen) ?? announceProblem(init.announce ?? []);
  if (addressError !== null) return fail(addressError);
  const context = await createContext(init);
  const { host } = context;
  const direct = createChannel(context, 'direct');
  const delivery = createChannel(context, 'delivery');
  await handleProtocols(context);
  listenForPeerEvents(context, [direct, delivery]);
  try {
    await host.start();
    if ('preferredPort' in init.listen) await listenEverywhere(host.services.transports, init.listen);
  } catch (error) {
    await host.stop();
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

async function handleProtocols({ init, limits, counters, host, inbound }: MeshContext): Promise<void> {
  // Allow two direct streams per connection: a reconnecting sender may open the new stream before the old one's close
  // arrives.
  const longLived = { maxInboundStreams: 2, maxOutboundStreams: 2, runOnLimitedConnection: true };
  await host.handle(protocolName(init.swarmId, 'direct'), inbound.onMessages.bind(null, 'message'), longLived);
  await host.handle(protocolName(init.swarmId, 'delivery'), inbound.onMessages.bind(null, 'delivery'), longLived);
  await host.handle(protocolName(init.swarmId, 'dial-back'), serveDialBacks(limits, counters), { maxInboundStreams: 1 });
  const options = { maxInboundStreams: limits.requestsPerPeerMax, maxOutboundStreams: 64, runOnLimitedConnection: true };
  for (const protocol of REQUEST_PROTOCOLS) {
    await host.handle(protocolName(init.swarmId, protocol), inbound.onRequest.bind(null, protocol), options);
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
  const { init, limits, counters, host, monitor, inbound, addressBook, recovery, identified, relays, ownAddresses } = context;
  const self = host.peerId.toString();
  const sweepGossip = subscribeGossip(context);
  const seeds = createSeedConnector({
    self,
    seeds: init.seeds,
    isConnected: (peer) => bestConnection(host, peer) !== undefined,
    // A seed may have announced other addresses since the ticket was printed.
    dial: (peer, addresses) => dial(context, peer, [...new Set([...addresses, ...context.dialer.directAddressesOf(peer)])]),
  });
  const firstRoundFailed = Promise.withResolvers<void>();
  void seeds.connectFirst(async (pauseMs) => {
    firstRoundFailed.resolve();
    await sleep(pauseMs);
    return host.status === 'started';
  });
  const sweeper = setInterval(() => {
    inbound.sweep();
    sweepGossip();
    monitor.sweepSilent();
    monitor.sweepGossipless(host.getConnections(), (connection) => reopenGossip(host.services.gossip, connection));
    void seeds.ensureConnected();
    ownAddresses.sweep();
  }, limits.sweepMs);
  sweeper.unref();

  return {
    self,
    addresses: () => ownAddresses.list(),
    listenAddresses: () => host.services.transports.listenAddresses(),
    addressesSettled: () => Promise.race([ownAddresses.settled(), firstRoundFailed.promise, sleep(limits.sweepMs)]),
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
      relays.expectResponse(peer);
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
      return opened.ok ? requestOnStream(opened.value, bytes, limits) : opened;
    },
    learn(peer, addresses, isRelay = false) {
      if (isRelay) relays.add(peer);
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
      context.dialer.stop();
      direct.stop();
      delivery.stop();
      await host.stop();
    },
  };
}

function listenForPeerEvents(context: MeshContext, channels: readonly DirectChannel[]): void {
  const { init, host, addressBook, counters, identified, dialer, relays } = context;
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
    const { direct, direction, status } = event.detail.connection;
    if (direction === 'outbound' && event.detail.protocols.includes(RELAY_V2_HOP_CODEC)) relays.add(peer);
    // A peer that needed a relay to reach this node may itself be reachable (connection reversal, RFC 5128, section 3.2).
    if (direction === 'inbound' && !direct && status === 'open') void dialer.dial(peer);
  });
  const isDirectByPeer = new Map<NodeId, boolean>();
  const reportConnection = (event: CustomEvent<Connection>): void => {
    const peer = event.detail.remotePeer.toString();
    const isDirect = bestConnection(host, peer)?.direct;
    if (isDirect === undefined || isDirect === isDirectByPeer.get(peer)) return;
    isDirectByPeer.set(peer, isDirect);
    init.handlers.peerUp(peer, !isDirect);
  };
  host.addEventListener('connection:open', reportConnection);
  host.addEventListener('connection:close', reportConnection);
  host.addEventListener('peer:disconnect', (event) => {
    const peer = event.detail.toString();
    for (const channel of channels) channel.forget(peer);
    identified.peers.delete(peer);
    isDirectByPeer.delete(peer);
    dialer.forget(peer);
    init.handlers.peerDown(peer);
  });
}

function dial({ addressBook, dialer }: MeshContext, peer: NodeId, addresses: readonly string[]): Promise<Result<null>> {
  addressBook.learn(peer, addresses);
  return dialer.dial(peer);
}

async function openStream(context: MeshContext, peer: NodeId, name: string): Promise<Result<Stream>> {
  const { init, limits, host } = context;
  const dialResult = bestConnection(host, peer) === undefined ? await context.dialer.dial(peer) : ok(null);
  if (!dialResult.ok) return dialResult;
  const connection = bestConnection(host, peer);
  if (connection === undefined || host.status !== 'started') return fail(NO_STREAM);
  try {
    const options = { signal: AbortSignal.timeout(limits.dialMsMax), runOnLimitedConnection: true };
    return ok(await connection.newStream(protocolName(init.swarmId, name), options));
  } catch {
    return fail(NO_STREAM);
  }
}

function createChannel(context: MeshContext, name: 'direct' | 'delivery'): DirectChannel {
  const { limits, counters, recovery } = context;
  const open = (peer: NodeId): Promise<Stream | null> =>
    openStream(context, peer, name).then((opened) => (opened.ok ? opened.value : null));
  return createDirectChannel({ limits, counters, open, outage: (peer) => recovery.outage(peer) });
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
