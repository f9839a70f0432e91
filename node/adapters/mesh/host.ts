// The libp2p node underneath the mesh, and every setting of it that differs from the defaults, with its reason.
// libp2p's defaults protect a node on a hostile public network from strangers; here everyone holds the swarm key, many
// nodes share one address (one machine, one NAT), and all of them start in the same second. Traps that were met and
// measured (guarded by test/integration/mesh-swarm.test.ts):
// - inboundConnectionThreshold is 5 a second per host: the seventh node that dials from one machine gets ECONNRESET;
// - a stream without traffic lives on, but a TCP connection without any is cut after 2 minutes: yamux keep-alives are
//   needed, the connection
//   monitor (a new stream per ping) is not;
// - identify is what tells gossipsub of a peer; when it times out, the connection stays but carries no gossip for ever
//   (see watch.ts);
// - the relay server limits a relayed connection to 2 minutes and 128 KiB unless told otherwise;
// - loggers are built per stream even when nobody listens, so a silent one is passed in;
// - the swarm key's cipher dies for all connections of a process some hundred messages after it was given 640 KB at once
//   (xsalsa20 1.2: whoever makes its memory grow leaves the others with a view of none).

import { circuitRelayServer, circuitRelayTransport } from '@libp2p/circuit-relay-v2';
import { privateKeyFromRaw } from '@libp2p/crypto/keys';
import type { ComponentLogger, Connection, ConnectionGater, Libp2p, Logger } from '@libp2p/interface';
import { tcp } from '@libp2p/tcp';
import type { Multiaddr } from '@multiformats/multiaddr';
import { createLibp2p } from 'libp2p';
import { privateKeyObject, publicKeyOf } from '../../wire/ed25519.ts';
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

export type Host = Libp2p<{ gossip: GossipService; transports: Transports }>;

/** Not started: handlers must be in place before the first connection. */
export async function createHost(
  init: MeshInit,
  limits: MeshLimits,
  topics: readonly string[],
  gater: ConnectionGater,
  isMember: IdentifyInit['isMember'] = () => false,
): Promise<Host> {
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
    // libp2p would work out the public half by itself, in JavaScript: a tenth of what a node's start costs.
    privateKey: privateKeyFromRaw(Buffer.concat([init.privateKey, publicKeyOf(privateKeyObject(init.privateKey))])),
    addresses: { listen: listenAddresses(init), announce: [...(init.announce ?? [])] },
    transports: [
      // A burst of joiners waits in the kernel's queue instead of being reset.
      tcp({
        backlog: limits.connectionsMax,
        inboundSocketInactivityTimeout: limits.silenceMsMax * 2,
        outboundSocketInactivityTimeout: limits.silenceMsMax * 2,
      }),
      circuitRelayTransport({ maxInboundStopStreams: limits.connectionsMax, maxOutboundStopStreams: limits.connectionsMax }),
    ],
    connectionProtector: swarmKeyProtector(init.swarmKey),
    connectionEncrypters: [(components) => limitHandshakes(noiseEncrypter(components))],
    streamMuxers: [streamMuxer(muxerOptions(init, limits))],
    connectionGater: gater,
    connectionManager: connectionManagerOptions(limits),
    connectionMonitor: { enabled: false },
    logger: SILENT,
    nodeInfo: { name: 'quilt-swarm', userAgent: 'quilt-swarm' },
    services,
  }) as unknown as Host;
}

/**
 * Every seed relays, also one that joined later: a second relay keeps the node reachable when the first seed dies, a
 * third adds nothing.
 */
const RELAYS = 2;

const listenAddresses = ({ listen, relayed }: MeshInit): string[] => [
  ...listen,
  ...Array<string>(relayed === true ? RELAYS : 0).fill('/p2p-circuit'),
];

function connectionManagerOptions(limits: MeshLimits) {
  return {
    maxConnections: limits.connectionsMax,
    // Per second and host. All nodes of a machine, or behind one NAT, are one host and dial the seed in the same
    // second.
    inboundConnectionThreshold: limits.connectionsMax,
    // Handshakes that run or wait for their turn (handshakes.ts).
    maxIncomingPendingConnections: limits.connectionsMax,
    inboundUpgradeTimeout: limits.dialMsMax,
    dialTimeout: limits.dialMsMax,
    // One dead address among several (a private one, seen from outside) must not use up the time of the others.
    addressDialTimeout: Math.ceil(limits.dialMsMax / 2),
    maxParallelDials: 32,
    maxDialQueueLength: 1024,
    maxPeerAddrsToDial: 16,
    outboundStreamProtocolNegotiationTimeout: limits.dialMsMax,
    inboundStreamProtocolNegotiationTimeout: limits.dialMsMax,
    // Whom to stay connected to is the core's decision (effects.dial), not libp2p's.
    reconnectRetries: 0,
  };
}

function muxerOptions({ relay, relayed }: MeshInit, limits: MeshLimits) {
  return {
    enableKeepAlive: true,
    // Three pings within the time after which a silent connection is cut.
    keepAliveInterval: Math.ceil(limits.silenceMsMax / 3),
    // Streams a peer may open on one connection, all protocols together. Relayed connections are streams of the relay's
    // connection.
    maxInboundStreams: relay === true || relayed === true ? limits.connectionsMax : 512,
    maxOutboundStreams: limits.connectionsMax,
    streamOptions: {
      // What a peer can make us buffer per stream while a handler is not reading.
      maxStreamWindowSize: 1 * MIB,
      maxReadBufferLength: 2 * MIB,
      // A stream that cannot be drained is reset instead of eating memory; the largest single thing written is a
      // response.
      maxWriteBufferLength: limits.responseBytesMax + limits.messageBytesMax,
    },
  };
}

/** Relays of a seed are for the swarm's own nodes: no data or time limit, one slot for every node. */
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
const SILENT: ComponentLogger = { forComponent: () => silentLogger };
