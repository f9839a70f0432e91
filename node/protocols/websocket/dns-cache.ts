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
  readonly #entries = new Map<string, CacheEntry>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Calls back, synchronously or later, with the addresses in the order in which to try them. */
  resolve(host: string, callback: LookupCallback): void {
    if (isIP(host) !== 0) return callback([host], null);
    let entry = this.#entries.get(host);
    if (entry === undefined) {
      if (this.#entries.size >= NAMES_MAX) this.#entries.clear();
      entry = { addresses: [], untilMs: Number.NEGATIVE_INFINITY, waiting: [], useCount: 0 };
      this.#entries.set(host, entry);
    }
    if (entry.untilMs > this.#nowMs()) return callback(rotateAddresses(entry), null);
    entry.waiting.push(callback);
    if (entry.waiting.length === 1) this.#lookUp(host, entry);
  }

  #lookUp(host: string, entry: CacheEntry): void {
    lookup(host, { all: true }, (error, found) => {
      if (error === null) {
        entry.addresses = found.map(({ address }) => address);
        entry.untilMs = this.#nowMs() + TTL_MS;
      }
      for (const callback of entry.waiting.splice(0)) callback(rotateAddresses(entry), error);
    });
  }
}

function rotateAddresses(entry: CacheEntry): readonly string[] {
  const { addresses } = entry;
  if (addresses.length < 2) return addresses;
  const first = entry.useCount++ % addresses.length;
  return [...addresses.slice(first), ...addresses.slice(0, first)];
}
