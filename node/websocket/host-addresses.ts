// A DNS cache, so that thousands of connections to a host need only one lookup; each lookup occupies a thread of the
// process. The addresses are rotated round-robin, so that the servers behind a name are loaded evenly.

import { lookup } from 'node:dns';
import { isIP } from 'node:net';

type Answered = (addresses: readonly string[], error: (Error & { code?: string }) | null) => void;

/** Cache lifetime, as in browsers, so that a target whose address changes is found again. */
const KEPT_MS = 30_000;
const NAMES_MAX = 1_000;

interface Known {
  addresses: readonly string[];
  untilMs: number;
  waiting: Answered[];
  asked: number;
}

export class HostAddresses {
  readonly #nowMs: () => number;
  readonly #known = new Map<string, Known>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Calls back, synchronously or later, with the addresses in the order in which to try them. */
  find(host: string, answered: Answered): void {
    if (isIP(host) !== 0) return answered([host], null);
    let known = this.#known.get(host);
    if (known === undefined) {
      if (this.#known.size >= NAMES_MAX) this.#known.clear();
      known = { addresses: [], untilMs: Number.NEGATIVE_INFINITY, waiting: [], asked: 0 };
      this.#known.set(host, known);
    }
    if (known.untilMs > this.#nowMs()) return answered(turned(known), null);
    known.waiting.push(answered);
    if (known.waiting.length === 1) this.#ask(host, known);
  }

  #ask(host: string, known: Known): void {
    lookup(host, { all: true }, (error, found) => {
      if (error === null) {
        known.addresses = found.map(({ address }) => address);
        known.untilMs = this.#nowMs() + KEPT_MS;
      }
      for (const answered of known.waiting.splice(0)) answered(turned(known), error);
    });
  }
}

function turned(known: Known): readonly string[] {
  const { addresses } = known;
  if (addresses.length < 2) return addresses;
  const first = known.asked++ % addresses.length;
  return [...addresses.slice(first), ...addresses.slice(0, first)];
}
