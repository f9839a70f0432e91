// A DNS cache, so that thousands of connections to a host need only one lookup; each lookup occupies a thread of the
// process. The addresses are rotated round-robin, so that the servers behind a name are loaded evenly.

import { lookup } from 'node:dns';
import { isIP } from 'node:net';

type LookupCallback = (addresses: readonly string[], error: (Error & { code?: string }) | null) => void;

/** Cache lifetime, as in browsers, so that a target whose address changes is found again. */
const TTL_MS = 30_000;
const NAMES_MAX = 1_000;

interface CacheEntry {
  addresses: readonly string[];
  untilMs: number;
  waiting: LookupCallback[];
  useCount: number;
}

export class DnsCache {
  readonly #nowMs: () => number;
  readonly #known = new Map<string, CacheEntry>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Calls back, synchronously or later, with the addresses in the order in which to try them. */
  resolve(host: string, callback: LookupCallback): void {
    if (isIP(host) !== 0) return callback([host], null);
    let known = this.#known.get(host);
    if (known === undefined) {
      if (this.#known.size >= NAMES_MAX) this.#known.clear();
      known = { addresses: [], untilMs: Number.NEGATIVE_INFINITY, waiting: [], useCount: 0 };
      this.#known.set(host, known);
    }
    if (known.untilMs > this.#nowMs()) return callback(rotated(known), null);
    known.waiting.push(callback);
    if (known.waiting.length === 1) this.#lookUp(host, known);
  }

  #lookUp(host: string, known: CacheEntry): void {
    lookup(host, { all: true }, (error, found) => {
      if (error === null) {
        known.addresses = found.map(({ address }) => address);
        known.untilMs = this.#nowMs() + TTL_MS;
      }
      for (const callback of known.waiting.splice(0)) callback(rotated(known), error);
    });
  }
}

function rotated(known: CacheEntry): readonly string[] {
  const { addresses } = known;
  if (addresses.length < 2) return addresses;
  const first = known.useCount++ % addresses.length;
  return [...addresses.slice(first), ...addresses.slice(0, first)];
}
