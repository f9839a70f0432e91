// Reads from a finished run's folder which node ran which shard, and when: claims from the log, windows from
// windows.bin, and shards from the plan. It supports only scenarios with one group, where an endpoint's slot determines
// its shard.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId } from '../../../node/core/messages.ts';
import type { ShardId } from '../../../node/plan/plan-types.ts';
import { RUN_FILES, readWindows } from '../../../node/runtime/run-folder.ts';
import { decodeWindow } from '../../../node/stats/window-codec.ts';

export interface ClaimSpan {
  readonly claim: string;
  readonly node: NodeId;
  /** In swarm time, from the start of the first to the end of the last window with load of this claim. */
  readonly fromMs: number;
  readonly toMs: number;
}

export interface RunClaims {
  /** The node that made each claim ('shard.epoch'). */
  readonly claimants: ReadonlyMap<string, NodeId>;
  readonly spans: readonly ClaimSpan[];
  /** Returns the shard of an endpoint's slot. */
  readonly shardOf: (endpoint: number) => ShardId;
}

interface EntryLine {
  readonly kind: string;
  readonly author: NodeId;
  readonly body: { readonly claims: readonly { readonly shard: number; readonly epoch: number }[] };
}
interface PlanFile {
  readonly shards: readonly { readonly id: number; readonly stripe: number; readonly stripes: number }[];
}

function readClaimants(folder: string): Map<string, NodeId> {
  const claimants = new Map<string, NodeId>();
  for (const line of readFileSync(join(folder, RUN_FILES.entries), 'utf8').trim().split('\n')) {
    const entry = JSON.parse(line) as EntryLine;
    if (entry.kind !== 'claim') continue;
    for (const { shard, epoch } of entry.body.claims) claimants.set(`${shard}.${epoch}`, entry.author);
  }
  return claimants;
}

function readSpans(folder: string): ClaimSpan[] {
  const spans = new Map<string, ClaimSpan>();
  for (const { node, frame } of readWindows(folder)) {
    const window = decodeWindow(frame.payload);
    if (!window.ok) throw new Error(`window ${frame.number} of ${node} cannot be read`);
    const { startMs, durationMs, load } = window.value;
    for (const { claims, active, started } of load) {
      if (active === 0 && started === 0) continue;
      for (const claim of claims) {
        const key = `${claim} ${node}`;
        const existing = spans.get(key);
        const fromMs = Math.min(existing?.fromMs ?? startMs, startMs);
        spans.set(key, { claim, node, fromMs, toMs: Math.max(existing?.toMs ?? 0, startMs + durationMs) });
      }
    }
  }
  return [...spans.values()];
}

export function readRunClaims(folder: string): RunClaims {
  const { shards } = JSON.parse(readFileSync(join(folder, RUN_FILES.plan), 'utf8')) as PlanFile;
  const stripes = shards[0]?.stripes ?? 1;
  if (shards.some((shard) => shard.stripes !== stripes)) throw new Error('only scenarios with one group are supported');
  const byStripe = new Map(shards.map(({ stripe, id }) => [stripe, id]));
  return {
    claimants: readClaimants(folder),
    spans: readSpans(folder),
    shardOf: (endpoint) => byStripe.get(endpoint % stripes) ?? -1,
  };
}

/** Describes two claims of one shard whose load overlaps in swarm time, or returns null if there are none. */
export function overlapOf(spans: readonly ClaimSpan[]): string | null {
  for (const one of spans) {
    for (const other of spans) {
      if (one === other || one.claim.split('.')[0] !== other.claim.split('.')[0]) continue;
      if (one.fromMs < other.toMs && other.fromMs < one.toMs) return `${one.claim} of ${one.node} and ${other.claim} of ${other.node}`;
    }
  }
  return null;
}
