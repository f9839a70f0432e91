// A cache of parsed playlists, keyed by their text. All viewers of a stream receive the same text within a second, so
// each process parses it once. The oldest entries are evicted, so that playlists with per-viewer signed URLs do not
// exhaust memory.

import { parsePlaylist } from './parse-playlist.ts';
import type { Playlist } from './playlist-types.ts';

const CACHE_CHARACTERS_MAX = 8 * 1024 * 1024;

export class PlaylistCache {
  readonly #playlists = new Map<string, Playlist | string>();
  #characters = 0;
  #last: { readonly text: string; readonly playlist: Playlist | string } | null = null;

  /** Returns the parsed playlist, or an error message. */
  read(text: string): Playlist | string {
    // Comparing a text is much faster than hashing it.
    if (this.#last?.text !== text) this.#last = { text, playlist: this.#lookUp(text) };
    return this.#last.playlist;
  }

  #lookUp(text: string): Playlist | string {
    const cached = this.#playlists.get(text);
    if (cached !== undefined) return cached;
    const playlist = parsePlaylist(text);
    this.#playlists.set(text, playlist);
    this.#characters += text.length;
    for (const oldest of this.#playlists.keys()) {
      if (this.#characters <= CACHE_CHARACTERS_MAX) break;
      this.#playlists.delete(oldest);
      this.#characters -= oldest.length;
    }
    return playlist;
  }
}
