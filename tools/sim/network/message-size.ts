// Estimates the wire size of messages. Log entries are encoded with the real codec; other sizes are estimated from the
// fields.

import { createEntryCodec } from '../../../node/core/codec/entry-codec.ts';
import type { Entry, Gossip, Message } from '../../../node/core/messages.ts';

/** Size of a short message, including framing. */
const ENVELOPE_BYTES = 100;
/** Size of a peer ID and a sequence number. */
const VECTOR_ITEM_BYTES = 55;
const REAL_HASH = '0'.repeat(64);
const REAL_SIGNATURE = new Uint8Array(64);

const codec = createEntryCodec('simulated');
const entrySizes = new WeakMap<Entry, number>();

function entryBytes(entry: Entry): number {
  let bytes = entrySizes.get(entry);
  if (bytes === undefined) {
    bytes = codec.encode({ ...entry, prev: entry.seq === 1 ? '' : REAL_HASH, sig: REAL_SIGNATURE }).length;
    entrySizes.set(entry, bytes);
  }
  return bytes;
}

export function messageBytes(message: Message | Gossip): number {
  let bytes = ENVELOPE_BYTES;
  if (message.type === 'entries') for (const entry of message.entries) bytes += entryBytes(entry);
  else if (message.type === 'have') bytes += VECTOR_ITEM_BYTES * Object.keys(message.have).length;
  else if (message.type === 'want') bytes += VECTOR_ITEM_BYTES * Object.keys(message.after).length;
  return bytes;
}
