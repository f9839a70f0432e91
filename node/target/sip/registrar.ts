// The registrar's location service (RFC 3261, section 10.3), as plain state: a limited set of contacts per user, each
// with its expiry. A user is identified by the user part of the address alone, because a test has only one domain.
// Parsing and responses are in register.ts.

import { type ActivityCounter, countEnd, countStart } from '../counters.ts';

interface Binding {
  uri: string;
  expiresAtMs: number;
  callId: string;
  cseq: number;
}

export interface Registrar {
  readonly users: Map<string, Binding[]>;
  readonly counter: ActivityCounter;
  readonly bindingsMax: number;
}

/** The change that one Contact of a REGISTER requests. */
export interface ContactChange {
  readonly uri: string;
  readonly expiresS: number;
}

export type RegisteredContact = ContactChange;

/** Shorter intervals get a 423, because they would overload a registrar with a million phones. Zero removes a binding. */
export const EXPIRES_S_MIN = 10;
export const EXPIRES_S_MAX = 86_400;
const BINDINGS_PER_USER_MAX = 20;

export const createRegistrar = (counter: ActivityCounter, bindingsMax: number): Registrar => ({ users: new Map(), counter, bindingsMax });

/** Returns a user's current contacts, newest first, and removes the expired ones. */
export function registeredContactsOf(registrar: Registrar, user: string, nowMs: number): RegisteredContact[] {
  const bindings = registrar.users.get(user) ?? [];
  const live = bindings.filter(({ expiresAtMs }) => expiresAtMs > nowMs);
  storeBindings(registrar, user, live, bindings.length);
  return live.toReversed().map(({ uri, expiresAtMs }) => ({ uri, expiresS: Math.ceil((expiresAtMs - nowMs) / 1000) }));
}

function storeBindings(registrar: Registrar, user: string, bindings: Binding[], before: number): void {
  if (bindings.length === 0) registrar.users.delete(user);
  else registrar.users.set(user, bindings);
  if (before > bindings.length) countEnd(registrar.counter, before - bindings.length);
}

/** Removes all expired bindings, so that phones that never return use no memory. */
export function sweepRegistrar(registrar: Registrar, nowMs: number): void {
  for (const user of registrar.users.keys()) registeredContactsOf(registrar, user, nowMs);
}

/**
 * Applies a REGISTER atomically (10.3, step 7). Null `changes` removes every contact (`*`). `out-of-order` means that a
 * later request with the same Call-ID has already been applied.
 */
export function applyRegister(
  registrar: Registrar,
  request: { user: string; callId: string; cseq: number },
  changes: readonly ContactChange[] | null,
  nowMs: number,
): 'done' | 'out-of-order' | 'full' {
  registeredContactsOf(registrar, request.user, nowMs);
  const { user, callId, cseq } = request;
  const before = registrar.users.get(user) ?? [];
  const isAffected = (uri: string): boolean => changes === null || changes.some((change) => change.uri === uri);
  if (before.some((each) => isAffected(each.uri) && each.callId === callId && each.cseq >= cseq)) return 'out-of-order';
  const after = before.filter(({ uri }) => !isAffected(uri));
  for (const { uri, expiresS } of changes ?? []) {
    if (expiresS > 0) after.push({ uri, expiresAtMs: nowMs + expiresS * 1000, callId, cseq });
  }
  const added = after.length - before.length;
  if (after.length > BINDINGS_PER_USER_MAX || (added > 0 && registrar.counter.active + added > registrar.bindingsMax)) return 'full';
  for (let index = 0; index < added; index += 1) countStart(registrar.counter);
  storeBindings(registrar, user, after, before.length);
  return 'done';
}
