// Encodes and decodes gossip and direct messages as a DAG-CBOR map {v, type, ...} with the fields of
// node/core/messages.ts. Log entries are embedded in their own encoding (entry-codec.ts). Decoding is strict and never
// throws, but an invalid entry is skipped and counted instead of invalidating the message, so that one malicious author
// cannot block anti-entropy between two honest nodes.

import { decode as decodeCbor, encode as encodeCbor } from '@ipld/dag-cbor';
import {
  bytesOf,
  fields,
  flagShape,
  listShape,
  nullOr,
  numberShape,
  oneOf,
  optionalShape,
  recordOf,
  type Shape,
} from '../../base/binary/shape-check.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { orNull } from '../../base/results.ts';
import { splitBySize } from '../../base/split-by-size.ts';
import { CORE_LIMITS } from '../config.ts';
import { type Entry, type Gossip, type Message, WIRE_VERSION } from '../messages.ts';
import { ENTRY_BYTES_MAX, type EntryCodec } from './entry-codec.ts';
import { checkpointsShape, countShape, decisionShape, nodeShape } from './entry-validators.ts';

/** A decoded message and the number of entries rejected. Signatures are not yet verified. */
export interface DecodedMessage<T> {
  readonly message: T;
  readonly rejectedEntries: number;
}

/** A message's signatures are verified without yielding, so this limit blocks the loop for at most 100 ms. */
const entriesShape = listShape(bytesOf(1, ENTRY_BYTES_MAX), 1000);
const vectorShape = recordOf(countShape, 10_000);
const probedPeersShape = listShape(nodeShape, CORE_LIMITS.probedPeersMax);
const version = oneOf(WIRE_VERSION);

/** Requires a validator for every field of a type, so that a field added to messages.ts does not compile until it has one. */
type FieldsOf<U extends { type: string }, T extends U['type']> = {
  readonly [K in Exclude<keyof Extract<U, { type: T }>, 'type'>]-?: Shape;
};
const envelopeShapeOf = (type: string, shapes: Readonly<Record<string, Shape>>): Shape =>
  fields({ v: version, type: oneOf(type), ...shapes });
const gossip = <T extends Gossip['type']>(type: T, shapes: FieldsOf<Gossip, T>): Shape => envelopeShapeOf(type, shapes);
const message = <T extends Message['type']>(type: T, shapes: FieldsOf<Message, T>): Shape => envelopeShapeOf(type, shapes);

const gossipShapes: { readonly [T in Gossip['type']]: Shape } = {
  entries: gossip('entries', { entries: entriesShape }),
  heartbeat: gossip('heartbeat', { term: countShape, heartbeat: countShape, swarmMs: numberShape }),
};
const messageShapes: { readonly [T in Message['type']]: Shape } = {
  have: message('have', { have: vectorShape, digest: numberShape, full: flagShape }),
  want: message('want', { after: vectorShape, full: flagShape }),
  entries: gossipShapes.entries,
  heartbeat: gossipShapes.heartbeat,
  'time-request': message('time-request', { sentMs: numberShape }),
  'time-response': message('time-response', { sentMs: numberShape, term: countShape, swarmMs: numberShape }),
  'vote-request': message('vote-request', { term: countShape, pre: flagShape, chainTerm: countShape, chainLength: countShape }),
  'vote-response': message('vote-response', { term: countShape, pre: flagShape, granted: flagShape, termMax: countShape }),
  'probe-request': message('probe-request', { peers: probedPeersShape }),
  'probe-result': message('probe-result', { reached: probedPeersShape, unreachable: probedPeersShape }),
  checkpoints: message('checkpoints', { checkpoints: checkpointsShape }),
  'status-report': message('status-report', {
    term: countShape,
    heartbeat: countShape,
    sentMs: numberShape,
    isChecking: optionalShape(flagShape),
    readyFor: optionalShape(decisionShape),
  }),
  'status-ack': message('status-ack', {
    term: countShape,
    heartbeat: countShape,
    reportSentMs: numberShape,
    swarmMs: numberShape,
    decision: nullOr(decisionShape),
    granted: flagShape,
    settled: flagShape,
  }),
};

export function createMessageCodec(entryCodec: EntryCodec) {
  const encode = (outgoing: Gossip | Message): Uint8Array =>
    encodeCbor(outgoing.type === 'entries' ? envelopeOf(outgoing.entries.map(entryCodec.encode)) : { v: WIRE_VERSION, ...outgoing });

  /** Decodes entries, and counts those that are invalid. */
  const decodeEntries = (raw: readonly Uint8Array[]): DecodedMessage<{ type: 'entries'; entries: Entry[] }> => {
    const entries: Entry[] = [];
    for (const bytes of raw) {
      const entry = entryCodec.decode(bytes);
      if (entry.ok) entries.push(entry.value);
    }
    return { message: { type: 'entries', entries }, rejectedEntries: raw.length - entries.length };
  };

  const decode = <T extends Gossip | Message>(
    bytes: Uint8Array,
    shapes: { readonly [K in T['type']]: Shape },
  ): Result<DecodedMessage<T>> => {
    const envelope = decodeEnvelope(bytes);
    if (envelope === null) return fail(MALFORMED);
    if (envelope.v !== WIRE_VERSION) return fail(OTHER_VERSION);
    const shape = Object.hasOwn(shapes, String(envelope.type)) ? shapes[envelope.type as T['type']] : undefined;
    if (shape === undefined || !shape(envelope)) return fail(MALFORMED);
    if (envelope.type === 'entries') return ok(decodeEntries(envelope.entries as Uint8Array[]) as unknown as DecodedMessage<T>);
    const { v: _v, ...rest } = envelope;
    return ok({ message: rest as unknown as T, rejectedEntries: 0 });
  };

  return {
    encodeGossip: encode,
    encodeMessage: encode,
    /** Problems: QUILT_MESSAGE_MALFORMED, QUILT_WIRE_VERSION. */
    decodeGossip: (bytes: Uint8Array) => decode<Gossip>(bytes, gossipShapes),
    decodeMessage: (bytes: Uint8Array) => decode<Message>(bytes, messageShapes),
    /**
     * Splits entries into as many `entries` messages as needed to keep each below `bytesMax`, with at least one entry in
     * each. Gossip and direct messages have the same encoding.
     */
    encodeEntries(entries: readonly Entry[], bytesMax: number): Uint8Array[] {
      const parts = splitBySize(entries.map(entryCodec.encode), bytesMax - ENVELOPE_BYTES, (bytes) => bytes.byteLength + PREFIX_BYTES);
      return parts.map((part) => encodeCbor(envelopeOf(part)));
    },
  };
}

export type MessageCodec = ReturnType<typeof createMessageCodec>;

/** Upper bounds on the overhead of the envelope and of each entry's length prefix. */
const ENVELOPE_BYTES = 64;
const PREFIX_BYTES = 5;

function envelopeOf(entries: readonly Uint8Array[]): { v: number; type: string; entries: readonly Uint8Array[] } {
  return { v: WIRE_VERSION, type: 'entries', entries };
}

function decodeEnvelope(bytes: Uint8Array): Record<string, unknown> | null {
  const value: unknown = orNull(() => decodeCbor(bytes));
  return typeof value === 'object' && !Array.isArray(value) ? (value as Record<string, unknown> | null) : null;
}

const MALFORMED: Problem = {
  code: 'QUILT_MESSAGE_MALFORMED',
  message: 'a message does not match the format of its type',
  hint: 'the peer is faulty, malicious or of another version; the message was rejected and counted',
};
const OTHER_VERSION: Problem = {
  code: 'QUILT_WIRE_VERSION',
  message: `a message does not use wire version ${WIRE_VERSION}`,
  hint: 'all nodes of a swarm must run the same version of quilt-swarm',
};
