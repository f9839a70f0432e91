// Reassembles the RTP payloads of one timestamp into what a decoder reads: VP8 (RFC 7741), VP9 (RFC 9628), AV1, H.264
// (RFC 6184), H.265 (RFC 7798) and H.263 (RFC 2190). Malformed payloads never throw. They give data that does not decode.

/** Returns one frame, or for VP9 one for each spatial layer. */
export type Depacketizer = (payloads: readonly Uint8Array[]) => Uint8Array[];

const START_CODE = Uint8Array.of(0, 0, 0, 1);
const FRAGMENT_START = 0x80;
const H264 = { aggregation: 24, fragment: 28 };
const H265 = { aggregation: 48, fragment: 49 };
const VP9 = { hasId: 0x80, predicted: 0x40, hasLayers: 0x20, flexible: 0x10, startOfFrame: 0x08, hasStructure: 0x02 };
const OBU = { hasExtension: 0x04, hasSize: 0x02 };
const TEMPORAL_DELIMITER = Uint8Array.of(0x12, 0);

const pictureIdBytes = (firstByte: number): number => (firstByte & 0x80 ? 2 : 1);

function vp8Data(payload: Uint8Array): Uint8Array[] {
  const [first = 0, present = 0, id = 0] = payload;
  const isExtended = (first & 0x80) !== 0;
  const idBytes = present & 0x80 ? pictureIdBytes(id) : 0;
  const layerBytes = (present & 0x40 ? 1 : 0) + (present & 0x30 ? 1 : 0);
  return [payload.subarray(isExtended ? 2 + idBytes + layerBytes : 1)];
}

function vp9Data(payload: Uint8Array): Uint8Array {
  const [flags = 0, id = 0] = payload;
  let at = 1 + (flags & VP9.hasId ? pictureIdBytes(id) : 0);
  if (flags & VP9.hasLayers) at += flags & VP9.flexible ? 1 : 2;
  let hasReference = (flags & VP9.flexible) !== 0 && (flags & VP9.predicted) !== 0;
  while (hasReference) hasReference = ((payload[at++] ?? 0) & 1) === 1;
  if (flags & VP9.hasStructure) {
    const structure = payload[at++] ?? 0;
    const sizeCount = structure & 0x10 ? (structure >> 5) + 1 : 0;
    at += 4 * sizeCount;
    const groupSize = structure & 0x08 ? (payload[at++] ?? 0) : 0;
    for (let picture = 0; picture < groupSize; picture++) at += 1 + (((payload[at] ?? 0) >> 2) & 3);
  }
  return payload.subarray(at);
}

function vp9Frames(payloads: readonly Uint8Array[]): Uint8Array[] {
  const frames: Uint8Array[][] = [];
  for (const payload of payloads) {
    if ((payload[0] ?? 0) & VP9.startOfFrame) frames.push([]);
    frames.at(-1)?.push(vp9Data(payload));
  }
  return frames.map((parts) => Buffer.concat(parts));
}

/** Splits a payload into its OBU elements. If the header counts them, the last one has no LEB128 length. */
function av1Elements(payload: Uint8Array): Uint8Array[] {
  const count = ((payload[0] ?? 0) >> 4) & 3;
  const elements: Uint8Array[] = [];
  for (let at = 1; at < payload.length;) {
    const isLast = elements.length + 1 === count;
    let length = isLast ? payload.length : 0;
    for (let shift = 0, hasMore = !isLast; hasMore && shift < 28; shift += 7) {
      const byte = payload[at++] ?? 0;
      length |= (byte & 0x7f) << shift;
      hasMore = byte >= 0x80;
    }
    elements.push(payload.subarray(at, at + length));
    at += length;
  }
  return elements;
}

function withSizeField(obu: Uint8Array): Uint8Array[] {
  const [header = 0] = obu;
  if (header & OBU.hasSize) return [obu];
  const headerBytes = header & OBU.hasExtension ? 2 : 1;
  const body = obu.subarray(headerBytes);
  const size = Uint8Array.of(0x80 | body.length, 0x80 | (body.length >> 7), 0x80 | (body.length >> 14), body.length >> 21);
  return [Uint8Array.of(header | OBU.hasSize), obu.subarray(1, headerBytes), size, body];
}

function av1Frames(payloads: readonly Uint8Array[]): Uint8Array[] {
  const obus: Uint8Array[][] = [];
  for (const payload of payloads) {
    const isContinuation = ((payload[0] ?? 0) & 0x80) !== 0;
    for (const [index, element] of av1Elements(payload).entries()) {
      if (index > 0 || !isContinuation) obus.push([]);
      obus.at(-1)?.push(element);
    }
  }
  return [Buffer.concat([TEMPORAL_DELIMITER, ...obus.flatMap((parts) => withSizeField(Buffer.concat(parts)))])];
}

function aggregatedUnits(body: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (let at = 0; at + 2 < body.length;) {
    const length = ((body[at] as number) << 8) | (body[at + 1] as number);
    if (length === 0) break;
    parts.push(START_CODE, body.subarray(at + 2, at + 2 + length));
    at += 2 + length;
  }
  return parts;
}

function h264Data(payload: Uint8Array): Uint8Array[] {
  const [first = 0, fragment = 0] = payload;
  const type = first & 0x1f;
  if (type === H264.aggregation) return aggregatedUnits(payload.subarray(1));
  if (type !== H264.fragment) return [START_CODE, payload];
  const body = payload.subarray(2);
  return fragment & FRAGMENT_START ? [START_CODE, Uint8Array.of((first & 0xe0) | (fragment & 0x1f)), body] : [body];
}

function h265Data(payload: Uint8Array): Uint8Array[] {
  const [first = 0, second = 0, fragment = 0] = payload;
  const type = (first >> 1) & 0x3f;
  if (type === H265.aggregation) return aggregatedUnits(payload.subarray(2));
  if (type !== H265.fragment) return [START_CODE, payload];
  const body = payload.subarray(3);
  return fragment & FRAGMENT_START ? [START_CODE, Uint8Array.of((first & 0x81) | ((fragment & 0x3f) << 1), second), body] : [body];
}

/** Two packets may share a byte, of which SBIT gives the bits that belong to the earlier one. */
function h263Frames(payloads: readonly Uint8Array[]): Uint8Array[] {
  const frame = new Uint8Array(payloads.reduce((sum, { length }) => sum + length, 0));
  let end = 0;
  for (const payload of payloads) {
    const [first = 0] = payload;
    const headerBytes = first < 0x80 ? 4 : first < 0xc0 ? 8 : 12;
    const data = payload.subarray(headerBytes);
    const ownBits = 0xff >> ((first >> 3) & 7);
    const at = ownBits === 0xff ? end : Math.max(0, end - 1);
    const sharedByte = ((frame[at] ?? 0) & ~ownBits) | ((data[0] ?? 0) & ownBits);
    frame.set(data, at);
    frame[at] = sharedByte;
    end = at + data.length;
  }
  return [frame.subarray(0, end)];
}

const joining =
  (dataOf: (payload: Uint8Array) => Uint8Array[]): Depacketizer =>
  (payloads) => [Buffer.concat(payloads.flatMap(dataOf))];

export const DEPACKETIZERS = {
  VP8: joining(vp8Data),
  VP9: vp9Frames,
  AV1: av1Frames,
  H264: joining(h264Data),
  H265: joining(h265Data),
  H263: h263Frames,
} satisfies Record<string, Depacketizer>;

export type DecodableCodec = keyof typeof DEPACKETIZERS;

export const isDecodableCodec = (name: string): name is DecodableCodec => Object.hasOwn(DEPACKETIZERS, name);
