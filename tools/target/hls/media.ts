// Generates segments on first request and caches them, so that serving a viewer is a table lookup. transport.ts and
// fragments.ts build the contents. Encryption follows RFC 8216, section 4.3.2.4.

import { createCipheriv } from 'node:crypto';
import { bitsAt, STREAMS } from '../chance.ts';
import { GROUP_SEGMENTS, type Stream } from './address.ts';
import { fragmentSegment, initSegment } from './fragments.ts';
import { bytesUntil, type Cut, type Rendition } from './renditions.ts';
import { transportSegment } from './transport.ts';

export interface Kept {
  readonly bytes: Buffer;
  readonly madeAtMs: number;
}

/** Enough for several minutes of all renditions. Longer recordings are regenerated as they are read. */
const KEPT_BYTES_MAX = 128 * 1_048_576;

export function keyOf(seed: number, group: number): Buffer {
  const key = Buffer.alloc(16);
  for (let word = 0; word < 4; word += 1) key.writeUInt32BE(bitsAt(seed, STREAMS.streamKey, 4 * group + word), 4 * word);
  return key;
}

function encrypted(bytes: Buffer, seed: number, number: number): Buffer {
  const vector = Buffer.alloc(16);
  vector.writeUInt32BE(number, 12);
  const cipher = createCipheriv('aes-128-cbc', keyOf(seed, Math.floor(number / GROUP_SEGMENTS)), vector);
  return Buffer.concat([cipher.update(bytes), cipher.final()]);
}

export class MediaStore {
  readonly #cut: Cut;
  readonly #seed: number;
  readonly #kept = new Map<string, Kept>();
  #keptBytes = 0;

  constructor(cut: Cut, seed: number) {
    this.#cut = cut;
    this.#seed = seed;
  }

  #keep(name: string, nowMs: number, make: () => Buffer): Kept {
    const known = this.#kept.get(name);
    if (known !== undefined) return known;
    const made = { bytes: make(), madeAtMs: nowMs };
    this.#kept.set(name, made);
    this.#keptBytes += made.bytes.length;
    for (const [old, { bytes }] of this.#kept) {
      if (this.#keptBytes <= KEPT_BYTES_MAX || old === name) break;
      this.#kept.delete(old);
      this.#keptBytes -= bytes.length;
    }
    return made;
  }

  init(rendition: Rendition, nowMs: number): Kept {
    return this.#keep(`init ${rendition.name}`, nowMs, () => initSegment(rendition));
  }

  segment({ container, has }: Stream, rendition: Rendition, number: number, nowMs: number): Kept {
    // Timestamps restart after a discontinuity, so the same segments repeat.
    const inTime = has.has('cuts') ? number % GROUP_SEGMENTS : number;
    const make = container === 'ts' ? transportSegment : fragmentSegment;
    const name = `${container} ${rendition.name} ${inTime}`;
    const plain = (): Kept => this.#keep(name, nowMs, () => make(rendition, this.#cut, inTime));
    if (!has.has('aes')) return plain();
    return this.#keep(`${name} ${number}`, nowMs, () => encrypted(plain().bytes, this.#seed, number));
  }

  part(stream: Stream, rendition: Rendition, number: number, part: number, nowMs: number): Kept {
    const { bytes } = this.segment(stream, rendition, number, nowMs);
    const { partFrames, segmentFrames } = this.#cut;
    const end = Math.min(segmentFrames, (part + 1) * partFrames);
    const slice = (): Buffer => bytes.subarray(bytesUntil(rendition, part * partFrames), bytesUntil(rendition, end));
    return this.#keep(`${stream.name} ${rendition.name} ${number}.${part}`, nowMs, slice);
  }

  /** Returns the first `count` segments of a group as one file. */
  file(stream: Stream, rendition: Rendition, group: number, count: number, nowMs: number): Kept {
    const segments = (): Buffer[] =>
      Array.from({ length: count }, (_, index) => this.segment(stream, rendition, group * GROUP_SEGMENTS + index, nowMs).bytes);
    return this.#keep(`${stream.name} ${rendition.name} file ${group} ${count}`, nowMs, () => Buffer.concat(segments()));
  }
}
