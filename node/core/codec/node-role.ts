// Converts node roles to and from their wire form. Wire version 1 has only a `load` flag, and nodes that know nothing
// else must be able to read every entry. A scout is therefore encoded as a non-load node whose first type is a marker,
// which such nodes forward without interpreting. All other fields are identical in both forms.

import type { Capabilities, EntryBodies, EntryDraft, EntryKind, NodeRole, RosterMember } from '../messages.ts';

interface WithRole {
  readonly role: NodeRole;
  readonly capabilities: Capabilities;
}
type WireForm<T extends WithRole> = Omit<T, 'role'> & { readonly load: boolean };
export type WireHello = WireForm<EntryBodies['hello']>;
export type WireMember = WireForm<RosterMember>;
type WireRoster = Omit<EntryBodies['roster'], 'add'> & { readonly add: readonly WireMember[] };

const SCOUT_MARKER = 'scout';

function toWireForm<T extends WithRole>({ role, ...rest }: T): WireForm<T> {
  const { capabilities } = rest;
  if (role !== 'scout') return { ...rest, load: role === 'load' };
  return { ...rest, load: false, capabilities: { ...capabilities, types: [SCOUT_MARKER, ...capabilities.types] } };
}

function fromWireForm<T extends WireHello | WireMember>({ load, ...rest }: T): Omit<T, 'load'> & WithRole {
  const { capabilities } = rest;
  const [first, ...types] = capabilities.types;
  if (load || first !== SCOUT_MARKER) return { ...rest, role: load ? 'load' : 'witness' };
  return { ...rest, role: 'scout', capabilities: { ...capabilities, types } };
}

/** Returns an entry's body in the form that is hashed, signed and sent. */
export function wireBodyOf({ kind, body }: EntryDraft): unknown {
  if (kind === 'hello') return toWireForm(body);
  if (kind === 'roster') return { ...body, add: body.add.map(toWireForm) };
  return body;
}

/** Converts a validated wire body to its in-memory form. */
export function fromWireBody(kind: EntryKind, body: unknown): unknown {
  if (kind === 'hello') return fromWireForm(body as WireHello);
  if (kind !== 'roster') return body;
  const roster = body as WireRoster;
  return { ...roster, add: roster.add.map(fromWireForm) };
}
