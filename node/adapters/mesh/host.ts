// Creates the libp2p node under the mesh, and documents each non-default setting. libp2p's defaults assume a hostile
// public network, whereas here every peer holds the swarm key, many nodes share one IP address, and all start in the
// same second.
//
// Known pitfalls, covered by test/integration/swarm/mesh-swarm.test.ts:
// - inboundConnectionThreshold defaults to 5 per second per host, so the seventh node that dials from one machine gets
//   ECONNRESET.
// - An idle stream stays open, but an idle TCP connection is closed after 2 minutes. yamux keep-alives prevent this, so
//   the connection monitor (a new stream per ping) is not needed.
// - Gossipsub learns of peers through identify. If identify times out, the connection stays open but never carries
//   gossip (see connection-monitor.ts).
// - By default, the relay server limits a relayed connection to 2 minutes and 128 KiB.
// - Loggers are created per stream even when logging is off, so a no-op logger is passed in.
// - After a single input of 640 KB, the pre-shared key cipher fails for all connections of the process within a few
//   hundred messages (in xsalsa20 1.2, an instance that grows the shared memory detaches the views of all others).

import { circuitRelayServer, circuitRelayTransport } from '@libp2p/circuit-relay-v2';
import { privateKeyFromRaw } from '@libp2p/crypto/keys';
import type { Identify } from '@libp2p/identify';
import type { ComponentLogger, Connection, ConnectionGater, Libp2p, Logger, TopologyFilter } from '@libp2p/interface';
import { tcp } from '@libp2p/tcp';
import type { Multiaddr } from '@multiformats/multiaddr';
import { createLibp2p } from 'libp2p';
import { privateKeyObject, publicKeyOf } from '../../base/binary/ed25519.ts';
import { acceptService } from './accept.ts';
import { type GossipService, gossipService } from './gossip.ts';
import { limitHandshakes } from './handshakes.ts';
import { type IdentifyInit, identifyService } from './identify.ts';
import { streamMuxer } from './muxer.ts';
import { noiseEncrypter } from './noise.ts';
import { swarmKeyProtector } from './swarm-key.ts';
import type { MeshInit, MeshLimits } from './types.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

interface Transports {
  dial(address: Multiaddr, options: { signal: AbortSignal; onProgress: (event: { type: string }) => void }): Promise<Connection>;
}

export type Libp2pHost = Libp2p<{ gossip: GossipService; identify: Identify; transports: Transports }>;

/** Returns a host that is not yet started, so that handlers can be registered before the first connection. */
export async function createHost(
  init: MeshInit,
  limits: MeshLimits,
  topics: readonly string[],
  gater: ConnectionGater,
  isMember: IdentifyInit['isMember'] = () => false,
): Promise<Libp2pHost> {
  const services = {
    identify: identifyService({ limits, isRelayed: init.relayed === true, isMember }),
    gossip: gossipService(topics, limits),
    transports: ({ transportManager }: { transportManager: Transports }): Transports => ({
      dial: (address, options) => transportManager.dial(address, options),
    }),
    accept: acceptService,
    ...(init.relay === true ? { relay: relayServer(limits) } : {}),
  };
  return createLibp2p({
    start: false,
    // libp2p would derive the public key in JavaScript, which takes a tenth of a node's startup time.
    privateKey: privateKeyFromRaw(Buffer.concat([init.privateKey, publicKeyOf(privateKeyObject(init.privateKey))])),
    addresses: { listen: listenAddresses(init), announce: [...(init.announce ?? [])] },
    transports: [
      // A burst of joining nodes waits in the kernel's accept queue instead of being reset.
      tcp({
        backlog: limits.connectionsMax,
        inboundSocketInactivityTimeout: limits.silenceMsMax * 2,
        outboundSocketInactivityTimeout: limits.silenceMsMax * 2,
      }),
      circuitRelayTransport({
        maxInboundStopStreams: limits.connectionsMax,
        maxOutboundStopStreams: limits.connectionsMax,
        discoveryFilter: NO_DISCOVERY_FILTER,
      }),
    ],
    connectionProtector: swarmKeyProtector(init.swarmKey),
    connectionEncrypters: [(components) => limitHandshakes(noiseEncrypter(components))],
    streamMuxers: [streamMuxer(muxerOptions(init, limits))],
    connectionGater: gater,
    connectionManager: connectionManagerOptions(limits),
    connectionMonitor: { enabled: false },
    logger: SILENT_COMPONENT_LOGGER,
    nodeInfo: { name: 'quilt-swarm', userAgent: 'quilt-swarm' },
    services,
  }) as unknown as Libp2pHost;
}

/**
 * Relay reservations per node. Every seed is a relay, including seeds that join later. A second relay keeps the node
 * reachable if the first seed fails; a third adds nothing.
 */
export const RELAYS = 2;

/**
 * By default, a node asks a relay for a reservation only when it first identifies it. If that connection is itself
 * relayed, the attempt fails, and the direct connection that follows would not lead to another.
 */
const NO_DISCOVERY_FILTER: TopologyFilter = { has: () => false, add: () => {}, remove: () => {} };

const listenAddresses = ({ listen, relayed }: MeshInit): string[] => [
  ...listen,
  ...Array<string>(relayed === true ? RELAYS : 0).fill('/p2p-circuit'),
];

function connectionManagerOptions(limits: MeshLimits) {
  return {
    maxConnections: limits.connectionsMax,
    // Per second and per host. All nodes on one machine or behind one NAT count as one host, and they dial the seed in
    // the same second.
    inboundConnectionThreshold: limits.connectionsMax,
    // Counts both running and queued handshakes (handshakes.ts).
    maxIncomingPendingConnections: limits.connectionsMax,
    inboundUpgradeTimeout: limits.dialMsMax,
    dialTimeout: limits.dialMsMax,
    // One unreachable address, such as a private one dialed from outside, must not use up the whole dial timeout.
    addressDialTimeout: Math.ceil(limits.dialMsMax / 2),
    maxParallelDials: 32,
    maxDialQueueLength: 1024,
    maxPeerAddrsToDial: 16,
    outboundStreamProtocolNegotiationTimeout: limits.dialMsMax,
    inboundStreamProtocolNegotiationTimeout: limits.dialMsMax,
    // The core decides which peers to stay connected to (effects.dial), not libp2p.
    reconnectRetries: 0,
  };
}

function muxerOptions({ relay, relayed }: MeshInit, limits: MeshLimits) {
  return {
    enableKeepAlive: true,
    // Three pings within the idle timeout.
    keepAliveInterval: Math.ceil(limits.silenceMsMax / 3),
    // Streams that a peer may open on one connection, across all protocols. Each relayed connection is a stream on the
    // connection to the relay.
    maxInboundStreams: relay === true || relayed === true ? limits.connectionsMax : 512,
    maxOutboundStreams: limits.connectionsMax,
    streamOptions: {
      // Limits how much a peer can make this node buffer per stream while the handler is not reading.
      maxStreamWindowSize: 1 * MIB,
      maxReadBufferLength: 2 * MIB,
      // A stream that does not drain is reset instead of consuming memory. The largest single write is a response.
      maxWriteBufferLength: limits.responseBytesMax + limits.messageBytesMax,
    },
  };
}

/** Only swarm members use a seed's relay, so it has no data or duration limit, and one reservation for every node. */
function relayServer({ connectionsMax }: MeshLimits) {
  return circuitRelayServer({
    maxInboundHopStreams: connectionsMax,
    maxOutboundHopStreams: connectionsMax,
    maxOutboundStopStreams: connectionsMax,
    reservations: { maxReservations: connectionsMax, applyDefaultLimit: false },
  });
}

const silentLogger: Logger = Object.assign(() => {}, {
  error: () => {},
  trace: () => {},
  enabled: false,
  newScope: () => silentLogger,
});
const SILENT_COMPONENT_LOGGER: ComponentLogger = { forComponent: () => silentLogger };
