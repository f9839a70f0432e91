// Caches playlists, so that each version is formatted and compressed once for all viewers.

import { gzipSync } from 'node:zlib';
import type { CachedMedia } from './media.ts';

export interface CachedPlaylist extends CachedMedia {
  readonly gzip: CachedMedia;
}

/** More than all streams need. The limit protects against clients that invent stream names. */
const PLAYLISTS_MAX = 2_000;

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
