// Counts the attempts and failures of one group in one worker (stats/attempt-rows.ts). A session keeps no state for it.

import { crc32 } from 'node:zlib';
import type { Redactor } from '../../base/redactor.ts';
import type { PlannedSession } from '../../plan/plan-types.ts';
import {
  ATTEMPT_ROW,
  type AttemptLabel,
  type AttemptRoute,
  type AttemptTally,
  type AttemptUnit,
  addToTallies,
  type Dimension,
  MEETING_SEPARATOR,
  RUN_VALUES_MAX,
  type ScopedTallies,
} from '../../stats/attempt-rows.ts';
import type { Series, Tags } from '../../stats/stats-types.ts';

/** Values per dimension and second, each of which is a row of the window. Attempts with further values count only in the total. */
const VALUES_MAX = 256;
/** All meetings may end in the same second. At this number, the summary no longer compares them. */
const MEETINGS_MAX = RUN_VALUES_MAX + 1;
/** Their numbers must fit into a tag. */
const MEETINGS_PER_ROW = 25;
/** Further users share a slot, which only makes the summary more cautious. */
const USER_SLOTS = 16_384;
/** If more data rows than this fail, the data is not taken for the cause. */
const BAD_ROWS_MAX = 1000;

interface UnitCounts extends AttemptTally {
  squares: number;
  rowSquares: number;
  readonly dimensions: Map<Dimension, { size: number; readonly scopes: ScopedTallies }>;
}

function countLabel({ dimensions }: UnitCounts, { dimension, scope = '', value }: AttemptLabel, failures: number): void {
  const counted = dimensions.get(dimension) ?? { size: 0, scopes: new Map() };
  const tally = counted.scopes.get(scope)?.get(value);
  if (tally !== undefined) {
    tally.attempts += 1;
    tally.failures += failures;
  } else if (counted.size < (dimension === 'meeting' ? MEETINGS_MAX : VALUES_MAX)) {
    counted.size += 1;
    addToTallies(counted.scopes, scope, value, { attempts: 1, failures });
    dimensions.set(dimension, counted);
  }
}

const rateRow = (metric: string, tags: Tags, { attempts, failures }: AttemptTally): Series => ({
  metric,
  tags,
  data: { kind: 'rate', pass: failures, total: attempts },
});

/** Meetings with equal tallies share a row. */
function* meetingRows(tags: Tags, meetings: ReadonlyMap<string, AttemptTally>): Generator<Series> {
  for (const alike of Map.groupBy(meetings, ([, { attempts, failures }]) => `${failures}/${attempts}`).values()) {
    for (let start = 0; start < alike.length; start += MEETINGS_PER_ROW) {
      const indexes = alike.slice(start, start + MEETINGS_PER_ROW).map(([index]) => index);
      yield rateRow(ATTEMPT_ROW.by, { ...tags, value: indexes.join(MEETING_SEPARATOR) }, alike[0]![1]);
    }
  }
}

export class AttemptCounters {
  readonly #group: string;
  readonly #redact: (text: string) => string;
  readonly #units = new Map<AttemptUnit, UnitCounts>();
  readonly #failuresByRoute = new WeakMap<AttemptRoute, number>();
  readonly #failuresByRow = new Map<number, number>();
  readonly #badRowsMax: number;
  #failuresByUser: Uint32Array | null = null;

  constructor(group: string, redactor: Redactor, dataRowCount = 0) {
    this.#badRowsMax = Math.min(BAD_ROWS_MAX, dataRowCount / 2);
    this.#group = group;
    // The target writes the names of its backends.
    this.#redact = redactor.text;
  }

  count(
    user: Pick<PlannedSession, 'endpointIndex' | 'meetingIndex'>,
    unit: AttemptUnit,
    hasFailed: boolean,
    route?: AttemptRoute,
    dataRow = -1,
  ): void {
    let counts = this.#units.get(unit);
    if (counts === undefined) {
      counts = { attempts: 0, failures: 0, squares: 0, rowSquares: 0, dimensions: new Map() };
      this.#units.set(unit, counts);
    }
    const failures = hasFailed ? 1 : 0;
    counts.attempts += 1;
    counts.failures += failures;
    // The square of n + 1 exceeds that of n by 2n + 1.
    if (hasFailed) counts.squares += 2 * this.#recordFailure(user.endpointIndex, route) + 1;
    if (hasFailed && dataRow >= 0) counts.rowSquares += 2 * this.#recordRowFailure(dataRow) + 1;
    if (route !== undefined) for (const label of route.labels) countLabel(counts, label, failures);
    if (user.meetingIndex >= 0) countLabel(counts, { dimension: 'meeting', value: String(user.meetingIndex) }, failures);
  }

  /** Returns the number of earlier failures of the user or of the connection, whichever is higher. */
  #recordFailure(endpointIndex: number, route: AttemptRoute | undefined): number {
    this.#failuresByUser ??= new Uint32Array(USER_SLOTS);
    const slot = endpointIndex % USER_SLOTS;
    const ofUser = this.#failuresByUser[slot] ?? 0;
    this.#failuresByUser[slot] = ofUser + 1;
    if (route === undefined) return ofUser;
    const ofRoute = this.#failuresByRoute.get(route) ?? 0;
    this.#failuresByRoute.set(route, ofRoute + 1);
    return Math.max(ofUser, ofRoute);
  }

  /** Returns the number of earlier failures of the row, or 0 once too many rows fail for the data to be the cause. */
  #recordRowFailure(dataRow: number): number {
    if (this.#failuresByRow.size > this.#badRowsMax) return 0;
    const earlier = this.#failuresByRow.get(dataRow) ?? 0;
    this.#failuresByRow.set(dataRow, earlier + 1);
    return earlier;
  }

  /** Returns the rows since the last call. A scope is never shown and may contain a secret, so only its checksum is sent. */
  takeRows(): Series[] {
    const rows: Series[] = [];
    for (const [unit, counts] of this.#units) {
      const tags = { group: this.#group, unit };
      rows.push(rateRow(ATTEMPT_ROW.all, tags, counts));
      for (const name of ['squares', 'rowSquares'] as const)
        if (counts[name] > 0) rows.push({ metric: ATTEMPT_ROW[name], tags, data: { kind: 'counter', sum: counts[name] } });
      for (const [dimension, { scopes }] of counts.dimensions) {
        for (const [scope, values] of scopes) {
          const scopeTags = { ...tags, dimension, scope: crc32(scope).toString(36) };
          if (dimension === 'meeting') rows.push(...meetingRows(scopeTags, values));
          else for (const [value, tally] of values) rows.push(rateRow(ATTEMPT_ROW.by, { ...scopeTags, value: this.#redact(value) }, tally));
        }
      }
    }
    this.#units.clear();
    return rows;
  }
}
