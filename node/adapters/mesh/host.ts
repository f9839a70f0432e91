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
// - Loggers are created per stream even when logging is off, so a no-op logger is passed in.
// - After a single input of 640 KB, the pre-shared key cipher fails for all connections of the process within a few
//   hundred messages (in xsalsa20 1.2, an instance that grows the shared memory detaches the views of all others).

import type { GossipSub } from '@chainsafe/libp2p-gossipsub';
import { privateKeyFromRaw } from '@libp2p/crypto/keys';
import type { Identify } from '@libp2p/identify';
import type { ComponentLogger, ConnectionGater, Libp2p, Logger } from '@libp2p/interface';
import { createLibp2p } from 'libp2p';
import { privateKeyObject, publicKeyOf } from '../../base/binary/ed25519.ts';
import { acceptService } from './accept.ts';
import { relayServer, relayTransport } from './circuit.ts';
import { gossipService } from './gossip.ts';
import { limitHandshakes } from './handshakes.ts';
import { type IdentifyInit, identifyService } from './identify.ts';
import { explicitAddressesOf } from './listen.ts';
import { streamMuxer } from './muxer.ts';
import { noiseEncrypter } from './noise.ts';
import { swarmKeyProtector } from './swarm-key.ts';
import { tcpTransport } from './tcp.ts';
import { type Transports, transportsService } from './transports.ts';
import type { MeshInit, MeshLimits } from './types.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

export type Libp2pHost = Libp2p<{ gossip: GossipSub; identify: Identify; transports: Transports }>;

/** Returns a host that is not yet started, so that handlers can be registered before the first connection. */
export async function createHost(
  init: MeshInit,
  limits: MeshLimits,
  topics: readonly string[],
  gater: ConnectionGater,
  isMember: IdentifyInit['isMember'] = () => false,
): Promise<Libp2pHost> {
  const services = {
    identify: identifyService({ limits, isMember }),
    gossip: gossipService(topics, limits),
    transports: transportsService,
    accept: acceptService,
    ...(init.relay === true ? { relay: relayServer(limits) } : {}),
  };
  return createLibp2p({
    start: false,
    // libp2p would derive the public key in JavaScript, which takes a tenth of a node's startup time.
    privateKey: privateKeyFromRaw(Buffer.concat([init.privateKey, publicKeyOf(privateKeyObject(init.privateKey))])),
    addresses: { listen: explicitAddressesOf(init.listen), announce: [...(init.announce ?? [])] },
    transports: [
      // A burst of joining nodes waits in the kernel's accept queue instead of being reset.
      tcpTransport(
        {
          backlog: limits.connectionsMax,
          inboundSocketInactivityTimeout: limits.silenceMsMax * 2,
          outboundSocketInactivityTimeout: limits.silenceMsMax * 2,
        },
        init.connector,
      ),
      relayTransport(limits),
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

const silentLogger: Logger = Object.assign(() => {}, {
  error: () => {},
  trace: () => {},
  enabled: false,
  newScope: () => silentLogger,
});
const SILENT_COMPONENT_LOGGER: ComponentLogger = { forComponent: () => silentLogger };
