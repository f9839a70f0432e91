// Reads and writes big-endian integers without a DataView, because creating one per packet costs more than parsing the
// packet. The caller checks bounds. Writers truncate values to their width and return the next offset.

export const read16 = (bytes: Uint8Array, at: number): number => ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
export const read24 = (bytes: Uint8Array, at: number): number => (read16(bytes, at) << 8) | (bytes[at + 2] as number);
/** Returns a signed value, which V8 keeps as a small integer. Apply `>>> 0` for the unsigned one. */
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

/** Returns the number with these low 16 bits that is nearest to `near`. */
export const unwrap16 = (low: number, near: number): number => near + (((low - near) << 16) >> 16);
