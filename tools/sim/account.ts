// The account that the final report is held against: by group and moment, how many endpoints the plan wanted, how many
// really ran (on whatever node), and how many of these the report can know of, because their window was merged. In true
// time, and from what the simulator saw; nothing here asks a node but for when the load began and ended.

import { hasNumber } from '../../node/base/number-set.ts';
import { toTrueMs } from './clock.ts';
import { numbersOf } from './disk.ts';
import { groupName, skipHistory, windowAt } from './load-windows.ts';
import type { ShardRun, SimNode, World } from './world.ts';

export const STEP_MS = 250;

/** A window that a pause made longer tells only the level at its end: what ran before is not known. */
const PAUSED_MS = 1500;

export interface GroupAccount {
  readonly group: string;
  /** Endpoints of the group, and those that were ever started. */
  readonly planned: number;
  readonly everRan: number;
  /** Endpoints each STEP_MS from T0 to the end of the load. */
  readonly wanted: Float64Array;
  readonly ran: Float64Array;
  readonly known: Float64Array;
  /** Starts in merged windows; a shard that starts again counts again. */
  startsKnown: number;
}

export interface Account {
  readonly groups: readonly GroupAccount[];
  /** Endpoints that went with their worker, in merged windows. */
  readonly tornOff: number;
  /** A node stood still while its load ran. */
  readonly hasPause: boolean;
  /**
   * Windows with load that were not merged. What a node recorded in the second in which it was killed has no number. A
   * coordinator that was cut off may have begun by itself what the others began later: that is no load of their run.
   */
  readonly unknown: ReadonlyMap<SimNode, ReadonlySet<number>>;
}

const indexAt = (atMs: number, size: number): number => Math.min(size, Math.max(0, Math.ceil(atMs / STEP_MS)));

function add(levels: Float64Array, fromMs: number, toMs: number, count: number): void {
  const to = indexAt(toMs, levels.length);
  for (let at = indexAt(fromMs, levels.length); at < to; at++) levels[at]! += count;
}

/** Numbers of the windows that hold some of it. */
function windowsOf(world: World, node: SimNode, { beginMs, endMs }: ShardRun): number[] {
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

/** T0 and the end of the load in true time, as the judging node knows them; null when no load was to run. */
export function loadSpan(judge: SimNode): { readonly t0Ms: number; readonly endMs: number } | null {
  const { chain, clock } = judge.state!;
  const drained = chain.decisions.find((entry) => entry.kind === 'phase' && entry.body.phase === 'draining');
  if (chain.t0SwarmMs === null || drained?.kind !== 'phase') return null;
  const trueMs = (swarmMs: number): number => toTrueMs(judge.clock, swarmMs - clock.offsetMs);
  return { t0Ms: trueMs(chain.t0SwarmMs), endMs: trueMs(drained.body.atSwarmMs) };
}

export function accountOf(world: World, judge: SimNode, { t0Ms, endMs }: { readonly t0Ms: number; readonly endMs: number }): Account {
  const size = indexAt(endMs - t0Ms, Number.MAX_SAFE_INTEGER);
  const groups = new Map<number, { -readonly [K in keyof GroupAccount]: GroupAccount[K] }>();
  const unknown = new Map<SimNode, Set<number>>();
  let tornOff = 0;
  let hasPause = false;
  for (const { id, kind, groupIndex, count, startMs, stopMs } of world.spec.plan.shards) {
    if (kind !== 'endpoints') continue;
    const levels = (): Float64Array => new Float64Array(size);
    const name = groupName(groupIndex);
    const made = { group: name, planned: 0, everRan: 0, wanted: levels(), ran: levels(), known: levels(), startsKnown: 0 };
    const account = groups.get(groupIndex) ?? made;
    groups.set(groupIndex, account);
    account.planned += count;
    if (world.runs[id]!.length > 0) account.everRan += count;
    add(account.wanted, startMs, stopMs, count);
    for (const run of world.runs[id]!) {
      add(account.ran, run.beginMs - t0Ms, run.endMs - t0Ms, count);
      const node = world.nodes[run.nodeIndex]!;
      const merged = numbersOf(judge.disk.counted, node.id);
      const missed = unknown.get(node) ?? new Set();
      unknown.set(node, missed);
      const first = windowAt(node.ghost.windows, run.beginMs);
      if (hasNumber(merged, first)) account.startsKnown += count;
      if (run.isTornOff && hasNumber(merged, windowAt(node.ghost.windows, run.endMs))) tornOff += count;
      for (const number of windowsOf(world, node, run)) {
        const { openedMs, closedMs } = node.ghost.windows[number]!;
        const fromMs = Math.max(openedMs, run.beginMs) - t0Ms;
        if (!hasNumber(merged, number)) {
          if (closedMs > t0Ms) missed.add(number);
        } else if (closedMs - openedMs < PAUSED_MS) add(account.known, fromMs, Math.min(closedMs, run.endMs) - t0Ms, count);
        else hasPause = true;
      }
    }
  }
  return { groups: [...groups.values()], tornOff, hasPause, unknown };
}
