// Mock cryptography for the simulator. Sealing uses a cheap content hash instead of SHA-256 and Ed25519, because the
// core only needs equal content to give equal hashes, and the simulator must run 20 clusters per second. An operator
// signature is valid if `mockSignCommand` made it; the P7 faults forge one by writing any other bytes.

import { hashString } from '../../node/base/rng.ts';
import type { Entry, EntryDraft, OperatorCommand, SignedCommand } from '../../node/core/messages.ts';

const NO_SIGNATURE = new Uint8Array(0);
const OPERATOR_KEY = 0x5eed;

/** JSON would drop bytes and print infinities as null, which could make different contents look equal. */
const canonical = (_key: string, value: unknown): unknown => {
  if (value instanceof Uint8Array) return `bytes:${value.join(',')}`;
  return typeof value === 'number' && !Number.isFinite(value) ? `number:${value}` : value;
};

const hex = (value: number): string => value.toString(16).padStart(8, '0');

/** The NodeConfig.seal of every simulated node. */
export function seal(draft: EntryDraft): Entry {
  const text = JSON.stringify(draft, canonical);
  return { ...draft, hash: hex(hashString(text)) + hex(hashString(text, 1)), sig: NO_SIGNATURE } as Entry;
}

const signatureOf = (command: OperatorCommand): number => hashString(JSON.stringify(command, canonical), OPERATOR_KEY);

export function mockSignCommand(command: OperatorCommand): SignedCommand {
  const value = signatureOf(command);
  return { order: command, signature: Uint8Array.of(value >>> 24, (value >>> 16) & 255, (value >>> 8) & 255, value & 255) };
}

/** Returns a command with an invalid signature, as an attacker without the operator's key could make. */
export const forgeCommand = (command: OperatorCommand): SignedCommand => ({ order: command, signature: Uint8Array.of(1, 2, 3, 4) });

/** The NodeConfig.verifyCommand of every simulated node. */
export function mockVerifyCommand(signed: SignedCommand): boolean {
  const [a = 0, b = 0, c = 0, d = 0] = signed.signature;
  return signed.signature.length === 4 && ((a << 24) | (b << 16) | (c << 8) | d) >>> 0 === signatureOf(signed.order);
}
