// Caches playlists, so that each version is formatted and compressed once for all viewers.

import { gzipSync } from 'node:zlib';
import type { Kept } from './media.ts';

export interface Text extends Kept {
  readonly gzip: Kept;
}

/** More than all streams need. The limit protects against clients that invent stream names. */
const TEXTS_MAX = 2_000;

export class TextStore {
  readonly #texts = new Map<string, { readonly version: string; readonly text: Text }>();

  /** Returns the cached playlist, or formats it again if its version has changed. */
  get(name: string, version: string, nowMs: number, write: () => string): Text {
    const known = this.#texts.get(name);
    if (known?.version === version) return known.text;
    const bytes = Buffer.from(write());
    const text = { bytes, madeAtMs: nowMs, gzip: { bytes: gzipSync(bytes), madeAtMs: nowMs } };
    if (known !== undefined || this.#texts.size < TEXTS_MAX) this.#texts.set(name, { version, text });
    return text;
  }
}
