// Packetizes an AV1 temporal unit ("RTP Payload Format for AV1", sections 4.4 and 5). OBUs lose their size fields, share
// packets, and continue in the next packet where they do not fit.

// The aggregation header: Z, Y, the position of W, and N.
const IS_CONTINUATION = 0x80;
const WILL_CONTINUE = 0x40;
const COUNT_SHIFT = 4;
const NEW_SEQUENCE = 0x08;
/** The largest number of elements that W can state. */
const ELEMENTS_MAX = 3;
/** The leb128() of any length within a packet. */
const LENGTH_BYTES_MAX = 2;

const HAS_EXTENSION = 0x04;
const HAS_SIZE = 0x02;
/** Temporal delimiters, tile lists and padding are not sent. */
const OMITTED_TYPES = [2, 8, 15];

/** Returns the OBUs to send, without their size fields. */
function obusOf(unit: Uint8Array): Uint8Array[] {
  const obus: Uint8Array[] = [];
  for (let at = 0; at < unit.length; ) {
    const first = unit[at++] as number;
    const header = first & HAS_EXTENSION ? [first & ~HAS_SIZE, unit[at++] as number] : [first & ~HAS_SIZE];
    let size = first & HAS_SIZE ? 0 : unit.length;
    for (let scale = 1, hasMore = (first & HAS_SIZE) !== 0; hasMore && at < unit.length; scale *= 128) {
      const byte = unit[at++] as number;
      size += (byte & 0x7f) * scale;
      hasMore = byte >= 0x80;
    }
    if (!OMITTED_TYPES.includes((first >> 3) & 0x0f)) obus.push(Buffer.concat([Uint8Array.from(header), unit.subarray(at, at + size)]));
    at += size;
  }
  return obus;
}

const lengthField = ({ length }: Uint8Array): Uint8Array =>
  length < 0x80 ? Uint8Array.of(length) : Uint8Array.of(0x80 | length, length >> 7);

export function av1Payloads(unit: Uint8Array, isKey: boolean, payloadBytesMax: number): Uint8Array[] {
  const remaining = obusOf(unit);
  const payloads: Uint8Array[] = [];
  for (let isContinued = false; remaining.length > 0; ) {
    let header = isContinued ? IS_CONTINUATION : isKey && payloads.length === 0 ? NEW_SEQUENCE : 0;
    const elements: Uint8Array[] = [];
    for (let roomBytes = payloadBytesMax - 1; roomBytes > 0 && remaining.length > 0 && elements.length < ELEMENTS_MAX; ) {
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
