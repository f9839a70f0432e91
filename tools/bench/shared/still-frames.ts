// Reassembles a frame of the synthetic still picture from its RTP payloads, for a decoder.

import type { RtcVideoCodec } from '../../../node/protocols/media/codec/video/types.ts';

const START_CODE = Buffer.of(0, 0, 0, 1);

function annexB(payload: Buffer): Buffer[] {
  const [first = 0, second = 0] = payload;
  if ((first & 0x1f) === 28)
    return [...(second & 0x80 ? [START_CODE, Buffer.of((first & 0x60) | (second & 0x1f))] : []), payload.subarray(2)];
  if ((first & 0x1f) !== 24) return [START_CODE, payload];
  const parts = [];
  for (let offset = 1; offset < payload.length; offset += 2 + payload.readUInt16BE(offset))
    parts.push(START_CODE, payload.subarray(offset + 2, offset + 2 + payload.readUInt16BE(offset)));
  return parts;
}

function temporalUnit(payloads: Buffer[]): Buffer[] {
  const joined = Buffer.concat(payloads.map((payload) => payload.subarray(1)));
  const units = payloads[0]![0]! & 0x20 ? [joined.subarray(1, 1 + joined[0]!), joined.subarray(1 + joined[0]!)] : [joined];
  return units.flatMap((unit) => [Buffer.of(unit[0]! | 2, 0x80 | (unit.length - 1), (unit.length - 1) >> 7), unit.subarray(1)]);
}

const DEPACKETIZERS: Readonly<Record<RtcVideoCodec, (payloads: Buffer[]) => Buffer[]>> = {
  VP8: (payloads) => payloads.map((payload) => payload.subarray(6)),
  VP9: (payloads) => payloads.map((payload) => payload.subarray(payload[0]! & 2 ? 11 + 2 * payload[10]! : 5)),
  H264: (payloads) => payloads.flatMap(annexB),
  AV1: temporalUnit,
};

export const stillFrameOf = (codec: RtcVideoCodec, payloads: Buffer[]): Buffer => Buffer.concat(DEPACKETIZERS[codec](payloads));
