// Collects the data that the analysis needs from each window and that the aggregate does not keep: the nodes, groups
// and meetings with errors or poor media, and the generator's health over time. It uses only sums, extremes and
// unions, so the order of windows does not matter.

import { meetingsOfRow, type ScoredMedia, SESSION_ROW, scoresOfRow } from '../../../stats/session-rows.ts';
import type { GeneratorHealth, MetricUnit, Series, Window } from '../../../stats/stats-types.ts';
import { BYTES_PER_MB } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import type { ExternalSeries, FailureRow, Failures, TaintedPeriod } from '../../schemas/analysis-types.ts';
import type { Summary } from '../../schemas/summary-types.ts';

export interface WindowDetails {
  readonly errorsByNode: Map<string, { target: number; generator: number }>;
  /** One bit for each meeting in which the node or group had an error. */
  readonly hitByNode: Map<string, bigint>;
  readonly hitByGroup: Map<string, bigint>;
  /** The same for poor media. */
  readonly poorByNode: Map<string, bigint>;
  readonly poorByGroup: Map<string, bigint>;
  /** The lowest poor score and the start of the first window that had it, keyed by `lowestKey`. */
  readonly lowest: Map<string, { readonly score: number; readonly startMs: number }>;
  /** The maximum of each value in HEALTH, keyed by floor(swarm second / healthStepS). */
  health: Map<number, number[]>;
  /** Follows the step of the timeline, which limits the number of entries. */
  healthStepS: number;
}

const HEALTH: readonly { name: string; unit: MetricUnit; read: (health: GeneratorHealth) => number }[] = [
  { name: 'cores in use', unit: 'count', read: ({ cpuCores }) => cpuCores },
  { name: 'memory', unit: 'bytes', read: ({ memoryMb }) => memoryMb * BYTES_PER_MB },
  { name: 'event-loop delay', unit: 'ms', read: ({ loopDelayMsMax }) => loopDelayMsMax },
  { name: 'lateness p99', unit: 'ms', read: ({ latenessMsP99 }) => latenessMsP99 },
];

export const createWindowDetails = (): WindowDetails => ({
  errorsByNode: new Map(),
  hitByNode: new Map(),
  hitByGroup: new Map(),
  poorByNode: new Map(),
  poorByGroup: new Map(),
  lowest: new Map(),
  health: new Map(),
  healthStepS: 1,
});

export const lowestKey = (meeting: number, media: ScoredMedia): string => `${meeting} ${media}`;

function addBits(byName: Map<string, bigint>, name: string, bits: bigint): void {
  if (bits !== 0n) byName.set(name, (byName.get(name) ?? 0n) | bits);
}

function addMeetings(details: WindowDetails, node: string, startMs: number, row: Series): void {
  const { hit, poor } = meetingsOfRow(row);
  const { group = '' } = row.tags;
  addBits(details.hitByNode, node, hit);
  addBits(details.hitByGroup, group, hit);
  if (poor === 0n) return;
  addBits(details.poorByNode, node, poor);
  addBits(details.poorByGroup, group, poor);
  for (const { meeting, media, score } of scoresOfRow(row)) {
    const key = lowestKey(meeting, media);
    const previous = details.lowest.get(key);
    if (previous === undefined || (score - previous.score || startMs - previous.startMs) < 0) details.lowest.set(key, { score, startMs });
  }
}

function addHealth(health: WindowDetails['health'], key: number, values: readonly number[]): void {
  const previous = health.get(key);
  const highest = values.map((value, index) => Math.max(previous?.[index] ?? 0, value));
  health.set(key, highest);
}

/** `stepS` is a multiple of the current step. */
function healthAtStep({ health, healthStepS }: WindowDetails, stepS: number): WindowDetails['health'] {
  if (stepS === healthStepS) return health;
  const coarser: WindowDetails['health'] = new Map();
  for (const [key, values] of health) addHealth(coarser, Math.floor((key * healthStepS) / stepS), values);
  return coarser;
}

/** `stepS` is the current step of the timeline. */
export function addWindowDetails(details: WindowDetails, node: string, window: Window, stepS: number): void {
  const { errorsByNode } = details;
  for (const { side, count } of window.errors) {
    const errors = errorsByNode.get(node) ?? { target: 0, generator: 0 };
    errors[side] += count;
    errorsByNode.set(node, errors);
  }
  for (const series of window.series) if (series.metric === SESSION_ROW.meetings) addMeetings(details, node, window.startMs, series);
  if (window.load.length === 0) return;
  details.health = healthAtStep(details, stepS);
  details.healthStepS = stepS;
  const values = HEALTH.map(({ read }) => read(window.health));
  addHealth(details.health, Math.floor(window.startMs / (1000 * stepS)), values);
}

/** Returns the sorted display names of the given nodes. */
export function nodeNamesOf({ nodes }: Summary, ids: ReadonlySet<string>): string[] {
  return nodes.flatMap(({ node, name }) => (ids.has(node) ? name : [])).sort();
}

function rankFailures<T extends Omit<FailureRow, 'name'>>(parts: readonly T[], nameOf: (part: T) => string | undefined): FailureRow[] {
  const rows = [...Map.groupBy(parts, (part) => nameOf(part) || 'unknown')].map(([name, members]) => ({
    name,
    target: members.reduce((sum, { target }) => sum + target, 0),
    generator: members.reduce((sum, { generator }) => sum + generator, 0),
  }));
  return rows.sort((left, right) => right.target + right.generator - left.target - left.generator || (left.name < right.name ? -1 : 1));
}

export function failuresOf({ nodes, load }: Summary, { errors }: Aggregate, { errorsByNode }: WindowDetails): Failures {
  const causes = [...errors.values()].map(({ cause, group, side, count }) => ({ cause, group, target: 0, generator: 0, [side]: count }));
  const nodeErrors = [...errorsByNode].map(([id, counts]) => ({ ...counts, node: nodes.find(({ node }) => node === id) }));
  return {
    byCause: rankFailures(causes, ({ cause }) => cause),
    byType: rankFailures(causes, ({ group }) => load.groups.find((entry) => entry.group === group)?.type),
    byRegion: nodes.some(({ labels }) => labels.region !== undefined) ? rankFailures(nodeErrors, ({ node }) => node?.labels.region) : [],
    byNode: rankFailures(nodeErrors, ({ node }) => node?.name),
  };
}

/** `keys` are the points of the timeline. */
export function generatorSeriesOf(
  details: WindowDetails,
  keys: readonly number[],
  stepS: number,
  atMs: readonly number[],
): ExternalSeries[] {
  const byPoint = healthAtStep(details, stepS);
  return HEALTH.map(({ name, unit }, index) => {
    const values = keys.map((key) => byPoint.get(key)?.[index] ?? null);
    return { name, tags: {}, unit, atMs, values };
  });
}

/** Sorts the items and groups them into clusters in which neighbors are at most `gapMax` from each other. */
export function clustersOf<T>(
  items: readonly T[],
  positionOf: (item: T) => number,
  gapMax: number,
): { from: number; to: number; items: T[] }[] {
  const rows: { from: number; to: number; items: T[] }[] = [];
  for (const item of items.toSorted((left, right) => positionOf(left) - positionOf(right))) {
    const [position, last] = [positionOf(item), rows.at(-1)];
    if (last === undefined || position - last.to > gapMax) rows.push({ from: position, to: position, items: [item] });
    else {
      last.to = position;
      last.items.push(item);
    }
  }
  return rows;
}

export function taintedPeriodsOf(summary: Summary, { tainted, timeline }: Aggregate, t0SwarmMs: number): TaintedPeriod[] {
  if (summary.run.durationMs === 0) return [];
  const sinceStart = tainted.filter(({ startMs }) => startMs + 1000 > t0SwarmMs);
  return clustersOf(sinceStart, ({ startMs }) => Math.round(startMs - t0SwarmMs), 1500 * timeline.stepS).map(({ from, to, items }) => ({
    fromMs: from,
    toMs: to + 1000,
    windows: items.length,
    nodes: nodeNamesOf(summary, new Set(items.map(({ node }) => node))),
    reasons: [...new Set(items.flatMap(({ reasons }) => reasons))].sort(),
  }));
}
