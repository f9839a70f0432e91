// Builds the state of one node in a running swarm, for tables that test a single rule of the core. The load nodes a, b
// and c are the voters and own the shards 0, 1 and 2. Node a has coordinated term 1 since time 0, which is also T0. The
// plan lasts 20 s with a graceful stop of 1 s, and the time limit is 100 s. Each row lists how its state differs.

import { refreshDerived } from '../../../node/core/append.ts';
import { type Effects, noEffects } from '../../../node/core/events.ts';
import { applyEntry } from '../../../node/core/facts.ts';
import { becomeLeader } from '../../../node/core/leader.ts';
import { appendOwn, nextHeader } from '../../../node/core/log.ts';
import type { EntryBodies, EntryDraft, EntryKind, NodeId, NodeRole } from '../../../node/core/messages.ts';
import { createNode } from '../../../node/core/node.ts';
import type { ClaimStage, NodeState } from '../../../node/core/state.ts';
import { createLogBuilder } from '../log-builder.ts';
import { memberOf } from './core-arbitraries.ts';
import { configOf, planOf, sealForTests, shardOf, signedForTests } from './story.ts';

type Collection = ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | readonly unknown[];
type Patch<T> = T extends Collection ? T : { readonly [K in keyof T]?: Patch<T[K]> };

/** A patch replaces only the fields that it names. A later decision in the log discards the patches of `chain`. */
export type Change = Patch<NodeState> | ((state: NodeState) => unknown) | Change[];

export type Row<Expected> = [title: string, change: Change, expected: Expected];

export const NEVER = Number.POSITIVE_INFINITY;

const NODES = ['a', 'b', 'c'];
const PLAN = planOf([0, 1, 2].map((id) => shardOf(id)));
const log = createLogBuilder();
for (const node of NODES) log.hello(node);
log.phase('a', 1, log.roster('a', 1, log.found('a', NODES), log.manifest('a'), NODES), { atSwarmMs: 0 });

function patched(value: unknown, patch: unknown): unknown {
  if (patch instanceof Map) return new Map(patch);
  if (patch instanceof Set) return new Set(patch);
  if (patch?.constructor !== Object) return patch;
  const copy: Record<string, unknown> = { ...(value as object) };
  for (const [key, field] of Object.entries(patch as object)) copy[key] = patched(copy[key], field);
  return copy;
}

export function applyChange(state: NodeState, change: Change): void {
  if (Array.isArray(change)) for (const each of change) applyChange(state, each);
  else if (typeof change === 'function') change(state);
  else Object.assign(state, patched(state, change));
}

/** The coordinator keeps its majority at any time, unless a change replaces the acknowledgment of node b. */
export function stateOf(self: NodeId, ...changes: Change[]): NodeState {
  const state = createNode(configOf(self, 3, { founder: 'a', expectWitnesses: 0 }), 0, { entries: log.entries, windowLast: 0 });
  state.plan = PLAN;
  state.owner.isChecked = true;
  state.clock.errorMs = 0;
  refreshDerived(state);
  if (self === 'a') becomeLeader(state, noEffects(), 1, 0);
  state.leader?.ackedMs.set('b', Number.POSITIVE_INFINITY);
  applyChange(state, changes);
  return state;
}

export function effectsOf(state: NodeState, rule: (state: NodeState, effects: Effects) => unknown): Effects {
  const effects = noEffects();
  rule(state, effects);
  return effects;
}

/** Finds by bisection the millisecond from which a condition holds. Returns NEVER if that takes more than 1,000 s. */
export function firstMs(holdsAt: (nowMs: number) => boolean): number {
  if (holdsAt(0)) return 0;
  let [beforeMs, fromMs] = [0, 1_000_000];
  if (!holdsAt(fromMs)) return NEVER;
  while (fromMs - beforeMs > 1) {
    const middleMs = (beforeMs + fromMs) >> 1;
    if (holdsAt(middleMs)) fromMs = middleMs;
    else beforeMs = middleMs;
  }
  return fromMs;
}

export function wrote<K extends EntryKind>(author: NodeId, kind: K, body: EntryBodies[K]): Change {
  return (state: NodeState) => {
    const entry = sealForTests({ ...nextHeader(state.log, author), kind, body } as EntryDraft);
    appendOwn(state.log, entry);
    applyEntry(state.facts, entry, state.config.verifyCommand);
    state.derivedVersion = state.facts.chainVersion;
  };
}

export const hello = (node: NodeId, overrides: Partial<EntryBodies['hello']> = {}): Change =>
  wrote(node, 'hello', { ...memberOf(node, 2000), incarnation: 1, addresses: [], version: '0', ...overrides });

export const admitted = (node: NodeId, role: NodeRole): Change => [
  hello(node, { role }),
  (state: NodeState) =>
    applyChange(state, { chain: { roster: new Map(state.chain.roster).set(node, { ...memberOf(node, 2000), role, voter: false }) } }),
];

export const released = (node: NodeId): Change => wrote(node, 'release', { claims: [], reason: '' });
export const bye = (node: NodeId): Change => wrote(node, 'bye', { reason: '' });
export const done = (node: NodeId, windowLast = 0): Change => wrote(node, 'done', { windowLast, teardownFailures: 0 });
export const down = (...nodes: NodeId[]): Change => ({ chain: { down: new Set(nodes) } });
export const stopped = (mode: 'drain' | 'now'): Change =>
  wrote('c', 'stop', signedForTests({ order: 'stop', runId: 'run', mode, reason: '' }));

/** Node b's shard is in this stage. */
export const shardIn =
  (stage: ClaimStage): Change =>
  ({ owner }: NodeState) =>
    owner.owned.set(1, { claim: { shard: 1, epoch: 1 }, stage, provisioning: false, torndown: false, started: false });

export const IN_CONTACT: Change = { election: { lastHeartbeatMs: Number.POSITIVE_INFINITY } };
export const LEASED: Change = { owner: { grantUntilMs: NEVER, isSettled: true } };
export const DRAINING: Change = { chain: { phase: 'draining', endReason: 'completed' }, drainingSinceMs: 0 };
export const SEALED: Change = { chain: { phase: 'sealed', exit: 'pass' } };
export const WITH_HOOKS: Change = { plan: { setup: { teardownMsMax: 5000 } } };
export const SET_UP: Change = [WITH_HOOKS, wrote('a', 'setup', { stage: 'finished', data: '', problem: null })];
export const TORN_DOWN: Change = wrote('a', 'setup', { stage: 'torn-down', data: '', problem: null });

/** Node c started the load in term 1, and node a succeeded it at time 0. */
export const AFTER_FAILOVER: Change = {
  chain: { term: 2 },
  coordinators: new Map(['c', 'a'].map((node, index) => [index + 1, { node, term: index + 1, base: null }])),
  supersededMs: new Map([[1, 0]]),
};
