// Generates segments and playlists on first request and caches them, so that serving a viewer is a table lookup. mpeg-ts.ts
// and fragments.ts build the contents. Encryption follows RFC 8216, section 4.3.2.4.

import { createCipheriv } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import type { TargetClock } from '../clock.ts';
import { bitsAt, RANDOM_STREAMS } from '../random.ts';
import { fragmentSegment, initSegment } from './fragments.ts';
import { transportSegment } from './mpeg-ts.ts';
import { GROUP_SEGMENTS, type HlsStream } from './paths.ts';
import { bytesUntil, type Rendition, type Segmentation } from './renditions.ts';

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

function encryptSegment(bytes: Buffer, seed: number, number: number): Buffer {
  const iv = Buffer.alloc(16);
  iv.writeUInt32BE(number, 12);
  const cipher = createCipheriv('aes-128-cbc', encryptionKeyOf(seed, Math.floor(number / GROUP_SEGMENTS)), iv);
  return Buffer.concat([cipher.update(bytes), cipher.final()]);
}

export interface CachedPlaylist extends CachedMedia {
  readonly gzip: CachedMedia;
}

/** More than all streams need. The limit protects against clients that invent stream names. */
const PLAYLISTS_MAX = 2_000;

/** Formats and compresses each version of a playlist once for all viewers. */
export class ServedPlaylistCache {
  readonly #texts = new Map<string, { readonly version: string; readonly text: CachedPlaylist }>();

  /** Returns the cached playlist, or formats it again if its version has changed. */
  get(name: string, version: string, nowMs: number, write: () => string): CachedPlaylist {
    const cached = this.#texts.get(name);
    if (cached?.version === version) return cached.text;
    const bytes = Buffer.from(write());
    const text = { bytes, madeAtMs: nowMs, gzip: { bytes: gzipSync(bytes), madeAtMs: nowMs } };
    if (cached !== undefined || this.#texts.size < PLAYLISTS_MAX) this.#texts.set(name, { version, text });
    return text;
  }
}

export class MediaStore {
  readonly #segmentation: Segmentation;
  readonly #seed: number;
  readonly #clock: TargetClock;
  readonly #cache = new Map<string, CachedMedia>();
  #cacheBytes = 0;

  constructor(segmentation: Segmentation, seed: number, clock: TargetClock) {
    this.#segmentation = segmentation;
    this.#clock = clock;
    this.#seed = seed;
  }

  #getOrCreate(name: string, make: () => Buffer): CachedMedia {
    const cached = this.#cache.get(name);
    if (cached !== undefined) return cached;
    const created = { bytes: make(), madeAtMs: this.#clock.nowMs() };
    this.#cache.set(name, created);
    this.#cacheBytes += created.bytes.length;
    for (const [oldestName, { bytes }] of this.#cache) {
      if (this.#cacheBytes <= CACHE_BYTES_MAX || oldestName === name) break;
      this.#cache.delete(oldestName);
      this.#cacheBytes -= bytes.length;
    }
    return created;
  }

  init(rendition: Rendition): CachedMedia {
    return this.#getOrCreate(`init ${rendition.name}`, () => initSegment(rendition));
  }

  segment({ container, features }: HlsStream, rendition: Rendition, number: number): CachedMedia {
    // Timestamps restart after a discontinuity, so the same segments repeat.
    const timelineNumber = features.has('cuts') ? number % GROUP_SEGMENTS : number;
    const make = container === 'ts' ? transportSegment : fragmentSegment;
    const name = `${container} ${rendition.name} ${timelineNumber}`;
    const plain = (): CachedMedia => this.#getOrCreate(name, () => make(rendition, this.#segmentation, timelineNumber));
    if (!features.has('aes')) return plain();
    return this.#getOrCreate(`${name} ${number}`, () => encryptSegment(plain().bytes, this.#seed, number));
  }

  part(stream: HlsStream, rendition: Rendition, number: number, part: number): CachedMedia {
    const { bytes } = this.segment(stream, rendition, number);
    const { partFrames, segmentFrames } = this.#segmentation;
    const end = Math.min(segmentFrames, (part + 1) * partFrames);
    const slice = (): Buffer => bytes.subarray(bytesUntil(rendition, part * partFrames), bytesUntil(rendition, end));
    return this.#getOrCreate(`${stream.name} ${rendition.name} ${number}.${part}`, slice);
  }

  /** Returns the first `count` segments of a group as one file. */
  file(stream: HlsStream, rendition: Rendition, group: number, count: number): CachedMedia {
    const segments = (): Buffer[] =>
      Array.from({ length: count }, (_, index) => this.segment(stream, rendition, group * GROUP_SEGMENTS + index).bytes);
    return this.#getOrCreate(`${stream.name} ${rendition.name} file ${group} ${count}`, () => Buffer.concat(segments()));
  }
}
