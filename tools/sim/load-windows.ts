// What the windows of a simulated node say of its load, worked out when somebody wants to read them: from the stretches
// that its workers ran (`World.runs`), as workers tell it (node/worker/deltas.ts): levels are those at the window's
// end, starts and ends are counted in the window they fall into, and so are the endpoints that went with their worker.

import type { ErrorCount, GeneratorHealth, GroupLoad, Window } from '../../node/report/stats-types.ts';
import type { ShardRun, SimNode, SimWindow, World } from './world.ts';

const HEALTHY: GeneratorHealth = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };

const WINDOW_MS = 1000;
/** A longer window is that of a node that stood still. */
const PAUSED_MS = 2000;

/** Names of which none is part of another. */
export const groupName = (groupIndex: number): string => `group-${String(groupIndex).padStart(3, '0')}`;

type Tally = { -readonly [K in keyof GroupLoad]: GroupLoad[K] } & { readonly claims: string[] };

interface Content {
  readonly load: Map<string, Tally>;
  readonly errors: ErrorCount[];
}

/** The window that was open at `atMs`, by number; 0 when it never closed: what a node recorded before it died. */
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

/** The first window from `number` on that was really played: the pretended ones (history.ts) take no time and hold nothing. */
export function skipHistory({ history }: World, { id }: SimNode, number: number): number {
  const range = history?.ranges.get(id);
  return range !== undefined && number >= range.first && number <= range.last ? range.last + 1 : number;
}

/** Adds one stretch of load to every window that it touches. */
function addRun(world: World, contents: Map<number, Content>, windows: readonly SimWindow[], run: ShardRun): void {
  const { groupIndex, count } = world.spec.plan.shards[run.claim.shard]!;
  const group = groupName(groupIndex);
  const first = windowAt(windows, run.beginMs);
  if (first === 0) return;
  for (let number = first; number < windows.length; number = skipHistory(world, world.nodes[run.nodeIndex]!, number + 1)) {
    const { openedMs, closedMs } = windows[number]!;
    if (openedMs > run.endMs) break;
    const content: Content = contents.get(number) ?? { load: new Map(), errors: [] };
    contents.set(number, content);
    const load: Tally = content.load.get(group) ?? { group, owned: 0, active: 0, started: 0, finished: 0, failed: 0, claims: [] };
    content.load.set(group, load);
    load.claims.push(`${run.claim.shard}.${run.claim.epoch}`);
    if (number === first) load.started += count;
    if (run.endMs > closedMs) {
      load.owned += count;
      load.active += count;
      continue;
    }
    if (!run.isTornOff) load.finished += count;
    else content.errors.push({ side: 'generator', group, cause: 'worker-died', count, example: 'killed' });
    break;
  }
}

/** All windows of a node, by number from 1. */
export function loadWindows(world: World, node: SimNode): (number: number) => Window {
  const { windows } = node.ghost;
  const contents = new Map<number, Content>();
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
