// Accounts for the bytes that each voter's log holds of each author's windows (P7). Accounts are per voter and author,
// so a flooding voter exhausts only its own budget, and a flooding author cannot block the logs for others.

import type { NodeId } from '../messages.ts';
import { type BatchOrigin, groupBytes, voterOf, type WindowBatch } from './messages.ts';
import type { ReplicaState } from './replica-state.ts';

/** A tiny window costs as much CPU time as one of this size. */
export const CHARGE_BYTES_MIN = 4096;
/** A voter learns the cost of a merged window only after accepting it, so its log may exceed the budget by this factor. */
const COPY_TOLERANCE = 2;
/** Maximum restarts of one voter. Without this limit, one voter could use up the origins of all. */
const VOTER_ORIGINS_MAX = 128;
/** Keys are free to generate, so all node IDs without a hello share one account. */
const NON_MEMBER_ACCOUNT = '';

/** Bytes by author. */
export type Charges = Map<NodeId, number>;

const accountOf = ({ config }: ReplicaState, node: NodeId): NodeId => (config.isMember(node) ? node : NON_MEMBER_ACCOUNT);

export const storedBytes = ({ accounts }: ReplicaState, voter: NodeId, author: NodeId): number => accounts.get(voter)?.get(author) ?? 0;

/** The windows of a group are charged equal parts of its size, because one of them carries the sums of all. */
export function chargesOf({ groups }: WindowBatch, accountNameOf = (node: NodeId): NodeId => node): Charges {
  const charges: Charges = new Map();
  for (const group of groups) {
    const bytesPerWindow = Math.max(CHARGE_BYTES_MIN, groupBytes(group) / group.length);
    for (const { node } of group) {
      const accountName = accountNameOf(node);
      charges.set(accountName, (charges.get(accountName) ?? 0) + bytesPerWindow);
    }
  }
  return charges;
}

export function charge({ accounts }: ReplicaState, voter: NodeId, charges: Charges): void {
  const account = accounts.getOrInsertComputed(voter, () => new Map<NodeId, number>());
  for (const [author, bytes] of charges) account.set(author, (account.get(author) ?? 0) + bytes);
}

function isWithinOriginLimit(state: ReplicaState, voter: NodeId, origin: BatchOrigin): boolean {
  if (state.logs.has(origin)) return true;
  return [...state.logs.keys()].filter((existingOrigin) => accountOf(state, voterOf(existingOrigin)) === voter).length < VOTER_ORIGINS_MAX;
}

/** Returns what a batch from another voter would add to the accounts, or null if it exceeds the budget. */
export function chargesForCopy(state: ReplicaState, batch: WindowBatch): { readonly voter: NodeId; readonly charges: Charges } | null {
  const voter = accountOf(state, voterOf(batch.origin));
  const charges = chargesOf(batch, (node) => accountOf(state, node));
  const limitBytes = COPY_TOLERANCE * state.config.budgetBytes();
  for (const [author, bytes] of charges) if (storedBytes(state, voter, author) + bytes > limitBytes) return null;
  return isWithinOriginLimit(state, voter, batch.origin) ? { voter, charges } : null;
}
