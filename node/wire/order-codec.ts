// Defines the bytes that the operator signs: a domain line with the wire version and swarm ID, followed by the DAG-CBOR
// of the command. The command contains the run ID, so a signature is valid for only one run of one swarm (P7). The
// caller supplies the keys.

import { encode as encodeCbor } from '@ipld/dag-cbor';
import { type Order, type SignedOrder, WIRE_VERSION } from '../core/messages.ts';
import { orderShape } from './entry-shapes.ts';

/** Returns the bytes that the operator's signature covers. */
export function orderBytes(swarmId: string, order: Order): Uint8Array {
  return new Uint8Array(Buffer.concat([Buffer.from(`quilt order ${WIRE_VERSION} ${swarmId}\n`), encodeCbor(order)]));
}

export function signOrder(swarmId: string, order: Order, sign: (bytes: Uint8Array) => Uint8Array): SignedOrder {
  return { order, signature: sign(orderBytes(swarmId, order)) };
}

/** Never throws, because commands arrive from control sockets and peers. */
export function isSignedOrder(
  swarmId: string,
  signed: SignedOrder,
  verify: (bytes: Uint8Array, signature: Uint8Array) => boolean,
): boolean {
  if (typeof signed !== 'object' || signed === null || !orderShape(signed.order)) return false;
  return verify(orderBytes(swarmId, signed.order), signed.signature);
}
