// A load node reduced to what its voters see: an identity, a libp2p connection to every voter, signed log entries,
// status reports, and the real window sender. It has no core, store or workers, and does not take part in gossip.

import type { Ticket } from '../../../../bootstrap/ticket.ts';
import { makeIdentity } from '../../../../node/adapters/identity.ts';
import { parseAddresses, peerOf } from '../../../../node/adapters/mesh/dial.ts';
import { createDirectChannel, type DirectChannel } from '../../../../node/adapters/mesh/direct.ts';
import { createHost, type Libp2pHost } from '../../../../node/adapters/mesh/host.ts';
import { createInboundStreams } from '../../../../node/adapters/mesh/inbound.ts';
import { DEFAULT_MESH_LIMITS } from '../../../../node/adapters/mesh/limits.ts';
import { newCounters } from '../../../../node/adapters/mesh/types.ts';
import { decodeDelivery } from '../../../../node/core/codec/delivery-codec.ts';
import { createProver, ed25519Keys, type Prover } from '../../../../node/core/codec/delivery-proofs.ts';
import { createEntryCodec } from '../../../../node/core/codec/entry-codec.ts';
import { createMessageCodec } from '../../../../node/core/codec/message-codec.ts';
import type { AckMessage } from '../../../../node/core/delivery/messages.ts';
import {
  type Entry,
  type EntryBodies,
  type EntryDraft,
  type EntryKind,
  type Message,
  type NodeId,
  WIRE_VERSION,
} from '../../../../node/core/messages.ts';
import type { MeshHandlers } from '../../../../node/core/ports.ts';

/** A long dial timeout, because all senders and voters share two cores. */
const LIMITS = { ...DEFAULT_MESH_LIMITS, dialMsMax: 60_000 };

export interface IngestSenderHandlers {
  readonly message: (message: Message) => void;
  readonly ack: (from: NodeId, ack: AckMessage) => void;
}

export interface IngestSender {
  readonly id: NodeId;
  readonly prove: Prover;
  connect(address: string): Promise<void>;
  send(to: NodeId, message: Message): void;
  sendDelivery(to: NodeId, bytes: Uint8Array): void;
  /** Appends an entry to the sender's own log and sends it to every connected voter. */
  append<K extends EntryKind>(kind: K, body: EntryBodies[K]): void;
  stop(): Promise<void>;
}

function openChannel(host: Libp2pHost, protocol: string): DirectChannel {
  const open = async (peer: NodeId) => {
    const connection = host.getConnections().find(({ remotePeer }) => remotePeer.toString() === peer);
    return (await connection?.newStream(protocol).catch(() => null)) ?? null;
  };
  return createDirectChannel({ limits: LIMITS, counters: newCounters(), open, outage: () => undefined });
}

export async function createIngestSender({ swarmId, swarmKey }: Ticket, listener: IngestSenderHandlers): Promise<IngestSender> {
  const self = makeIdentity();
  const entryCodec = createEntryCodec(swarmId);
  const codec = createMessageCodec(entryCodec);
  const handlers: MeshHandlers = {
    message(from, bytes) {
      const decoded = codec.decodeMessage(bytes);
      if (!decoded.ok) return;
      const { message } = decoded.value;
      if (message.type !== 'probe-request') return listener.message(message);
      send(from, { type: 'probe-result', reached: host.getPeers().map(String), unreachable: [] });
    },
    delivery(from, bytes) {
      const ack = decodeDelivery(bytes);
      if (ack?.type === 'ack') listener.ack(from, ack);
    },
    gossip: () => {},
    request: () => Promise.reject(new Error('a sender does not respond to requests')),
    peerUp: () => {},
    peerDown: () => {},
  };
  const host = await createHost({ privateKey: self.seed, swarmKey, swarmId, listen: [], seeds: [], handlers }, LIMITS, [], {});
  const inbound = createInboundStreams(LIMITS, newCounters(), handlers);
  const prefix = `/quilt/${WIRE_VERSION}/${swarmId}`;
  await host.handle(`${prefix}/direct`, inbound.onMessages.bind(null, 'message'));
  await host.handle(`${prefix}/delivery`, inbound.onMessages.bind(null, 'delivery'));
  await host.start();
  // Without a subscription, gossipsub's heartbeat sends nothing, and 1,000 heartbeat timers would only take CPU from
  // the voters.
  clearTimeout((host.services.gossip as unknown as { status: { heartbeatTimeout: NodeJS.Timeout } }).status.heartbeatTimeout);
  const direct = openChannel(host, `${prefix}/direct`);
  const delivery = openChannel(host, `${prefix}/delivery`);
  const send = (to: NodeId, message: Message): void => void direct.send(to, codec.encodeMessage(message));
  let last: Entry | undefined;
  return {
    id: self.nodeId,
    prove: createProver(swarmId, ed25519Keys(self.seed)),
    connect: async (address) => void (await host.dial(parseAddresses(peerOf(address) ?? '', [address]))),
    send,
    sendDelivery: (to, bytes) => void delivery.send(to, bytes),
    append(kind, body) {
      const seq = (last?.seq ?? 0) + 1;
      const draft = { author: self.nodeId, seq, prev: last?.hash ?? '', lamport: seq, kind, body } as EntryDraft;
      last = entryCodec.seal(draft, (hash) => self.sign(hash));
      for (const peer of host.getPeers()) send(peer.toString(), { type: 'entries', entries: [last] });
    },
    stop: async () => await host.stop(),
  };
}
