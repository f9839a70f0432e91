// Writes the dependency descriptor ("RTP Payload Format for AV1", Appendix A), which lets an SFU drop temporal layers
// without reading the payload. Every packet references a template, and the first packet of a keyframe carries the L1T1
// or L1T3 templates. The resolution is omitted, so that the descriptor fits in a 16-byte one-byte header extension.

import { BitWriter } from './bits.ts';
import { copyBytes, sinceBase } from './payload-helpers.ts';
import type { VideoFrameInfo } from './types.ts';

/** Decode target indications, in code order: not present, discardable, switch. */
const INDICATIONS = '-DS';

interface Template {
  readonly layer: number;
  /** One of INDICATIONS for each decode target. */
  readonly targets: string;
  /** Distance in frames to the reference frame, and to the last layer 0 frame. 0 means none. */
  readonly frameDiff: number;
  readonly chainDiff: number;
}

function encodeStructure(targetCount: number, templates: readonly Template[]): Uint8Array {
  // Only the structure is present, and its template IDs start at 0.
  const writer = new BitWriter().bits(0b10000, 5).bits(0, 6);
  writer.bits(targetCount - 1, 5);
  for (const [index, { layer }] of templates.entries()) {
    const next = templates[index + 1];
    writer.bits(next === undefined ? 3 : next.layer - layer, 2);
  }
  for (const target of templates.flatMap(({ targets }) => [...targets])) writer.bits(INDICATIONS.indexOf(target), 2);
  for (const { frameDiff } of templates) {
    if (frameDiff > 0) writer.bits(1, 1).bits(frameDiff - 1, 4);
    writer.bits(0, 1);
  }
  // One chain, which protects every target.
  writer.bits(1, Math.log2(targetCount + 1));
  for (const { chainDiff } of templates) writer.bits(chainDiff, 4);
  return writer.bits(0, 1).bytes();
}

const L1T1 = encodeStructure(1, [
  { layer: 0, targets: 'S', frameDiff: 0, chainDiff: 0 },
  { layer: 0, targets: 'S', frameDiff: 1, chainDiff: 1 },
]);
const L1T3 = encodeStructure(3, [
  { layer: 0, targets: 'SSS', frameDiff: 0, chainDiff: 0 },
  { layer: 0, targets: 'SSS', frameDiff: 4, chainDiff: 4 },
  { layer: 1, targets: '-DS', frameDiff: 2, chainDiff: 2 },
  { layer: 2, targets: '--D', frameDiff: 1, chainDiff: 1 },
  { layer: 2, targets: '--D', frameDiff: 1, chainDiff: 3 },
]);
const TEMPLATE_SINCE_BASE = [1, 3, 2, 4];

/** Writes the descriptor for packet `index` of `count`: 3 bytes, or up to 16 at the start of a keyframe. Returns the end offset. */
export function writeDependencies(frame: VideoFrameInfo, index: number, count: number, into: Uint8Array, at: number): number {
  const isKey = frame.sinceKey === 0;
  const template = isKey ? 0 : (TEMPLATE_SINCE_BASE[sinceBase(frame)] as number);
  into[at] = (index === 0 ? 0x80 : 0) | (index === count - 1 ? 0x40 : 0) | template;
  into[at + 1] = frame.number >> 8;
  into[at + 2] = frame.number;
  if (!isKey || index > 0) return at + 3;
  const structure = frame.isLayered ? L1T3 : L1T1;
  return copyBytes(structure, 0, structure.length, into, at + 3);
}
