// Packetizes an AV1 temporal unit ("RTP Payload Format for AV1", sections 4.4 and 5). OBUs lose their size fields, share
// packets, and continue in the next packet where they do not fit.

// The aggregation header: Z, Y, the position of W, and N.
export const IS_CONTINUATION = 0x80;
export const WILL_CONTINUE = 0x40;
export const COUNT_SHIFT = 4;
export const NEW_SEQUENCE = 0x08;
/** The largest number of elements that W can state. */
const ELEMENTS_MAX = 3;
/** The leb128() of any length within a packet. */
const LENGTH_BYTES_MAX = 2;

export const HAS_EXTENSION = 0x04;
export const HAS_SIZE = 0x02;
/** Temporal delimiters, tile lists and padding are not sent. */
const OMITTED_TYPES = [2, 8, 15];
/** Several frames with the most tile groups that the levels allow. */
const OBU_COUNT_MAX = 4096;

export interface Obu {
  readonly type: number;
  readonly header: Uint8Array;
  readonly payload: Uint8Array;
}

/** Returns null if the temporal unit is damaged. */
export function splitObus(bytes: Uint8Array): Obu[] | null {
  const obus: Obu[] = [];
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at] as number;
    const header = bytes.subarray(at, at + (first & HAS_EXTENSION ? 2 : 1));
    at += first & HAS_EXTENSION ? 2 : 1;
    let size = first & HAS_SIZE ? 0 : bytes.length - at;
    for (let weight = 1, hasMore = (first & HAS_SIZE) !== 0; hasMore; weight *= 128) {
      const byte = bytes[at++] ?? 0;
      size += (byte & 0x7f) * weight;
      hasMore = byte >= 0x80;
    }
    if (first >= 0x80 || !(size >= 0 && at + size <= bytes.length) || obus.length === OBU_COUNT_MAX) return null;
    obus.push({ type: first >> 3, header, payload: bytes.subarray(at, at + size) });
    at += size;
  }
  return obus;
}

const withoutSizeField = ({ header, payload }: Obu): Uint8Array =>
  Buffer.concat([header.with(0, (header[0] as number) & ~HAS_SIZE), payload]);

const lengthField = ({ length }: Uint8Array): Uint8Array =>
  length < 0x80 ? Uint8Array.of(length) : Uint8Array.of(0x80 | length, length >> 7);

export function av1Payloads(unit: Uint8Array, isKey: boolean, payloadBytesMax: number): Uint8Array[] {
  const remaining = (splitObus(unit) ?? []).filter(({ type }) => !OMITTED_TYPES.includes(type)).map(withoutSizeField);
  const payloads: Uint8Array[] = [];
  for (let isContinued = false; remaining.length > 0;) {
    let header = isContinued ? IS_CONTINUATION : isKey && payloads.length === 0 ? NEW_SEQUENCE : 0;
    const elements: Uint8Array[] = [];
    for (let roomBytes = payloadBytesMax - 1; roomBytes > 0 && remaining.length > 0 && elements.length < ELEMENTS_MAX;) {
      const obu = remaining.shift() as Uint8Array;
      isContinued = obu.length > roomBytes;
      if (isContinued) remaining.unshift(obu.subarray(roomBytes));
      elements.push(obu.subarray(0, roomBytes));
      roomBytes -= obu.length + LENGTH_BYTES_MAX;
    }
    header |= (isContinued ? WILL_CONTINUE : 0) | (elements.length << COUNT_SHIFT);
    // The last element has no length field.
    const fields = elements.flatMap((element, index) => (index < elements.length - 1 ? [lengthField(element), element] : [element]));
    payloads.push(Buffer.concat([Uint8Array.of(header), ...fields]));
  }
  return payloads;
}
