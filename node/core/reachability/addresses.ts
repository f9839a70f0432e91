// Looks up where a member can be dialed.

import type { LogFacts } from '../facts.ts';
import type { NodeId } from '../messages.ts';

/** Returns the addresses in the node's latest `hello` or `addresses` entry, or none if the node is unknown. */
export const addressesOf = ({ facts }: { readonly facts: LogFacts }, node: NodeId): readonly string[] =>
  facts.changedAddresses.get(node) ?? facts.hellos.get(node)?.body.addresses ?? [];
