// Chooses the order in which a connection tries the addresses of one host name and port. Connections rotate over the
// working addresses of the preferred family. An address that has failed is tried last, except by an occasional
// connection that finds out whether it has recovered.

import { hashInts } from '../../base/rng.ts';

/** How long an address may stay silent before the next is tried (RFC 8305, 5), unless connections are known to be slow. */
export const ATTEMPT_MS_MIN = 250;
const ATTEMPT_CONNECT_TIMES = 3;
/** Trying an address that refuses costs one round trip, whereas a silent one delays its connection by a whole attempt. */
export const RETRY_MS = { refused: 1_000, silent: 10_000 } as const;

export type AddressFailure = keyof typeof RETRY_MS;

export interface AddressOrder {
  readonly addresses: readonly string[];
  /** The time limit for each address but the last. It is infinite if no other address is expected to work. */
  readonly attemptMsMax: number;
}

export const familyOf = (address: string): 4 | 6 => (address.includes(':') ? 6 : 4);

export class AddressRotation {
  readonly #nowMs: () => number;
  readonly #failures = new Map<string, { readonly kind: AddressFailure; readonly retryAtMs: number }>();
  readonly #seed: number;
  #turn = 0;
  #spareTurn = 0;
  /** The family of the last successful connection. */
  #provenFamily: 4 | 6 | null = null;
  #attemptMsMax = ATTEMPT_MS_MIN;

  constructor(nowMs: () => number, seed: number) {
    this.#nowMs = nowMs;
    this.#seed = seed;
  }

  /** `current` stays first while it works, without taking a turn. */
  next(all: readonly string[], current?: string): AddressOrder {
    for (const address of this.#failures.keys()) if (!all.includes(address)) this.#failures.delete(address);
    const usable = all.filter((address) => !this.#failures.has(address));
    const isKept = current !== undefined && usable.includes(current);
    const working = isKept ? [current, ...usable.filter((address) => address !== current)] : this.#rotate(usable);
    const failedBy = (kind: AddressFailure): string[] => all.filter((address) => this.#failures.get(address)?.kind === kind);
    // A silent address may only be slow, so it gets the last attempt, which has no limit.
    const failed = [...failedBy('refused'), ...failedBy('silent')];
    if (working.length === 0) return { addresses: failed, attemptMsMax: this.#attemptMsMax };
    const promising = this.#withoutSpareFamily(working);
    const retried = isKept ? undefined : this.#takeRetry();
    if (retried !== undefined) return { addresses: [retried, ...promising], attemptMsMax: this.#attemptMsMax };
    if (promising.length > 1) return { addresses: promising, attemptMsMax: this.#attemptMsMax };
    return { addresses: [...working, ...failed], attemptMsMax: Infinity };
  }

  /** `own` stays first although others have failed to reach it, because one lost SYN must not move all its users. */
  nextFor(own: string, all: readonly string[]): AddressOrder {
    const others = all.filter((address) => address !== own);
    const working = others.filter((address) => !this.#failures.has(address));
    const siblings = working.filter((address) => familyOf(address) === familyOf(own));
    // The users of a server that fails are spread over the others.
    const shift = this.#spareTurn++ % Math.max(1, siblings.length);
    const addresses = [...new Set([own, ...siblings.slice(shift), ...siblings, ...working, ...others])];
    // A user has its address before it has connected, so the route to that family may still turn out to be dead.
    const isLastResort = this.#provenFamily === null && familyOf(own) !== familyOf(all[0] as string);
    const alternatives = this.#isReachable(own) || isLastResort ? siblings : working;
    return { addresses, attemptMsMax: alternatives.length > 0 ? this.#attemptMsMax : Infinity };
  }

  #isReachable(address: string): boolean {
    return familyOf(address) === this.#provenFamily || address === '::1' || address.startsWith('127.');
  }

  /** Where one family is known to work, a slow connection must not be given up for the other, on which nothing may listen. */
  #withoutSpareFamily(addresses: readonly string[]): readonly string[] {
    const first = addresses[0] as string;
    return this.#isReachable(first) ? addresses.filter((address) => familyOf(address) === familyOf(first)) : addresses;
  }

  recordFailure(address: string, kind: AddressFailure): void {
    this.#failures.set(address, { kind, retryAtMs: this.#nowMs() + RETRY_MS[kind] });
  }

  recordSuccess(address: string, connectMs: number): void {
    this.#failures.delete(address);
    this.#provenFamily = familyOf(address);
    // The limit was too short for this target, so the addresses that exceeded it may be working too.
    if (connectMs > this.#attemptMsMax) for (const [other, { kind }] of this.#failures) if (kind === 'silent') this.#failures.delete(other);
    this.#attemptMsMax = Math.max(ATTEMPT_MS_MIN, Math.ceil(ATTEMPT_CONNECT_TIMES * connectMs));
  }

  #rotate(addresses: readonly string[]): readonly string[] {
    if (addresses.length < 2) return addresses;
    const family = familyOf(addresses[0] as string);
    // Sorted, because a name server that rotates its records would otherwise disturb the turns.
    const preferred = addresses.filter((address) => familyOf(address) === family).sort();
    // Each round starts elsewhere. Otherwise, users that open a login and a socket would put all sockets on one of two addresses.
    const round = Math.floor(this.#turn / preferred.length);
    const first = (this.#turn++ + hashInts(this.#seed, round)) % preferred.length;
    return [...preferred.slice(first), ...preferred.slice(0, first), ...addresses.filter((address) => familyOf(address) !== family)];
  }

  #takeRetry(): string | undefined {
    for (const [address, { kind, retryAtMs }] of this.#failures) {
      if (retryAtMs > this.#nowMs()) continue;
      this.recordFailure(address, kind);
      return address;
    }
    return undefined;
  }
}
