// Converts a node's status to the live state that the page shows, with names instead of IDs and ages instead of timestamps.

import { scaleCommandsFor } from '../../plan/load-profile.ts';
import type { ScaleCommand } from '../../plan/plan-types.ts';
import type { StatusNode, StatusView } from '../../runtime/control-handler.ts';
import type { GroupFactor, LiveState, NodeRow, StateView } from '../protocol.ts';
import { createEventLog } from './event-log.ts';
import { faultRowOf } from './fault-rows.ts';

/** Rounds to three significant digits to keep messages small: each has four such values per node, once per second. */
const roundSignificant = (value: number | undefined): number | null => (value === undefined ? null : Number(value.toPrecision(3)));

function rowOf({ node, name, role, load, voter, state, labels, cores, shards, health }: StatusNode, coordinator: string | null): NodeRow {
  const isGone = state === 'lost' || state === 'left';
  return {
    node,
    name,
    role: load ? 'load' : 'witness',
    ...(role === 'scout' ? { isScout: true } : {}),
    state,
    isCoordinator: node === coordinator,
    ...(voter ? { isVoter: true } : {}),
    labels,
    cores,
    shards,
    // A node that was lost or has left runs no endpoints, whatever its last window reported.
    active: isGone ? 0 : (health?.active ?? null),
    started: health?.started ?? null,
    failed: health?.failed ?? null,
    errors: health?.errors ?? null,
    cpuCores: isGone ? null : roundSignificant(health?.cpuCores),
    memoryMb: isGone ? null : roundSignificant(health?.memoryMb),
    loopDelayMs: roundSignificant(health?.loopDelayMs),
    latenessMs: roundSignificant(health?.latenessMs),
    tainted: health?.tainted ?? [],
    windowLast: health?.windowLast ?? 0,
    ageMs: health === null ? null : Math.max(0, Math.round(health.behindMs)),
  };
}

/** Returns T0 in swarm time. Until T0 is set it returns the current time, so that event times are relative to now. */
export const t0SwarmMsOf = ({ nowSwarmMs, sinceT0Ms }: StatusView): number => nowSwarmMs - (sinceT0Ms ?? 0);

/** The factors come from the scale commands in the swarm's log, so that all pages agree, also after a reload. */
export function factorsOf(groups: readonly string[], scales: readonly ScaleCommand[]): GroupFactor[] {
  return groups.map((group) => {
    const factors = [1, ...scaleCommandsFor(group, scales).map(({ factor }) => factor)];
    return { group, factor: factors.at(-1) ?? 1, resumeFactor: factors.findLast((factor) => factor > 0) ?? 1 };
  });
}

export function liveStateOf(status: StatusView, wallMs: number, isOneMachine: boolean): LiveState {
  const { runId, board, sinceT0Ms, coordinator, term, nodes, shardMap, thresholds, latencyByPlace, scales } = status;
  return {
    atWallMs: wallMs,
    isOneMachine,
    runId,
    scenario: board.scenario,
    sinceT0Ms,
    term,
    board,
    shards: shardMap,
    thresholds,
    latencyByPlace,
    coordinator: nodes.find(({ node }) => node === coordinator)?.name ?? null,
    nodes: nodes.map((node) => rowOf(node, coordinator)),
    ...(status.plays === undefined ? {} : { faults: status.plays.map((injection) => faultRowOf(injection, t0SwarmMsOf(status))) }),
    factor: scales.filter(({ group }) => group === '*').at(-1)?.factor ?? 1,
    factors: factorsOf(
      board.groups.map(({ group }) => group),
      scales,
    ),
  };
}

/** Returns the state with the most recent events, for clients that poll. */
export function stateViewOf(status: StatusView, wallMs: number, isOneMachine: boolean): StateView {
  const log = createEventLog();
  log.add(status.node, status.notes);
  return { ...liveStateOf(status, wallMs, isOneMachine), events: log.rows(t0SwarmMsOf(status)) };
}
