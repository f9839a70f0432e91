// Numbers in network order, in bytes that have no DataView: making one for a packet costs more than reading the packet.
// The caller has seen to the bounds. Writers take numbers modulo their width and return where they ended.

export const read16 = (bytes: Uint8Array, at: number): number => ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
export const read24 = (bytes: Uint8Array, at: number): number => (read16(bytes, at) << 8) | (bytes[at + 2] as number);
/** Signed, which keeps it a small integer for the engine; `>>> 0` gives the other. */
export const read32 = (bytes: Uint8Array, at: number): number => (read16(bytes, at) << 16) | read16(bytes, at + 2);

export function write16(bytes: Uint8Array, at: number, value: number): number {
  bytes[at] = value >> 8;
  bytes[at + 1] = value;
  return at + 2;
}

export function write24(bytes: Uint8Array, at: number, value: number): number {
  bytes[at] = value >> 16;
  return write16(bytes, at + 1, value);
}

export const write32 = (bytes: Uint8Array, at: number, value: number): number => write16(bytes, write16(bytes, at, value >> 16), value);

/** The number with these low 16 bits that is nearest to `near`. */
export const unwrap16 = (low: number, near: number): number => near + (((low - near) << 16) >> 16);
