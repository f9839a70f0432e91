// Presents the fault state as a list of injections, each with its outcome on every host. The status, the events and the
// report are built from this list.

import type { NodeId } from '../core/messages.ts';
import type { NodeState } from '../core/state.ts';
import { nodeName } from '../core/view.ts';
import { whereText } from '../plan/fault-words.ts';
import { bookOf, type Page } from './book.ts';
import type { Play, PlayHost } from './types.ts';
import type { Done } from './words.ts';

export const isOpen = ({ state }: Pick<PlayHost, 'state'>): boolean => state === 'cued' || state === 'applied';

function hostOf(state: NodeState, node: NodeId, said: readonly Done[], isRunOver: boolean): PlayHost {
  const { chain, facts } = state;
  const applied = said.find(({ outcome }) => outcome.is === 'applied');
  const last = said.at(-1);
  const is = last?.outcome.is ?? 'cued';
  const isSilent = isRunOver || chain.down.has(node) || facts.byes.has(node);
  return {
    node,
    name: nodeName(state, node),
    labels: facts.hellos.get(node)?.body.capabilities.labels ?? {},
    state: isSilent && isOpen({ state: is }) ? 'unconfirmed' : is,
    appliedSwarmMs: applied?.atSwarmMs ?? null,
    healedSwarmMs: last?.outcome.is === 'healed' ? last.atSwarmMs : null,
    touched: applied?.outcome.is === 'applied' ? applied.outcome.touched : [],
    why: last === undefined || last.outcome.is === 'applied' ? '' : (last.outcome.why ?? ''),
    commands: last?.outcome.is === 'stuck' ? last.outcome.commands : [],
  };
}

export function playOf(state: NodeState, { id, fault, isByHand, round, when, cue, nodes, settled }: Page, isRunOver = false): Play {
  return {
    id,
    name: fault.name,
    type: fault.type,
    text: fault.text,
    when,
    where: whereText(fault),
    isByHand,
    round,
    dueSwarmMs: cue?.atSwarmMs ?? null,
    forMs: fault.forMs,
    skipped: cue?.skipped ?? null,
    hosts: [...nodes].map(([node, said]) => hostOf(state, node, said, isRunOver)),
    settled: settled === null ? null : { isSteady: settled.isSteady, atSwarmMs: settled.atSwarmMs, why: settled.why },
  };
}

/**
 * Returns the injections in time order, with pending ones last. With `isRunOver`, a host that has not reported healing
 * is marked as unconfirmed.
 */
export function playsOf(state: NodeState, isRunOver = false): Play[] {
  const dueMs = ({ cue }: Page): number => cue?.atSwarmMs ?? Number.MAX_SAFE_INTEGER;
  return [...bookOf(state).pages.values()]
    .filter(({ cue, round }) => cue !== null || (round ?? 1) === 1)
    .sort((a, b) => dueMs(a) - dueMs(b))
    .map((page) => playOf(state, page, isRunOver));
}

export const wasApplied = ({ hosts }: Play): boolean => hosts.some(({ appliedSwarmMs }) => appliedSwarmMs !== null);

/** Returns when the last host finished, or null if the injection is pending or active. For a silent host, the planned end is used. */
export function endOf({ dueSwarmMs, forMs, hosts }: Play): number | null {
  if (dueSwarmMs === null || hosts.some(isOpen)) return null;
  const ends = hosts.map(({ state, healedSwarmMs }) => healedSwarmMs ?? dueSwarmMs + (state === 'refused' ? 0 : forMs));
  return Math.max(dueSwarmMs, ...ends);
}
