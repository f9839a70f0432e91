// Defines the bytes that the operator signs: a domain line with the wire version and swarm ID, followed by the DAG-CBOR
// of the command. The command contains the run ID, so a signature is valid for only one run of one swarm (P7). The
// caller supplies the keys.

import { encode as encodeCbor } from '@ipld/dag-cbor';
import { type OperatorCommand, type SignedCommand, WIRE_VERSION } from '../messages.ts';
import { commandShape } from './entry-validators.ts';

/** Returns the bytes that the operator's signature covers. */
export function commandBytes(swarmId: string, command: OperatorCommand): Uint8Array {
  return new Uint8Array(Buffer.concat([Buffer.from(`quilt order ${WIRE_VERSION} ${swarmId}\n`), encodeCbor(command)]));
}

export function signCommand(swarmId: string, command: OperatorCommand, sign: (bytes: Uint8Array) => Uint8Array): SignedCommand {
  return { order: command, signature: sign(commandBytes(swarmId, command)) };
}

/** Never throws, because commands arrive from control sockets and peers. */
export function isSignedCommand(
  swarmId: string,
  signed: SignedCommand,
  verify: (bytes: Uint8Array, signature: Uint8Array) => boolean,
): boolean {
  if (typeof signed !== 'object' || signed === null || !commandShape(signed.order)) return false;
  return verify(commandBytes(swarmId, signed.order), signed.signature);
}
