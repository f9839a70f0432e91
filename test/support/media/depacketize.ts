// Reassembles a video frame from its RTP payloads. It is written from the payload formats' specifications, shares no code
// with the packetizers, and throws if a flag contradicts a packet's position.

import assert from 'node:assert';

function vp8Data(payload: Uint8Array, index: number): Uint8Array {
  const [first = 0, present = 0, id = 0] = payload;
  assert.equal(first & 0x5f, index === 0 ? 0x10 : 0);
  if ((first & 0x80) === 0) return payload.subarray(1);
  return payload.subarray(2 + (present & 0x80 ? 1 + (id >> 7) : 0) + (present & 0x40 ? 1 : 0) + (present & 0x30 ? 1 : 0));
}

function vp9Data(payload: Uint8Array, index: number, { length }: readonly Uint8Array[]): Uint8Array {
  const [first = 0, id = 0] = payload;
  assert.equal(first & 0x1c, (index === 0 ? 8 : 0) | (index === length - 1 ? 4 : 0));
  let at = 1 + (first & 0x80 ? 1 + (id >> 7) : 0) + (first & 0x20 ? 2 : 0);
  if (first & 0x02) {
    const structure = payload[at++] as number;
    if (structure & 0x10) at += 4 * ((structure >> 5) + 1);
    for (let pictures = structure & 0x08 ? (payload[at++] as number) : 0; pictures > 0; pictures--)
      at += 1 + (((payload[at] as number) >> 2) & 3);
  }
  return payload.subarray(at);
}

/** Every OBU gets a size field of three bytes. */
function av1Obus(payloads: readonly Uint8Array[]): Uint8Array[] {
  const obus: Uint8Array[] = [];
  let isOpen = false;
  for (const payload of payloads) {
    const [header = 0] = payload;
    assert.equal((header & 0x80) !== 0, isOpen);
    for (let at = 1, element = 1; at < payload.length; element++) {
      let length = element === ((header >> 4) & 3) ? payload.length : (payload[at++] as number);
      if (element !== ((header >> 4) & 3) && length >= 0x80) length = (length & 0x7f) | ((payload[at++] as number) << 7);
      const part = payload.subarray(at, at + length);
      obus.push(element === 1 && isOpen ? Buffer.concat([obus.pop() as Uint8Array, part]) : part);
      at += length;
    }
    isOpen = (header & 0x40) !== 0;
  }
  assert(!isOpen);
  return obus.flatMap((obu) => {
    const size = obu.length - 1;
    return [Uint8Array.of((obu[0] as number) | 2, 0x80 | size, 0x80 | (size >> 7), size >> 14), obu.subarray(1)];
  });
}

function h264Data(payload: Uint8Array): Uint8Array {
  const [first = 0, second = 0] = payload;
  const startCode = Buffer.of(0, 0, 0, 1);
  if ((first & 0x1f) === 28)
    return Buffer.concat([...(second & 0x80 ? [startCode, Buffer.of((first & 0xe0) | (second & 0x1f))] : []), payload.subarray(2)]);
  if ((first & 0x1f) !== 24) return Buffer.concat([startCode, payload]);
  const parts: Uint8Array[] = [];
  for (let at = 1; at < payload.length;) {
    const end = at + 2 + Buffer.from(payload).readUInt16BE(at);
    parts.push(startCode, payload.subarray(at + 2, end));
    at = end;
  }
  return Buffer.concat(parts);
}

const h263Data = (payload: Uint8Array): Uint8Array => payload.subarray((payload[0] as number) & 0x80 ? 8 : 4);

export function depacketizeFrame(codec: 'VP8' | 'VP9' | 'AV1' | 'H264' | 'H263', payloads: readonly Uint8Array[]): Uint8Array {
  if (codec === 'AV1') return Buffer.concat(av1Obus(payloads));
  return Buffer.concat(payloads.map({ VP8: vp8Data, VP9: vp9Data, H264: h264Data, H263: h263Data }[codec]));
}
