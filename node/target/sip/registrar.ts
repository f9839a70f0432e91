// The registrar's location service (RFC 3261, section 10.3): a limited set of contacts per user, each
// with its expiry. A user is identified by the user part of the address alone, because a test has only one domain.
// Parsing and responses are in register.ts.

import type { SipHeader, SipRequest } from '../../protocols/sip/codec/message.ts';
import { countEnd, countStart } from '../counters.ts';
import type { TargetService } from '../service.ts';

interface Binding {
  uri: string;
  expiresAtMs: number;
  callId: string;
  cseq: number;
}

/** The change that one Contact of a REGISTER requests. */
export interface ContactChange {
  readonly uri: string;
  readonly expiresS: number;
}

const BINDINGS_PER_USER_MAX = 20;

export class Registrar {
  readonly #service: TargetService;
  readonly #users = new Map<string, readonly Binding[]>();

  constructor(service: TargetService) {
    this.#service = service;
  }

  /** Returns a user's current contacts, newest first. */
  contactHeaders(user: string): SipHeader[] {
    const nowMs = this.#service.clock.nowMs();
    return this.#liveBindings(user, nowMs)
      .toReversed()
      .map(({ uri, expiresAtMs }) => ({ name: 'contact', value: `<${uri}>;expires=${Math.ceil((expiresAtMs - nowMs) / 1000)}` }));
  }

  /** Removes all expired bindings, so that phones that never return use no memory. */
  sweep(): void {
    const nowMs = this.#service.clock.nowMs();
    for (const user of this.#users.keys()) this.#liveBindings(user, nowMs);
  }

  /**
   * Applies a REGISTER atomically (10.3, step 7). Null `changes` removes every contact (`*`). `out-of-order` means that a
   * later request with the same Call-ID has already been applied.
   */
  apply(user: string, { callId, cseq }: SipRequest, changes: readonly ContactChange[] | null): 'done' | 'out-of-order' | 'full' {
    const { clock, counters, options } = this.#service;
    const nowMs = clock.nowMs();
    const before = this.#liveBindings(user, nowMs);
    const isAffected = (uri: string): boolean => changes === null || changes.some((change) => change.uri === uri);
    if (before.some((each) => isAffected(each.uri) && each.callId === callId && each.cseq >= cseq)) return 'out-of-order';
    const after = before.filter(({ uri }) => !isAffected(uri));
    for (const { uri, expiresS } of changes ?? []) {
      if (expiresS > 0) after.push({ uri, expiresAtMs: nowMs + expiresS * 1000, callId, cseq });
    }
    const total = counters.sip.bindings.active + after.length - before.length;
    if (after.length > BINDINGS_PER_USER_MAX || total > options.sipBindingsMax) return 'full';
    this.#store(user, after, before.length);
    return 'done';
  }

  /** Removes the user's expired bindings, and returns the others. */
  #liveBindings(user: string, nowMs: number): readonly Binding[] {
    const bindings = this.#users.get(user) ?? [];
    const live = bindings.filter(({ expiresAtMs }) => expiresAtMs > nowMs);
    this.#store(user, live, bindings.length);
    return live;
  }

  #store(user: string, bindings: readonly Binding[], previousCount: number): void {
    if (bindings.length === 0) this.#users.delete(user);
    else this.#users.set(user, bindings);
    const counter = this.#service.counters.sip.bindings;
    if (bindings.length > previousCount) countStart(counter, bindings.length - previousCount);
    else countEnd(counter, previousCount - bindings.length);
  }
}
