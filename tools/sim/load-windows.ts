// Lazily derives the load in a simulated node's windows from the intervals that its workers ran (`SimWorld.runs`). It
// follows the rules of real workers (node/runtime/worker/deltas.ts): gauges hold the value at the end of the window, and
// starts, ends and endpoints lost with a worker are counted in the window in which they occur.

import type { ErrorCount, GeneratorHealth, GroupLoad, Window } from '../../node/stats/stats-types.ts';
import type { ShardRun, SimNode, SimWindow, SimWorld } from './world.ts';

const HEALTHY: GeneratorHealth = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };

const WINDOW_MS = 1000;
/** A window longer than this indicates a paused node. */
const PAUSED_MS = 2000;

/** Names are zero-padded so that none is a substring of another. */
export const groupName = (groupIndex: number): string => `group-${String(groupIndex).padStart(3, '0')}`;

type MutableGroupLoad = { -readonly [K in keyof GroupLoad]: GroupLoad[K] } & { readonly claims: string[] };

interface WindowContent {
  readonly load: Map<string, MutableGroupLoad>;
  readonly errors: ErrorCount[];
}

/** Returns the number of the window that was open at `atMs`, or 0 if the node died before closing it. */
export function windowAt(windows: readonly (SimWindow | undefined)[], atMs: number): number {
  let low = 1;
  let high = windows.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((windows[middle]?.closedMs ?? 0) > atMs) high = middle;
    else low = middle + 1;
  }
  return (windows[low]?.openedMs ?? Number.POSITIVE_INFINITY) <= atMs ? low : 0;
}

/** Returns the first simulated window at or after `number`. Synthetic windows (history.ts) have no duration or content. */
export function skipHistory({ history }: SimWorld, { id }: SimNode, number: number): number {
  const range = history?.ranges.get(id);
  return range !== undefined && number >= range.first && number <= range.last ? range.last + 1 : number;
}

/** Adds one load interval to every window that it overlaps. */
function addRun(world: SimWorld, contents: Map<number, WindowContent>, windows: readonly SimWindow[], run: ShardRun): void {
  const { groupIndex, count } = world.spec.plan.shards[run.claim.shard]!;
  const group = groupName(groupIndex);
  const first = windowAt(windows, run.beginMs);
  if (first === 0) return;
  for (let number = first; number < windows.length; number = skipHistory(world, world.nodes[run.nodeIndex]!, number + 1)) {
    const { openedMs, closedMs } = windows[number]!;
    const ownedUntilMs = Math.max(run.endMs, run.ownedUntilMs ?? 0);
    if (openedMs > ownedUntilMs) break;
    const content: WindowContent = contents.get(number) ?? { load: new Map(), errors: [] };
    contents.set(number, content);
    const load: MutableGroupLoad = content.load.get(group) ?? {
      group,
      owned: 0,
      active: 0,
      started: 0,
      finished: 0,
      failed: 0,
      claims: [],
    };
    content.load.set(group, load);
    load.claims.push(`${run.claim.shard}.${run.claim.epoch}`);
    if (number === first) load.started += count;
    if (ownedUntilMs > closedMs) load.owned += count;
    if (run.endMs > closedMs) load.active += count;
    if (run.endMs > closedMs || openedMs > run.endMs) continue;
    if (!run.isLostWithWorker) load.finished += count;
    else content.errors.push({ side: 'generator', group, cause: 'worker-died', count, example: 'killed' });
    if (ownedUntilMs <= closedMs) break;
  }
}

/** Returns a lookup function for a node's windows, numbered from 1. */
export function loadWindows(world: SimWorld, node: SimNode): (number: number) => Window {
  const { windows } = node.ghost;
  const contents = new Map<number, WindowContent>();
  for (const runs of world.runs) for (const run of runs) if (run.nodeIndex === node.index) addRun(world, contents, windows, run);
  return (number) => {
    const { openedMs, closedMs, startSwarmMs, durationMs } = windows[number]!;
    const content = contents.get(number);
    return {
      number,
      startMs: startSwarmMs,
      durationMs,
      series: [],
      errors: content?.errors ?? [],
      health: closedMs - openedMs < PAUSED_MS ? HEALTHY : { ...HEALTHY, loopDelayMsMax: closedMs - openedMs - WINDOW_MS },
      load: content === undefined ? [] : [...content.load.values()],
    };
  };
}
