// Sends direct messages over one long-lived stream per direction, which the sender opens on first use. Order is
// preserved within a stream. Messages that are queued or in flight when delivery fails are dropped and counted, because
// the protocol above recovers from state (version vectors, acknowledged windows) and a replayed message would be stale.
// Each peer has one queue, limited in messages and bytes.

import type { Stream } from '@libp2p/interface';
import type { NodeId } from '../../core/messages.ts';
import { encodeFrame } from './frames.ts';
import type { MeshCounters, MeshLimits } from './types.ts';

interface QueuedMessage {
  readonly bytes: Uint8Array;
  readonly settle: (handedOver: boolean) => void;
}

interface Outbox {
  readonly queue: QueuedMessage[];
  queuedBytes: number;
  stream: Stream | null;
  pumping: boolean;
}

export interface DirectChannelInit {
  readonly limits: MeshLimits;
  readonly counters: MeshCounters;
  /** Opens the stream within a time limit, dialing if necessary. Resolves to null if the peer is unreachable. */
  readonly open: (peer: NodeId) => Promise<Stream | null>;
  /** If the link to the peer is known to be down, returns a promise for the end of the outage. Messages stay queued until then. */
  readonly outage: (peer: NodeId) => Promise<void> | undefined;
}

export function createDirectChannel({ limits, counters, open, outage }: DirectChannelInit) {
  const outboxes = new Map<NodeId, Outbox>();
  let stopped = false;

  const drop = (queued: QueuedMessage): void => {
    counters.dropped += 1;
    queued.settle(false);
  };

  const dropAll = (outbox: Outbox): void => {
    for (const queued of outbox.queue.splice(0)) drop(queued);
    outbox.queuedBytes = 0;
  };

  const attach = async (peer: NodeId, outbox: Outbox): Promise<Stream | null> => {
    await outage(peer);
    if (outbox.stream?.status === 'open') return outbox.stream;
    const stream = await open(peer);
    if (stream === null || stopped) return null;
    outbox.stream = stream;
    stream.addEventListener('close', () => {
      if (outbox.stream === stream) outbox.stream = null;
    });
    return stream;
  };

  /**
   * Drains the queue; at most one pump runs per outbox. A failed stream is reopened once per message, and the queue is
   * dropped if that fails.
   */
  const pump = async (peer: NodeId, outbox: Outbox): Promise<void> => {
    outbox.pumping = true;
    try {
      while (outbox.queue.length > 0) {
        const stream = await attach(peer, outbox);
        if (stream === null) {
          dropAll(outbox);
          break;
        }
        await writeQueued(stream, outbox);
      }
    } finally {
      outbox.pumping = false;
      if (outbox.queue.length === 0 && outbox.stream === null) outboxes.delete(peer);
    }
  };

  /**
   * Writes queued messages, with backpressure. If the stream fails, the current message is dropped and the caller opens
   * a new stream for the rest.
   */
  const writeQueued = async (stream: Stream, outbox: Outbox): Promise<void> => {
    for (let queued = outbox.queue.shift(); queued !== undefined; queued = outbox.queue.shift()) {
      outbox.queuedBytes -= queued.bytes.byteLength;
      try {
        const canSendMore = stream.send(encodeFrame(queued.bytes));
        counters.directOutMessages += 1;
        counters.directOutBytes += queued.bytes.byteLength;
        queued.settle(true);
        if (!canSendMore) await stream.onDrain();
      } catch {
        // The stream was closed or reset. A second `settle` is harmless if the failure occurred while waiting for drain.
        drop(queued);
        if (outbox.stream === stream) outbox.stream = null;
        return;
      }
    }
  };

  return {
    send(peer: NodeId, bytes: Uint8Array): Promise<boolean> {
      if (stopped) return Promise.resolve(false);
      if (bytes.byteLength > limits.messageBytesMax) {
        counters.refusedOwn += 1;
        return Promise.resolve(false);
      }
      const outbox = outboxes.getOrInsertComputed(peer, () => ({ queue: [], queuedBytes: 0, stream: null, pumping: false }));
      if (outbox.queue.length >= limits.queueMessagesMax || outbox.queuedBytes + bytes.byteLength > limits.queueBytesMax) {
        counters.dropped += 1;
        return Promise.resolve(false);
      }
      return new Promise((settle) => {
        outbox.queue.push({ bytes, settle });
        outbox.queuedBytes += bytes.byteLength;
        if (!outbox.pumping) void pump(peer, outbox);
      });
    },
    /** Call when the last connection to the peer has closed. */
    forget(peer: NodeId): void {
      const outbox = outboxes.get(peer);
      if (outbox === undefined || outbox.pumping) return;
      dropAll(outbox);
      outboxes.delete(peer);
    },
    stop() {
      stopped = true;
      for (const outbox of outboxes.values()) dropAll(outbox);
      outboxes.clear();
    },
  };
}

export type DirectChannel = ReturnType<typeof createDirectChannel>;
