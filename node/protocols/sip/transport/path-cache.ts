// Remembers the paths from one port to its next hops, by URI.

import type { SipPath } from '../path.ts';

/** Without a limit, the cache would grow with every peer's Contact. */
const PATHS_MAX = 10_000;

interface Entry {
  readonly uri: string;
  readonly path: SipPath;
}

export class PathCache {
  readonly #entries = new Map<string, Entry>();
  /** Calls usually alternate between a target and a Contact. Each has its own copy of these URIs, which is slow to hash. */
  #latest: Entry | undefined;
  #previous: Entry | undefined;

  get(uri: string): SipPath | undefined {
    if (this.#latest?.uri === uri) return this.#latest.path;
    const entry = this.#previous?.uri === uri ? this.#previous : this.#entries.get(uri);
    if (entry === undefined) return undefined;
    this.#previous = this.#latest;
    this.#latest = entry;
    return entry.path;
  }

  set(uri: string, path: SipPath): void {
    if (this.#entries.size >= PATHS_MAX) this.#entries.clear();
    this.#entries.set(uri, { uri, path });
    this.#latest = undefined;
    this.#previous = undefined;
  }
}
