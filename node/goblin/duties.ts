// A node's side of fault injection: which dispatches it executes, which it rejects, and when it heals early. A fault
// starts at most once, on time, under a valid lease and while the load is running. It is healed when the lease or the
// load ends, or on the operator's command.

import { knowsSwarmTime } from '../core/clock.ts';
import type { NodeState } from '../core/state.ts';
import { faultLeaseUntilMs } from '../core/view.ts';
import { bookOf, isHealedBy, type Page } from './book.ts';
import { isFor, surroundingsOf } from './cast.ts';
import type { Outcome, Task } from './types.ts';
import type { Cue } from './words.ts';

/** A dispatch that arrives later than this after its start time is rejected, because the fault would occur unexpectedly. */
const LATE_MS_MAX = 5000;

/** State of this process only. A restarted process begins with none. */
export interface Duties {
  readonly taken: Set<string>;
  /** By injection ID: the names of the faults that were passed to the executor and not yet ordered to heal. */
  readonly open: Map<string, string>;
  readonly heals: Set<string>;
}

export const createDuties = (): Duties => ({ taken: new Set(), open: new Map(), heals: new Set() });

export type Duty =
  | { readonly do: 'carry-out'; readonly task: Task }
  | { readonly do: 'heal'; readonly id: string; readonly why: string }
  | { readonly do: 'tell'; readonly id: string; readonly outcome: Outcome };

const BY_OPERATOR = 'the operator requested healing';

function whyNone({ chain, leave }: NodeState): string | null {
  if (leave !== 'no') return 'this node is leaving';
  return chain.phase === 'running' ? null : 'the load has ended';
}

function whyNot(state: NodeState, page: Page, lateMs: number, nowMs: number): string | null {
  const { config, coordinator } = state;
  const isMeant = page.fault.actor === 'coordinator' ? coordinator?.node === config.self : isFor(page.fault, config);
  if (!isMeant) return "this node does not match the fault's host selection";
  if ([...bookOf(state).heals.values()].some((heal) => isHealedBy(page, heal))) return BY_OPERATOR;
  if (lateMs > Math.min(LATE_MS_MAX, page.fault.forMs || LATE_MS_MAX))
    return `this node received the dispatch ${Math.ceil(lateMs / 1000)} s too late`;
  return whyNone(state) ?? (nowMs < faultLeaseUntilMs(state) ? null : 'this node has lost contact with the coordinator');
}

function take(state: NodeState, page: Page, cue: Cue, nowMs: number): Duty[] {
  const { id, fault } = page;
  const before = page.nodes.get(state.config.self)?.at(-1)?.outcome.is;
  // Applied by an earlier process of this node. A node starts only after its journal has been healed.
  if (before === 'applied') return [{ do: 'tell', id, outcome: { is: 'healed', why: 'this node was restarted' } }];
  if (before !== undefined) return [];
  const atMs = cue.atSwarmMs - state.clock.offsetMs;
  const why = whyNot(state, page, nowMs - atMs, nowMs);
  if (why !== null) return [{ do: 'tell', id, outcome: { is: 'refused', why } }];
  return [{ do: 'carry-out', task: { id, fault, atMs, seed: cue.seed, surroundings: surroundingsOf(state) } }];
}

function healings(state: NodeState, { open, heals }: Duties): Duty[] {
  const fresh = [...bookOf(state).heals].filter(([id]) => !heals.has(id));
  for (const [id] of fresh) heals.add(id);
  return [...open].flatMap(([id, name]): Duty[] => {
    const why = fresh.some(([, heal]) => (heal.name ?? name) === name) ? BY_OPERATOR : whyNone(state);
    if (why === null) return [];
    open.delete(id);
    return [{ do: 'heal', id, why }];
  });
}

/** Returns the actions that have become due since the last call. `nowMs` is on the node's own clock. */
export function dutiesOf(state: NodeState, duties: Duties, nowMs: number): Duty[] {
  const due = healings(state, duties);
  if (!knowsSwarmTime(state.clock)) return due;
  for (const page of bookOf(state).pages.values()) {
    if (page.cue === null || !page.nodes.has(state.config.self) || duties.taken.has(page.id)) continue;
    duties.taken.add(page.id);
    const taken = take(state, page, page.cue, nowMs);
    if (taken[0]?.do === 'carry-out') duties.open.set(page.id, page.fault.name);
    due.push(...taken);
  }
  return due;
}
