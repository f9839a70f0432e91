// Sums the attempts and failures of each group by dimension (stats/attempt-rows.ts). explain/errors/common-factors.ts evaluates them.

import type { NodeId } from '../../core/messages.ts';
import {
  ATTEMPT_ROW,
  ATTEMPT_UNITS,
  type AttemptLabel,
  type AttemptTally,
  type AttemptUnit,
  addToTallies,
  DIMENSIONS,
  type Dimension,
  MEETING_SEPARATOR,
  RUN_VALUES_MAX,
  type ScopedTallies,
} from '../../stats/attempt-rows.ts';
import type { Series } from '../../stats/stats-types.ts';
import { addBackendRow, createGroupBackends, type GroupBackends } from './backends.ts';

/** Beyond this number of steps with failures, the steps double in length. */
const STEPS_MAX = 256;
const SECOND_MS = 1000;
/** Combinations of group and unit. */
const GROUPS_MAX = 1_000;

interface DimensionTallies {
  size: number;
  readonly scopes: ScopedTallies;
  /** The swarm time at which each value was first counted. */
  readonly firstMs: Map<string, number>;
}

/** Failures by the swarm time at which their step begins. */
interface FailureTimes {
  stepMs: number;
  counts: Map<number, number>;
}

export interface GroupAttempts extends AttemptTally {
  readonly group: string;
  readonly unit: AttemptUnit;
  squares: number;
  rowSquares: number;
  readonly dimensions: Map<Dimension, DimensionTallies>;
  readonly failureTimes: FailureTimes;
  /** Absent until a response header has named a backend. */
  backends?: GroupBackends;
}

export type Attempts = Map<string, GroupAttempts>;

const roundDown = (atMs: number, stepMs: number): number => Math.floor(atMs / stepMs) * stepMs;

function addValue({ dimensions }: GroupAttempts, { dimension, scope = '', value }: AttemptLabel, tally: AttemptTally, atMs: number): void {
  const counted: DimensionTallies = dimensions.getOrInsertComputed(dimension, () => ({ size: 0, scopes: new Map(), firstMs: new Map() }));
  if (counted.size > RUN_VALUES_MAX) return;
  if (!counted.scopes.get(scope)?.has(value)) counted.size += 1;
  addToTallies(counted.scopes, scope, value, tally);
  counted.firstMs.set(value, Math.min(atMs, counted.firstMs.get(value) ?? atMs));
  if (counted.size <= RUN_VALUES_MAX) return;
  counted.scopes.clear();
  counted.firstMs.clear();
}

function addFailures(times: FailureTimes, atMs: number, failures: number): void {
  const startMs = roundDown(atMs, times.stepMs);
  times.counts.set(startMs, (times.counts.get(startMs) ?? 0) + failures);
  if (times.counts.size <= STEPS_MAX) return;
  const finer = times.counts;
  times.stepMs *= 2;
  times.counts = new Map();
  for (const [finerMs, count] of finer) addFailures(times, finerMs, count);
}

/** Ignores units and dimensions that this release does not know. */
export function addAttemptRow(all: Attempts, node: NodeId, startMs: number, { metric, tags, data }: Series): void {
  const { group = '', scope = '', value = '' } = tags;
  const unit = ATTEMPT_UNITS.find((known) => known === tags.unit);
  const key = `${group} ${unit}`;
  if (unit === undefined || (all.size >= GROUPS_MAX && !all.has(key))) return;
  const totals: GroupAttempts = all.getOrInsertComputed(key, () => ({
    group,
    unit,
    attempts: 0,
    failures: 0,
    squares: 0,
    rowSquares: 0,
    dimensions: new Map(),
    failureTimes: { stepMs: SECOND_MS, counts: new Map() },
  }));
  if (metric === ATTEMPT_ROW.squares && data.kind === 'counter') totals.squares += data.sum;
  if (metric === ATTEMPT_ROW.rowSquares && data.kind === 'counter') totals.rowSquares += data.sum;
  // Windows that are merged begin in the same second.
  const atMs = roundDown(startMs, SECOND_MS);
  if (unit === 'request' && tags.dimension === 'backend-name') {
    totals.backends ??= createGroupBackends();
    addBackendRow(totals.backends, scope, value, atMs, data);
    // What exceeded a limit mixes different requests or backends.
    if (scope === '') return;
  }
  if (data.kind !== 'rate') return;
  if (metric === ATTEMPT_ROW.visits) {
    totals.backends ??= createGroupBackends();
    totals.backends.visits += data.total;
    totals.backends.moves += data.pass;
    return;
  }
  const tally = { attempts: data.total, failures: data.pass };
  if (metric === ATTEMPT_ROW.all) {
    totals.attempts += tally.attempts;
    totals.failures += tally.failures;
    if (tally.failures > 0) addFailures(totals.failureTimes, atMs, tally.failures);
    return addValue(totals, { dimension: 'node', value: node }, tally, atMs);
  }
  const dimension = DIMENSIONS.find((known) => known === tags.dimension);
  if (dimension === undefined) return;
  const values = dimension === 'meeting' ? value.split(MEETING_SEPARATOR) : [value];
  for (const each of values) addValue(totals, { dimension, scope, value: each }, tally, atMs);
}
