// Packetizes H.264 NAL units in non-interleaved mode (RFC 6184, packetization-mode 1): small units share a STAP-A, and
// large ones become FU-A fragments. In single NAL unit mode (packetization-mode 0), the units are the payloads.

import { bufferOf } from '../../../../base/byte-source.ts';
import { splitEvenly } from './payload-helpers.ts';

const NRI = 0x60;
const NAL_TYPE_MASK = 0x1f;
const STAP_A = 24;
const FU_A = 28;
const FU_START = 0x80;
const FU_END = 0x40;
const FU_HEADER_BYTES = 2;
const LENGTH_BYTES = 2;
const START_CODE = Uint8Array.of(0, 0, 1);

/** Yields the NAL units of a byte stream (H.264, Annex B), without start codes and trailing zeros. */
export function* annexBUnits(stream: Uint8Array): Generator<Buffer> {
  const bytes = bufferOf(stream);
  for (let code = bytes.indexOf(START_CODE); code >= 0;) {
    const start = code + START_CODE.length;
    code = bytes.indexOf(START_CODE, start);
    let end = code < 0 ? bytes.length : code;
    while (end > start && bytes[end - 1] === 0) end--;
    if (end > start) yield bytes.subarray(start, end);
  }
}

/** Returns the payloads for the NAL units of one frame. */
export function h264Payloads(units: readonly Uint8Array[], payloadBytesMax: number): Uint8Array[] {
  const payloads: Uint8Array[] = [];
  for (let index = 0; index < units.length;) {
    const count = countAggregatable(units, index, payloadBytesMax);
    const unit = units[index] as Uint8Array;
    if (count > 1) payloads.push(aggregate(units.slice(index, index + count)));
    else payloads.push(...fragments(unit, payloadBytesMax));
    index += count;
  }
  return payloads;
}

/** Returns how many units from `from` go into one packet. */
function countAggregatable(units: readonly Uint8Array[], from: number, payloadBytesMax: number): number {
  let until = from;
  for (let bytes = 1; until < units.length; until++) {
    bytes += LENGTH_BYTES + (units[until] as Uint8Array).length;
    if (bytes > payloadBytesMax) break;
  }
  return Math.max(1, until - from);
}

/** Builds a STAP-A (5.7.1): the highest NRI of the units, then each unit prefixed with its length. */
export function aggregate(units: readonly Uint8Array[]): Uint8Array {
  const header = STAP_A | Math.max(...units.map((unit) => (unit[0] as number) & NRI));
  return Buffer.concat([Uint8Array.of(header), ...units.flatMap((unit) => [Uint8Array.of(unit.length >> 8, unit.length), unit])]);
}

/** Returns the unit itself if it fits, and otherwise its FU-A fragments (5.8). */
export function fragments(unit: Uint8Array, payloadBytesMax: number): Uint8Array[] {
  if (unit.length <= payloadBytesMax) return [unit];
  const header = unit[0] as number;
  const parts = splitEvenly(unit.subarray(1), payloadBytesMax - FU_HEADER_BYTES);
  return parts.map((part, index) => {
    const position = (index === 0 ? FU_START : 0) | (index === parts.length - 1 ? FU_END : 0);
    return Buffer.concat([Uint8Array.of((header & NRI) | FU_A, position | (header & NAL_TYPE_MASK)), part]);
  });
}
