// Configures gossipsub for the swarm. The 20-node test covers each of these pitfalls:
// - Peer scoring penalizes more than 10 peers per IP address. With 15 nodes on one machine, nothing is delivered and
//   publish reports no error, so IPColocationFactorWeight is 0.
// - The behavior penalty is also 0, because an overloaded peer looks like a malicious one, and every peer holds the
//   swarm key. Strict signing provides the protection: a message without its author's signature is not forwarded.
// - Verifying a signature takes about 0.1 ms and each message arrives three or four times, so duplicates are dropped
//   first by fast message ID (author, sequence number). The ID is cached only after verification, so a forgery cannot
//   suppress a real message.
// - By default, publish fails without subscribers. The first node of a swarm has none, and anti-entropy delivers its
//   entries later.

import { type GossipSub, gossipsub, type Message, StrictSign, TopicValidatorResult } from '@chainsafe/libp2p-gossipsub';
import type { Connection, PeerId } from '@libp2p/interface';
import { TokenBucket } from '../../base/token-bucket.ts';
import type { MeshCounters, MeshLimits } from './types.ts';

const MIB = 1024 * 1024;

/**
 * Gossipsub opens its streams to new peers one after another, a round trip each. A voter with 1,000 peers at 300 ms would
 * need five minutes, and one unresponsive peer would hold up all others.
 */
function openStreamsConcurrently(service: GossipSub): GossipSub {
  const internals = service as unknown as { createOutboundStream(peer: PeerId, connection: Connection): Promise<void> };
  const open = internals.createOutboundStream.bind(service);
  const lastByPeer = new Map<string, Promise<void>>();
  internals.createOutboundStream = async (peer, connection) => {
    const id = peer.toString();
    const opened = (lastByPeer.get(id) ?? Promise.resolve()).then(() => open(peer, connection));
    lastByPeer.set(id, opened);
    void opened.then(() => lastByPeer.get(id) === opened && lastByPeer.delete(id));
  };
  return service;
}

export function gossipService(topics: readonly string[], limits: MeshLimits): ReturnType<typeof gossipsub> {
  const createService = gossipsub({
    globalSignaturePolicy: StrictSign,
    emitSelf: false,
    fallbackToFloodsub: false,
    canRelayMessage: false,
    // Flood publishing would make the seed's cost grow with the swarm.
    floodPublish: false,
    // Encode a published message once for all receivers.
    batchPublish: true,
    allowPublishToZeroTopicPeers: true,
    ignoreDuplicatePublishError: true,
    doPX: false,
    // Tagging writes to the peer store on every GRAFT and PRUNE, and only serves connection pruning, which is not needed.
    tagMeshPeers: false,
    allowedTopics: [...topics],
    // With four mesh peers, a message reaches 200 nodes in about five hops. Each extra peer costs every node another
    // copy of every message.
    D: 4,
    Dlo: 3,
    Dhi: 8,
    Dscore: 2,
    Dout: 1,
    // Each lazy peer costs one message per second. Anti-entropy and status acknowledgments repair gossip losses.
    Dlazy: 1,
    // Gossiping to a fraction of all peers would make the seed's heartbeat cost grow with the swarm. Dlazy is sufficient.
    gossipFactor: 0,
    // Below 8 KiB, an IDONTWANT message costs more than the duplicate that it prevents.
    idontwantMinDataSize: 8192,
    fastMsgIdFn: (message) => fastMessageId(message.from, message.seqno),
    // An RPC carries several messages in reply to IWANT. A larger RPC closes the stream.
    maxInboundDataLength: 8 * MIB,
    maxOutboundBufferSize: 16 * MIB,
    maxInboundStreams: 4,
    maxOutboundStreams: 4,
    runOnLimitedConnection: true,
    decodeRpcLimits: {
      maxSubscriptions: 16,
      maxMessages: 2000,
      maxIhaveMessageIDs: 5000,
      maxIwantMessageIDs: 5000,
      maxControlMessages: 64,
      maxIdontwantMessageIDs: 512,
      maxPeerInfos: 16,
    },
    scoreParams: { IPColocationFactorWeight: 0, behaviourPenaltyWeight: 0 },
  });
  return (components) => openStreamsConcurrently(createService(components));
}

function fastMessageId(author: Uint8Array | undefined, sequence: Uint8Array | undefined): string {
  return Buffer.concat([author ?? new Uint8Array(0), sequence ?? new Uint8Array(0)]).toString('latin1');
}

/** Publish rate limit per author. Every node pays for gossip, so the first hop drops the excess. A small message counts as 2 KiB. */
const AUTHOR_BYTES_PER_S = 128 * 1024;
const AUTHOR_BURST_BYTES = 2 * MIB;
const MESSAGE_BYTES_MIN = 2048;

function createAuthorLimit(authorsMax: number): (author: string, bytes: number, nowMs: number) => boolean {
  const buckets = new Map<string, TokenBucket>();
  return (author, bytes, nowMs) => {
    if (buckets.size >= authorsMax) buckets.clear();
    const bucket = buckets.getOrInsertComputed(author, () => new TokenBucket(AUTHOR_BYTES_PER_S, AUTHOR_BURST_BYTES, nowMs));
    if (!bucket.hasTokens(nowMs)) return false;
    bucket.spend(Math.max(bytes, MESSAGE_BYTES_MIN));
    return true;
  };
}

/**
 * Rejects oversized messages and floods before they are forwarded, and passes the rest to `deliver`. Call the returned
 * function on every sweep.
 */
export function wireGossip(
  service: GossipSub,
  topics: readonly string[],
  limits: MeshLimits,
  counters: MeshCounters,
  deliver: (from: string, topic: string, bytes: Uint8Array) => void,
): () => void {
  let elapsedMs = 0;
  const isWithinRate = createAuthorLimit(limits.addressBookPeersMax);
  for (const topic of topics) {
    service.topicValidators.set(topic, (_peer, message) => {
      const { byteLength } = message.data;
      const isTooLarge = byteLength > limits.gossipBytesMax;
      if (!isTooLarge && message.type === 'signed' && isWithinRate(message.from.toString(), byteLength, elapsedMs))
        return TopicValidatorResult.Accept;
      counters.refusedGossip += 1;
      // Do not penalize the neighbor that only relayed a flood.
      return isTooLarge ? TopicValidatorResult.Reject : TopicValidatorResult.Ignore;
    });
    service.subscribe(topic);
  }
  service.addEventListener('message', (event: CustomEvent<Message>) => {
    const message = event.detail;
    if (message.type !== 'signed') return;
    counters.gossipInMessages += 1;
    counters.gossipInBytes += message.data.byteLength;
    deliver(message.from.toString(), message.topic, message.data);
  });
  return () => {
    elapsedMs += limits.sweepMs;
  };
}

/**
 * Returns whether the connection has a working outbound gossip stream. Identify or stream negotiation can fail while
 * the connection stays open. The peer never writes on this stream, so if it has closed its end, it has also stopped
 * reading.
 */
export function carriesGossip(connection: Connection): boolean {
  return connection.streams.some(
    (stream) => stream.direction === 'outbound' && stream.protocol.startsWith('/meshsub/') && stream.remoteWriteStatus === 'writable',
  );
}

/**
 * Replaces the outbound gossip stream to a peer. Gossipsub opens that stream once, on the first connection, and does not
 * move it when that connection closes while another stays open, as when a relay fails after a direct dial.
 */
export function reopenGossip(service: GossipSub, connection: Connection): void {
  const internals = service as unknown as {
    readonly streamsOutbound: Map<string, { close(): Promise<void> }>;
    onPeerConnected(peer: PeerId, connection: Connection): void;
  };
  const peer = connection.remotePeer.toString();
  void internals.streamsOutbound.get(peer)?.close();
  internals.streamsOutbound.delete(peer);
  internals.onPeerConnected(connection.remotePeer, connection);
}
