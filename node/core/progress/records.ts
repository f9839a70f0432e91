// What the log and a node's memory hold about the progress of shards.

import type { ShardId } from '../../plan/plan-types.ts';
import type { Claim, ClaimCheckpoint, EntryOf, NodeId } from '../messages.ts';

/** What one author's entries say about a claim. They arrive in sequence, so all nodes derive the same record (P2). */
export interface ClaimRecord {
  checkpoint: ClaimCheckpoint | null;
  /** How often the author has claimed the shard since that checkpoint, without declaring that it never started it. */
  openClaims: number;
}

export const createProgressState = (nowMs: number) => ({
  /** The latest checkpoint of each shard that this process has started. */
  own: new Map<ShardId, ClaimCheckpoint>(),
  hasChanged: false,
  /** When changed checkpoints may be sent next, and when unchanged ones are. */
  sendAtMs: nowMs,
  resendAtMs: nowMs,
  /** On a voter: the latest checkpoints of other nodes. */
  held: new Map<NodeId, { readonly incarnation: number; readonly checkpoints: readonly ClaimCheckpoint[] }>(),
  /** By former owner: the last of its entries that this node needs, since when, and when to request it next. */
  awaited: new Map<NodeId, { readonly seq: number; readonly sinceMs: number; requestAtMs: number }>(),
});
export type ProgressState = ReturnType<typeof createProgressState>;

export const recordKey = ({ shard, epoch }: Claim, author: NodeId): string => `${shard}.${epoch}/${author}`;

export function applyToRecords(records: Map<string, ClaimRecord>, entry: EntryOf<'claim' | 'progress'>): void {
  const countOpen = (claim: Claim, by: 1 | -1): void => {
    const key = recordKey(claim, entry.author);
    const { checkpoint = null, openClaims = 0 } = records.get(key) ?? {};
    records.set(key, { checkpoint, openClaims: openClaims + by });
  };
  if (entry.kind === 'claim') {
    for (const claim of entry.body.claims) countOpen(claim, 1);
    return;
  }
  for (const claim of entry.body.unstarted) countOpen(claim, -1);
  for (const checkpoint of entry.body.checkpoints) records.set(recordKey(checkpoint, entry.author), { checkpoint, openClaims: 0 });
}
