// Stretches in which a target answered nobody: from one success of a group's requests to the next, or to the end of the
// group's load, with failures between or with answers that had waited all that time. Shares over the whole run do not
// tell a target that fails now and then from one that is dead. Requests are what the endpoint types call so
// (request-tally.ts), all kinds of a group together. Seconds without a request say nothing either way, so a hang that
// shows only when its requests time out is as long as it was; seconds for which no load was planned do not count.

import { plannedFromCurve } from '../plan/planned.ts';
import type { Aggregate } from './aggregate.ts';
import { UNITS_PER_VALUE } from './histogram.ts';
import { addSums, type RequestRules, requestRules } from './request-tally.ts';
import type { SummaryFacts } from './summary-facts.ts';
import { type Point, type PointCell, rollupKey } from './timeline.ts';

export interface Outage {
  /** From T0; nothing succeeded in between. */
  readonly fromMs: number;
  /** Null = nothing did to the end of the load. */
  readonly toMs: number | null;
  readonly failures: number;
  /** The fault under which it began. */
  readonly fault?: string;
}

const OUTAGE_MS_MIN = 3000;
const FAILURES_MIN = 3;
/** Of a group's highest planned number: what the last few endpoints of a ramp meet may be their own trouble. */
const FEW_SHARE = 0.2;
/** A target that fails now and then also fails several times in a row: less probable runs of failures are no chance. */
const CHANCE_MAX = 1e-4;

interface Counted {
  readonly failed: number;
  readonly succeeded: number;
}

/** Points in which the generator was overloaded on at least half of the nodes: what fails then may be its own doing. */
export function doubtfulPoints({ timeline, tainted, nodes }: Pick<Aggregate, 'timeline' | 'tainted' | 'nodes'>): ReadonlySet<number> {
  const windows = new Map<number, number>();
  for (const { startMs } of tainted) {
    const key = Math.floor(startMs / (1000 * timeline.stepS));
    windows.set(key, (windows.get(key) ?? 0) + 1);
  }
  const working = [...nodes.values()].filter(({ loadWindows }) => loadWindows > 0).length;
  return new Set([...windows].filter(([, count]) => count * 2 >= working * timeline.stepS).map(([key]) => key));
}

interface Moment extends Counted {
  readonly key: number;
  /** Of what was answered here, the longest wait. */
  readonly longestMs: number;
}

const longestOf = ({ open, packed }: Extract<PointCell, { kind: 'trend' }>): number =>
  Math.max((open?.maxUnits ?? 0) / UNITS_PER_VALUE, ...packed.map(({ extremes }) => extremes.max));

/** A group's requests of all kinds, point by point. */
function momentsOf(points: readonly (readonly [number, Point])[], rules: RequestRules, group: string): Moment[] {
  const ofRollups = [...rules].map(([metric, of]) => [rollupKey(metric, group), of] as const);
  return points.map(([key, point]) => {
    const sums = { counted: 0, judged: 0, failed: 0 };
    let longestMs = 0;
    for (const [rollup, of] of ofRollups) {
      const cell = point.cells.get(rollup);
      if (cell === undefined) continue;
      for (const { part, isEachJudged } of of) {
        if (cell.kind === 'trend') longestMs = Math.max(longestMs, part === 'latency' ? longestOf(cell) : 0);
        // An attempt that is repeated is counted and not judged.
        else if (part !== 'count' || isEachJudged) addSums(sums, part, cell);
      }
    }
    const { counted, judged, failed } = sums;
    return { key, failed, succeeded: Math.max(0, counted + judged - failed), longestMs };
  });
}

/** Whether so many failures in a row say more than that the target fails now and then. */
function isNoChance(failures: number, total: Counted): boolean {
  const others = total.failed - failures;
  return failures >= FAILURES_MIN && (others / Math.max(1, others + total.succeeded)) ** failures < CHANCE_MAX;
}

/** Since the last success. */
interface Stretch {
  readonly fromMs: number;
  /** For which load was planned, or requests failed. */
  lastedMs: number;
  /** Planned endpoints x ms. */
  levelMs: number;
  failures: number;
  isDoubtful: boolean;
}

/** By group, in order; groups without any are left out. */
export function outagesOf(
  aggregate: Pick<Aggregate, 'timeline' | 'groups' | 'tainted' | 'nodes'>,
  { t0SwarmMs, endSwarmMs, types, plannedCurve }: Pick<SummaryFacts, 't0SwarmMs' | 'endSwarmMs' | 'types' | 'plannedCurve'>,
): ReadonlyMap<string, readonly Outage[]> {
  const found = new Map<string, readonly Outage[]>();
  const { timeline, groups } = aggregate;
  if (t0SwarmMs === null || endSwarmMs === null) return found;
  const pointMs = 1000 * timeline.stepS;
  const lengthMs = endSwarmMs - t0SwarmMs;
  const points = [...timeline.points].sort(([left], [right]) => left - right);
  const rules = requestRules(types);
  const doubtful = doubtfulPoints(aggregate);
  const planned = plannedFromCurve(plannedCurve, lengthMs);
  for (const group of groups.keys()) {
    const moments = momentsOf(points, rules, group);
    const levelAt = (key: number): number => planned?.(group, (key + 0.5) * pointMs - t0SwarmMs) ?? 1;
    const outages = outagesIn(moments, { pointMs, lengthMs, t0SwarmMs, levelAt, isDoubtful: (key) => doubtful.has(key) });
    if (outages.length > 0) found.set(group, outages);
  }
  return found;
}

interface Around {
  readonly pointMs: number;
  readonly lengthMs: number;
  readonly t0SwarmMs: number;
  readonly levelAt: (key: number) => number;
  readonly isDoubtful: (key: number) => boolean;
}

function outagesIn(moments: readonly Moment[], { pointMs, lengthMs, t0SwarmMs, levelAt, isDoubtful }: Around): Outage[] {
  const answered = moments.filter(({ succeeded }) => succeeded > 0);
  const [first, last] = [answered[0], answered.at(-1)];
  // Who never answered anything was not away.
  if (first === undefined || last === undefined) return [];
  const sum = (count: (moment: Moment) => number): number => moments.reduce((total, moment) => total + count(moment), 0);
  const total = { failed: sum(({ failed }) => failed), succeeded: sum(({ succeeded }) => succeeded) };
  const isSteady = answered.length * 2 > last.key - first.key;
  const levelMax = Math.max(...moments.map(({ key }) => levelAt(key)));
  const outages: Outage[] = [];
  let open: Stretch = { fromMs: 0, lastedMs: 0, levelMs: 0, failures: 0, isDoubtful: false };
  /** `longestMs`: of the first answers after it. Nobody had to wait through a time without requests. */
  const close = (toMs: number | null, longestMs: number): void => {
    const { fromMs, lastedMs, levelMs, failures } = open;
    const isHang = isSteady && !open.isDoubtful && failures === 0 && longestMs >= lastedMs;
    const isOfFew = levelMs < lastedMs * levelMax * FEW_SHARE;
    if (lastedMs >= OUTAGE_MS_MIN && !isOfFew && (isHang || isNoChance(failures, total))) outages.push({ fromMs, toMs, failures });
  };
  for (const { key, failed, succeeded, longestMs } of moments) {
    const atMs = key * pointMs - t0SwarmMs;
    if (succeeded > 0) {
      close(atMs, longestMs);
      // What failed beside the last successes probably failed after them.
      const restMs = (pointMs * failed) / (failed + succeeded);
      open = {
        fromMs: atMs + pointMs - restMs,
        lastedMs: restMs,
        levelMs: restMs * levelAt(key),
        failures: 0,
        isDoubtful: isDoubtful(key),
      };
      continue;
    }
    open.isDoubtful ||= isDoubtful(key);
    if (!isDoubtful(key)) open.failures += failed;
    const level = levelAt(key);
    if (level === 0 && failed === 0) continue;
    const ofPointMs = Math.max(0, Math.min(pointMs, lengthMs - atMs, atMs + pointMs));
    open.lastedMs += ofPointMs;
    open.levelMs += level * ofPointMs;
  }
  close(null, 0);
  return outages;
}
