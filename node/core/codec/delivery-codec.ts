// Encodes and decodes delivery messages and batches. The first byte is the type, so a message can be routed or rejected
// without decoding it. Windows have a fixed binary layout whose decoding cost does not depend on their content, because
// any member may send them; the other types are DAG-CBOR. Decoding is strict, never throws, and returns payloads as
// views of the input.

import { encode as encodeCbor } from '@ipld/dag-cbor';
import { SIGNATURE_BYTES } from '../../base/binary/ed25519.ts';
import { decodeCbor } from '../../base/binary/fast-cbor.ts';
import { bytesOf, fields, integerOf, listShape, oneOf, recordOf, type Shape, textOf, tupleOf } from '../../base/binary/shape-check.ts';
import { orNull } from '../../base/results.ts';
import {
  type AckMessage,
  DELIVERY_LIMITS,
  type DeliveryMessage,
  groupBytes,
  type ProgressMessage,
  type ProvenFrame,
  type ProvenWindow,
  type WindowBatch,
  type WindowRange,
  type WindowsMessage,
} from '../delivery/messages.ts';
import { ENTRUSTED_PROOF_BYTES } from './delivery-proofs.ts';
import { countShape, nodeShape } from './entry-validators.ts';

const TYPES = ['windows', 'ack', 'progress', 'batches'] as const;
/** Type, first-offer flag, serial and last number. */
const HEADER_BYTES = 1 + 1 + 8 + 8;
/** Number, payload length and proof length. */
const FRAME_HEADER_BYTES = 8 + 4 + 1;
/** Limits the cost of decoding an acknowledgment or a progress message. */
const BYTES_MAX = { ack: 2048, progress: 512 * 1024 } as const;

const positiveShape = integerOf(1, 2 ** 52);
const originShape = textOf(160);
const vectorShape = recordOf(countShape, DELIVERY_LIMITS.originsMax);
const rangeFields = fields<WindowRange>({ first: positiveShape, last: positiveShape });
const rangeShape: Shape = (value) => rangeFields(value) && (value as WindowRange).first <= (value as WindowRange).last;
const ackShape = fields<AckMessage>({
  type: oneOf('ack'),
  serial: countShape,
  upTo: countShape,
  missing: listShape(rangeShape, DELIVERY_LIMITS.rangesPerAckMax),
  credit: integerOf(0, DELIVERY_LIMITS.windowsMax),
});
const progressShape = fields<ProgressMessage>({
  type: oneOf('progress'),
  origin: originShape,
  have: vectorShape,
  want: listShape(originShape, DELIVERY_LIMITS.originsMax),
  request: countShape,
  serving: countShape,
  sent: vectorShape,
  unmergeable: listShape(nodeShape, DELIVERY_LIMITS.unmergeableMax),
});
const windowShape = tupleOf([nodeShape, positiveShape, bytesOf(0, DELIVERY_LIMITS.groupBytesMax), bytesOf(0, ENTRUSTED_PROOF_BYTES)]);
const groupShape = listShape(windowShape, DELIVERY_LIMITS.windowsMax);
const batchShape = tupleOf([originShape, positiveShape, listShape(groupShape, DELIVERY_LIMITS.windowsMax), bytesOf(0, SIGNATURE_BYTES)]);
const batchListShape = listShape(bytesOf(1, Number.MAX_SAFE_INTEGER), DELIVERY_LIMITS.windowsMax);

type WindowRow = [node: string, number: number, payload: Uint8Array, proof: Uint8Array];
type BatchRow = [origin: string, seq: number, groups: WindowRow[][], signature: Uint8Array];

export const deliveryTypeOf = (bytes: Uint8Array): DeliveryMessage['type'] | undefined => TYPES[bytes[0] ?? -1];

function decodeAs<T>(bytes: Uint8Array, shape: Shape): T | null {
  const value = orNull(() => decodeCbor(bytes));
  return shape(value) ? (value as T) : null;
}

function encodeTagged(type: DeliveryMessage['type'], value: unknown): Uint8Array {
  const body = encodeCbor(value);
  const bytes = new Uint8Array(1 + body.byteLength);
  bytes[0] = TYPES.indexOf(type);
  bytes.set(body, 1);
  return bytes;
}

export const encodeBatch = ({ origin, seq, groups, signature }: WindowBatch): Uint8Array =>
  encodeCbor([
    origin,
    seq,
    groups.map((group) => group.map(({ node, frame }) => [node, frame.number, frame.payload, frame.proof])),
    signature,
  ]);

export function decodeBatch(bytes: Uint8Array): WindowBatch | null {
  const row = decodeAs<BatchRow>(bytes, batchShape);
  if (row === null) return null;
  const groups = row[2].map((group) =>
    group.map(([node, number, payload, proof]): ProvenWindow => ({ node, frame: { number, payload, proof } })),
  );
  const isDistinct = (group: readonly ProvenWindow[]): boolean =>
    group.length === 1 || new Set(group.map(({ node, frame }) => `${frame.number} ${node}`)).size === group.length;
  const isValid = (group: readonly ProvenWindow[]): boolean =>
    group.length > 0 && groupBytes(group) <= DELIVERY_LIMITS.groupBytesMax && isDistinct(group);
  return groups.length > 0 && groups.every(isValid) ? { origin: row[0], seq: row[1], groups, signature: row[3] } : null;
}

/** Builds a `batches` message from batches that are already encoded, as in the log. */
export const encodeBatches = (batches: readonly Uint8Array[]): Uint8Array => encodeTagged('batches', batches);

function encodeWindows({ serial, last, isFirstOffer, frames }: WindowsMessage): Uint8Array {
  const bytes = new Uint8Array(
    frames.reduce((sum, { payload, proof }) => sum + FRAME_HEADER_BYTES + payload.byteLength + proof.byteLength, HEADER_BYTES),
  );
  const view = new DataView(bytes.buffer);
  view.setUint8(0, TYPES.indexOf('windows'));
  view.setUint8(1, Number(isFirstOffer));
  view.setFloat64(2, serial);
  view.setFloat64(10, last);
  let at = HEADER_BYTES;
  for (const { number, payload, proof } of frames) {
    view.setFloat64(at, number);
    view.setUint32(at + 8, payload.byteLength);
    view.setUint8(at + 12, proof.byteLength);
    bytes.set(payload, at + FRAME_HEADER_BYTES);
    bytes.set(proof, at + FRAME_HEADER_BYTES + payload.byteLength);
    at += FRAME_HEADER_BYTES + payload.byteLength + proof.byteLength;
  }
  return bytes;
}

function decodeWindows(bytes: Uint8Array): WindowsMessage | null {
  if (bytes.byteLength < HEADER_BYTES) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const [flag, serial, last] = [view.getUint8(1), view.getFloat64(2), view.getFloat64(10)];
  if (flag > 1 || !countShape(serial) || !countShape(last)) return null;
  const frames: ProvenFrame[] = [];
  for (let at = HEADER_BYTES; at < bytes.byteLength;) {
    const start = at + FRAME_HEADER_BYTES;
    if (start > bytes.byteLength || frames.length === DELIVERY_LIMITS.framesPerMessageMax) return null;
    const number = view.getFloat64(at);
    const length = view.getUint32(at + 8);
    at = start + length + view.getUint8(at + 12);
    if (!positiveShape(number) || number > last || at > bytes.byteLength || length > DELIVERY_LIMITS.windowBytesMax) return null;
    frames.push({ number, payload: bytes.subarray(start, start + length), proof: bytes.subarray(start + length, at) });
  }
  return { type: 'windows', serial, last, isFirstOffer: flag === 1, frames };
}

export function encodeDelivery(message: DeliveryMessage): Uint8Array {
  if (message.type === 'windows') return encodeWindows(message);
  return message.type === 'batches' ? encodeBatches(message.batches.map(encodeBatch)) : encodeTagged(message.type, message);
}

/** Returns null for anything that is not exactly a message of its type. */
export function decodeDelivery(bytes: Uint8Array): DeliveryMessage | null {
  const type = deliveryTypeOf(bytes);
  if (type === undefined) return null;
  if (type === 'windows') return decodeWindows(bytes);
  const body = bytes.subarray(1);
  if (type !== 'batches') return bytes.byteLength > BYTES_MAX[type] ? null : decodeAs(body, type === 'ack' ? ackShape : progressShape);
  const batches = decodeAs<Uint8Array[]>(body, batchListShape)?.map(decodeBatch);
  return batches?.every((batch) => batch !== null) ? { type, batches } : null;
}
