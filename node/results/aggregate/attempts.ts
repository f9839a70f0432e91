// Sums the attempts and failures of each group by dimension (stats/attempt-rows.ts). summary/common-factors.ts evaluates them.

import type { NodeId } from '../../core/messages.ts';
import {
  ATTEMPT_ROW,
  ATTEMPT_UNITS,
  type AttemptTally,
  type AttemptUnit,
  addToTallies,
  DIMENSIONS,
  type Dimension,
  type ScopedTallies,
} from '../../stats/attempt-rows.ts';
import type { Series } from '../../stats/stats-types.ts';

/** A dimension with more values is given up entirely, so that the result does not depend on the order of the windows. */
const VALUES_MAX = 10_000;
/** Combinations of group and unit. */
const GROUPS_MAX = 1_000;

export interface GroupAttempts extends AttemptTally {
  readonly group: string;
  readonly unit: AttemptUnit;
  squares: number;
  readonly dimensions: Map<Dimension, { size: number; readonly scopes: ScopedTallies }>;
}

export type Attempts = Map<string, GroupAttempts>;

function addValue({ dimensions }: GroupAttempts, dimension: Dimension, scope: string, value: string, tally: AttemptTally): void {
  const counted = dimensions.get(dimension) ?? { size: 0, scopes: new Map() };
  dimensions.set(dimension, counted);
  if (counted.size > VALUES_MAX) return;
  if (!counted.scopes.get(scope)?.has(value)) counted.size += 1;
  if (counted.size > VALUES_MAX) counted.scopes.clear();
  else addToTallies(counted.scopes, scope, value, tally);
}

/** Ignores units and dimensions that this release does not know. */
export function addAttemptRow(all: Attempts, node: NodeId, { metric, tags, data }: Series): void {
  const { group = '', scope = '', value = '' } = tags;
  const unit = ATTEMPT_UNITS.find((known) => known === tags.unit);
  const key = `${group} ${unit}`;
  if (unit === undefined || (all.size >= GROUPS_MAX && !all.has(key))) return;
  const totals = all.get(key) ?? { group, unit, attempts: 0, failures: 0, squares: 0, dimensions: new Map() };
  all.set(key, totals);
  if (metric === ATTEMPT_ROW.squares && data.kind === 'counter') totals.squares += data.sum;
  if (data.kind !== 'rate') return;
  const tally = { attempts: data.total, failures: data.pass };
  if (metric === ATTEMPT_ROW.all) {
    totals.attempts += tally.attempts;
    totals.failures += tally.failures;
    return addValue(totals, 'node', '', node, tally);
  }
  const dimension = DIMENSIONS.find((known) => known === tags.dimension);
  if (dimension !== undefined) addValue(totals, dimension, scope, value, tally);
}
