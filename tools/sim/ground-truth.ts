// Builds the ground truth against which the final report is checked. For each group and time step, it records how many
// endpoints were planned, how many actually ran on any node, and how many of those appear in counted windows. It uses
// true time and the simulator's own observations; only the start and end of the load come from a node.

import { hasNumber } from '../../node/base/number-set.ts';
import { toTrueMs } from './clock.ts';
import { numbersOf } from './disk.ts';
import { groupName, skipHistory, windowAt } from './load-windows.ts';
import type { ShardRun, SimNode, SimWorld } from './world.ts';

export const STEP_MS = 250;

/** A window that a pause has lengthened shows only the level at its end, so earlier load in it is unknown. */
const PAUSED_MS = 1500;

export interface GroupGroundTruth {
  readonly group: string;
  /** The number of planned endpoints, and of those that ever started. */
  readonly planned: number;
  readonly everRan: number;
  /** Endpoint counts for each STEP_MS from T0 to the end of the load. */
  readonly plannedLevels: Float64Array;
  readonly ran: Float64Array;
  readonly known: Float64Array;
  /** Starts in counted windows. A shard that restarts counts again. */
  startsKnown: number;
}

export interface GroundTruth {
  readonly groups: readonly GroupGroundTruth[];
  /** Endpoints that were lost with their worker, in counted windows. */
  readonly lostWithWorker: number;
  /** Whether a node was paused while its load ran, or while it still reported load that had finished early. */
  readonly hasPause: boolean;
  /**
   * Windows with load that were not counted. The window that was open when a node was killed has no number. Load that
   * an isolated coordinator started before the others is not part of their run.
   */
  readonly unknown: ReadonlyMap<SimNode, ReadonlySet<number>>;
}

const indexAt = (atMs: number, size: number): number => Math.min(size, Math.max(0, Math.ceil(atMs / STEP_MS)));

function addLevel(levels: Float64Array, fromMs: number, toMs: number, count: number): void {
  const to = indexAt(toMs, levels.length);
  for (let at = indexAt(fromMs, levels.length); at < to; at++) levels[at]! += count;
}

/** Returns the numbers of the windows that overlap a shard's run. */
function windowsOf(world: SimWorld, node: SimNode, { beginMs, endMs }: ShardRun): number[] {
  const { windows } = node.ghost;
  const numbers: number[] = [];
  for (
    let number = windowAt(windows, beginMs);
    number > 0 && (windows[number]?.openedMs ?? endMs) < endMs;
    number = skipHistory(world, node, number + 1)
  )
    numbers.push(number);
  return numbers;
}

/** Returns T0 and the end of the load in true time, as the evaluating node knows them. Null if load never started. */
export function loadSpan(evaluator: SimNode): { readonly t0Ms: number; readonly endMs: number } | null {
  const { chain, clock } = evaluator.state!;
  const drained = chain.decisions.find((entry) => entry.kind === 'phase' && entry.body.phase === 'draining');
  if (chain.t0SwarmMs === null || drained?.kind !== 'phase') return null;
  const trueMs = (swarmMs: number): number => toTrueMs(evaluator.clock, swarmMs - clock.offsetMs);
  return { t0Ms: trueMs(chain.t0SwarmMs), endMs: trueMs(drained.body.atSwarmMs) };
}

export function groundTruthOf(
  world: SimWorld,
  evaluator: SimNode,
  { t0Ms, endMs }: { readonly t0Ms: number; readonly endMs: number },
): GroundTruth {
  const size = indexAt(endMs - t0Ms, Number.MAX_SAFE_INTEGER);
  const groups = new Map<number, { -readonly [K in keyof GroupGroundTruth]: GroupGroundTruth[K] }>();
  const unknown = new Map<SimNode, Set<number>>();
  let lostWithWorker = 0;
  let hasPause = false;
  for (const { id, kind, groupIndex, count, startMs, stopMs } of world.spec.plan.shards) {
    if (kind !== 'endpoints') continue;
    const levels = (): Float64Array => new Float64Array(size);
    const name = groupName(groupIndex);
    const initial = { group: name, planned: 0, everRan: 0, plannedLevels: levels(), ran: levels(), known: levels(), startsKnown: 0 };
    const truth = groups.get(groupIndex) ?? initial;
    groups.set(groupIndex, truth);
    truth.planned += count;
    if (world.runs[id]!.length > 0) truth.everRan += count;
    addLevel(truth.plannedLevels, startMs, stopMs, count);
    for (const run of world.runs[id]!) {
      // Endpoints that finished early have run all their planned load.
      const ownedUntilMs = Math.max(run.endMs, run.ownedUntilMs ?? 0);
      addLevel(truth.ran, run.beginMs - t0Ms, ownedUntilMs - t0Ms, count);
      const node = world.nodes[run.nodeIndex]!;
      const merged = numbersOf(evaluator.disk.counted, node.id);
      const missed = unknown.get(node) ?? new Set();
      unknown.set(node, missed);
      const first = windowAt(node.ghost.windows, run.beginMs);
      if (hasNumber(merged, first)) truth.startsKnown += count;
      if (run.isLostWithWorker && hasNumber(merged, windowAt(node.ghost.windows, run.endMs))) lostWithWorker += count;
      for (const number of windowsOf(world, node, run)) {
        const { openedMs, closedMs } = node.ghost.windows[number]!;
        const fromMs = Math.max(openedMs, run.beginMs) - t0Ms;
        if (!hasNumber(merged, number)) {
          if (closedMs > t0Ms) missed.add(number);
        } else if (closedMs - openedMs < PAUSED_MS) addLevel(truth.known, fromMs, Math.min(closedMs, run.endMs) - t0Ms, count);
      }
      hasPause ||= windowsOf(world, node, { ...run, endMs: ownedUntilMs }).some((number) => {
        const { openedMs, closedMs } = node.ghost.windows[number]!;
        return hasNumber(merged, number) && closedMs - openedMs >= PAUSED_MS;
      });
    }
  }
  return { groups: [...groups.values()], lostWithWorker, hasPause, unknown };
}
