// Generates segments on first request and caches them, so that serving a viewer is a table lookup. transport.ts and
// fragments.ts build the contents. Encryption follows RFC 8216, section 4.3.2.4.

import { createCipheriv } from 'node:crypto';
import { bitsAt, RANDOM_STREAMS } from '../random.ts';
import { fragmentSegment, initSegment } from './fragments.ts';
import { GROUP_SEGMENTS, type HlsStream } from './paths.ts';
import { bytesUntil, type Rendition, type Segmentation } from './renditions.ts';
import { transportSegment } from './transport.ts';

export interface CachedMedia {
  readonly bytes: Buffer;
  readonly madeAtMs: number;
}

/** Enough for several minutes of all renditions. Longer recordings are regenerated as they are read. */
const CACHE_BYTES_MAX = 128 * 1_048_576;

export function encryptionKeyOf(seed: number, group: number): Buffer {
  const key = Buffer.alloc(16);
  for (let word = 0; word < 4; word += 1) key.writeUInt32BE(bitsAt(seed, RANDOM_STREAMS.streamKey, 4 * group + word), 4 * word);
  return key;
}

function encrypted(bytes: Buffer, seed: number, number: number): Buffer {
  const vector = Buffer.alloc(16);
  vector.writeUInt32BE(number, 12);
  const cipher = createCipheriv('aes-128-cbc', encryptionKeyOf(seed, Math.floor(number / GROUP_SEGMENTS)), vector);
  return Buffer.concat([cipher.update(bytes), cipher.final()]);
}

export class MediaStore {
  readonly #cut: Segmentation;
  readonly #seed: number;
  readonly #cache = new Map<string, CachedMedia>();
  #cacheBytes = 0;

  constructor(cut: Segmentation, seed: number) {
    this.#cut = cut;
    this.#seed = seed;
  }

  #getOrCreate(name: string, nowMs: number, make: () => Buffer): CachedMedia {
    const known = this.#cache.get(name);
    if (known !== undefined) return known;
    const made = { bytes: make(), madeAtMs: nowMs };
    this.#cache.set(name, made);
    this.#cacheBytes += made.bytes.length;
    for (const [old, { bytes }] of this.#cache) {
      if (this.#cacheBytes <= CACHE_BYTES_MAX || old === name) break;
      this.#cache.delete(old);
      this.#cacheBytes -= bytes.length;
    }
    return made;
  }

  init(rendition: Rendition, nowMs: number): CachedMedia {
    return this.#getOrCreate(`init ${rendition.name}`, nowMs, () => initSegment(rendition));
  }

  segment({ container, has }: HlsStream, rendition: Rendition, number: number, nowMs: number): CachedMedia {
    // Timestamps restart after a discontinuity, so the same segments repeat.
    const inTime = has.has('cuts') ? number % GROUP_SEGMENTS : number;
    const make = container === 'ts' ? transportSegment : fragmentSegment;
    const name = `${container} ${rendition.name} ${inTime}`;
    const plain = (): CachedMedia => this.#getOrCreate(name, nowMs, () => make(rendition, this.#cut, inTime));
    if (!has.has('aes')) return plain();
    return this.#getOrCreate(`${name} ${number}`, nowMs, () => encrypted(plain().bytes, this.#seed, number));
  }

  part(stream: HlsStream, rendition: Rendition, number: number, part: number, nowMs: number): CachedMedia {
    const { bytes } = this.segment(stream, rendition, number, nowMs);
    const { partFrames, segmentFrames } = this.#cut;
    const end = Math.min(segmentFrames, (part + 1) * partFrames);
    const slice = (): Buffer => bytes.subarray(bytesUntil(rendition, part * partFrames), bytesUntil(rendition, end));
    return this.#getOrCreate(`${stream.name} ${rendition.name} ${number}.${part}`, nowMs, slice);
  }

  /** Returns the first `count` segments of a group as one file. */
  file(stream: HlsStream, rendition: Rendition, group: number, count: number, nowMs: number): CachedMedia {
    const segments = (): Buffer[] =>
      Array.from({ length: count }, (_, index) => this.segment(stream, rendition, group * GROUP_SEGMENTS + index, nowMs).bytes);
    return this.#getOrCreate(`${stream.name} ${rendition.name} file ${group} ${count}`, nowMs, () => Buffer.concat(segments()));
  }
}
