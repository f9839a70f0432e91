// Presents the fault state as a list of injections, each with its outcome on every host. The status, the events and the
// report are built from this list.

import { healingMsMax, type Injection, type InjectionHost } from '../../core/fault-injection.ts';
import type { NodeId } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import { nodeName } from '../../core/view.ts';
import { whereText } from '../../plan/fault-format.ts';
import { faultStateOf, type InjectionRecord } from './fault-state.ts';
import type { OutcomeReport } from './log-messages.ts';

export const isInjectionOpen = ({ state }: Pick<InjectionHost, 'state'>): boolean => state === 'cued' || state === 'applied';

const HEAL_COMMAND = 'quilt-swarm heal --here';

function injectionHostOf(
  state: NodeState,
  { fault, labelRequest }: InjectionRecord,
  node: NodeId,
  reports: readonly OutcomeReport[],
  isRunOver: boolean,
): InjectionHost {
  const { chain, facts } = state;
  const applied = reports.find(({ outcome }) => outcome.is === 'applied');
  const last = reports.at(-1);
  const reportedState = last?.outcome.is ?? 'cued';
  const isSilent = isRunOver || chain.down.has(node) || facts.byes.has(node);
  const isUnconfirmed = isSilent && isInjectionOpen({ state: reportedState });
  const hits = last?.outcome.is === 'healed' ? last.outcome.hits : undefined;
  const isCounted = hits !== undefined && (hits.unit === null || hits.count !== null);
  // An instantaneous fault leaves nothing to heal, unless it waits for the replacements of pods.
  const needsHealing = fault.forMs > 0 || (applied?.outcome.is === 'applied' && applied.outcome.graceMs !== undefined);
  const mayRemain = isUnconfirmed && fault.actor === 'scout' && needsHealing;
  const healCommands = mayRemain ? [faultStateOf(state).healCommands.get(node) ?? HEAL_COMMAND] : [];
  return {
    node,
    name: nodeName(state, node),
    labels: { ...labelRequest?.readings.get(node)?.labels, ...facts.hellos.get(node)?.body.capabilities.labels },
    state: isUnconfirmed ? 'unconfirmed' : reportedState,
    appliedSwarmMs: applied?.atSwarmMs ?? null,
    healedSwarmMs: last?.outcome.is === 'healed' ? last.atSwarmMs : null,
    touched: applied?.outcome.is === 'applied' ? applied.outcome.touched : [],
    ...(hits === undefined ? {} : { hits }),
    ...(applied !== undefined && !isCounted && (isUnconfirmed || reportedState === 'healed') ? { isCountLost: true } : {}),
    ...(applied?.outcome.is === 'applied' && applied.outcome.graceMs !== undefined ? { graceMs: applied.outcome.graceMs } : {}),
    ...(last?.outcome.is === 'healed' && last.outcome.killed !== undefined ? { killed: last.outcome.killed } : {}),
    why: last === undefined || last.outcome.is === 'applied' ? '' : (last.outcome.why ?? ''),
    commands: last?.outcome.is === 'stuck' ? last.outcome.commands : healCommands,
  };
}

export function injectionOf(state: NodeState, record: InjectionRecord, isRunOver = false): Injection {
  const { id, fault, isByHand, round, when, dispatch, nodes, settled, relapses } = record;
  return {
    id,
    name: fault.name,
    type: fault.type,
    text: fault.text,
    when,
    where: whereText(fault),
    isByHand,
    round,
    dueSwarmMs: dispatch?.atSwarmMs ?? null,
    forMs: fault.forMs,
    skipped: dispatch?.skipped ?? null,
    hosts: [...nodes].map(([node, reports]) => injectionHostOf(state, record, node, reports, isRunOver)),
    settled: settled === null ? null : { isSteady: settled.isSteady, atSwarmMs: settled.atSwarmMs, why: settled.why },
    relapses,
  };
}

/**
 * Returns the injections in time order, with pending ones last. With `isRunOver`, a host that has not reported healing
 * is marked as unconfirmed.
 */
export function injectionsOf(state: NodeState, isRunOver = false): Injection[] {
  const dueMs = ({ dispatch }: InjectionRecord): number => dispatch?.atSwarmMs ?? Number.MAX_SAFE_INTEGER;
  return [...faultStateOf(state).injections.values()]
    .filter(({ dispatch, round }) => dispatch !== null || (round ?? 1) === 1)
    .sort((a, b) => dueMs(a) - dueMs(b))
    .map((record) => injectionOf(state, record, isRunOver));
}

/** Returns how long the hosts may take to heal these injections, or 0 if none is applied. */
export const healingMsOf = (injections: readonly Injection[]): number =>
  Math.max(
    0,
    ...injections.flatMap(({ hosts }) => hosts.filter(({ state }) => state === 'applied').map(({ graceMs }) => healingMsMax(graceMs))),
  );

export const wasApplied = ({ hosts }: Injection): boolean => hosts.some(({ appliedSwarmMs }) => appliedSwarmMs !== null);

/** Returns when the last host finished, or null if the injection is pending or active. For a silent host, the planned end is used. */
export function injectionEndMs({ dueSwarmMs, forMs, hosts }: Injection): number | null {
  if (dueSwarmMs === null || hosts.some(isInjectionOpen)) return null;
  const endTimesMs = hosts.map(({ state, healedSwarmMs }) => healedSwarmMs ?? dueSwarmMs + (state === 'refused' ? 0 : forMs));
  return Math.max(dueSwarmMs, ...endTimesMs);
}
