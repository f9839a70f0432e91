// Numbers the iterations of a group and gives them their data rows, without any communication between nodes. Of N planned
// endpoints, endpoint i owns the numbers i, i + N, i + 2N and so on, whichever node runs it. A shard that was restarted
// cannot know how far its endpoints had counted, so it uses a range of large numbers that depends on the time of the restart.

import type { SessionIterations } from '../../api/endpoint.ts';
import { BaseValueSource, type RunValues, type ValueOwner } from '../../api/value-source.ts';
import { keyedRng } from '../../base/rng.ts';
import type { Stripe } from '../../plan/endpoint-sessions.ts';
import type { PlannedSession } from '../../plan/plan-types.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import { addDataRow } from '../../plan/substitute.ts';

/** The first number of restarted shards and of endpoints that a scale command added. */
const UNPLANNED_FIRST = 1e12;
/** More iterations than one shard can start in a millisecond. The numbers stay exact for a week with 4,096 shards. */
const ITERATIONS_PER_MS_MAX = 1000;

/** The numbers of one start of a shard. */
export class ShardIterations {
  readonly group: GroupIterations;
  /** The time of the restart, or 0 for the shard's first start. */
  readonly fromMs: number;
  readonly #stripe: Stripe;
  /** By endpoint index, how many of its numbers are taken. */
  readonly #taken = new Map<number, number>();
  /** By limit, the first endpoint that may have a number left below it. */
  readonly #lenders = new Map<number, number>();
  #unplanned: number;

  constructor(group: GroupIterations, stripe: Stripe, fromMs: number) {
    this.group = group;
    this.fromMs = Math.ceil(fromMs);
    this.#stripe = stripe;
    this.#unplanned = this.fromMs * ITERATIONS_PER_MS_MAX;
  }

  /** Returns the endpoint's next planned number, or undefined if it has none below `limit`. */
  takeOwn(endpointIndex: number, limit: number): number | undefined {
    const { endpointCount } = this.group;
    if (this.fromMs > 0 || endpointIndex >= endpointCount) return undefined;
    const taken = this.#taken.get(endpointIndex) ?? 0;
    const number = endpointIndex + taken * endpointCount;
    if (number >= limit) return undefined;
    this.#taken.set(endpointIndex, taken + 1);
    return number;
  }

  /** Takes a number below `limit` from any endpoint of the shard. */
  lend(limit: number): number | undefined {
    const { stripe, stripes } = this.#stripe;
    for (let lender = this.#lenders.get(limit) ?? stripe; lender < this.group.endpointCount; lender += stripes) {
      const number = this.takeOwn(lender, limit);
      if (number !== undefined) return number;
      this.#lenders.set(limit, lender + stripes);
    }
    return undefined;
  }

  takeUnplanned(): number {
    return UNPLANNED_FIRST + this.#stripe.stripe + this.#stripe.stripes * this.#unplanned++;
  }
}

const greatestCommonDivisor = (a: number, b: number): number => (b === 0 ? a : greatestCommonDivisor(b, a % b));

/** The numbers and rows of one group in one worker. */
export class GroupIterations {
  readonly options: ValidGroup;
  readonly run: RunValues;
  /** Whether each iteration takes a new data row. */
  readonly takesRows: boolean;
  readonly #countEndpoints: () => number;
  /** Shards that have numbers to lend. No other worker ever uses the planned numbers of a shard that first started here. */
  readonly #shards: ShardIterations[] = [];
  #endpointCount = 0;
  #shuffled: Uint32Array | null = null;

  constructor(options: ValidGroup, run: RunValues, countEndpoints: () => number) {
    this.options = options;
    this.run = run;
    this.takesRows = options.data?.perIteration !== undefined;
    this.#countEndpoints = countEndpoints;
  }

  get endpointCount(): number {
    this.#endpointCount ||= Math.max(1, this.#countEndpoints());
    return this.#endpointCount;
  }

  startShard(stripe: Stripe, fromMs: number): ShardIterations {
    const shard = new ShardIterations(this, stripe, fromMs);
    if (fromMs === 0) this.#shards.push(shard);
    return shard;
  }

  /**
   * Returns the endpoint's next number. Once it has used its own numbers below `total` or below the number of unique rows,
   * it takes those of the worker's other endpoints. Returns undefined if no unique row is left.
   */
  take(shard: ShardIterations, endpointIndex: number, total: number): number | undefined {
    const { dataRowCount } = this.options;
    const limit = Math.min(total, dataRowCount ?? UNPLANNED_FIRST);
    const number = this.#takeBelow(shard, endpointIndex, limit);
    // More than `total` iterations run only after a restart.
    return number ?? (dataRowCount === undefined ? shard.takeUnplanned() : this.#takeBelow(shard, endpointIndex, dataRowCount));
  }

  #takeBelow(shard: ShardIterations, endpointIndex: number, limit: number): number | undefined {
    let number = shard.takeOwn(endpointIndex, limit);
    if (limit < UNPLANNED_FIRST)
      for (let at = 0; number === undefined && at < this.#shards.length; at++) number = this.#shards[at]?.lend(limit);
    return number;
  }

  /** Returns the index of an iteration's row. */
  rowOf(number: number): number {
    const { data, dataRowFirst, index } = this.options;
    const rowCount = data?.rows.length ?? 1;
    const isRandom = data?.perIteration === 'random';
    if (data?.unique) return isRandom ? (this.#shuffledRows(rowCount)[dataRowFirst + number] as number) : dataRowFirst + number;
    if (isRandom) return keyedRng(this.run.seed, index, ROW_KEY, number / 2 ** 32, number).below(rowCount);
    // After each period, every endpoint would get its earlier rows again, and with as many rows as endpoints always the same one.
    const period = (rowCount / greatestCommonDivisor(rowCount, this.endpointCount)) * this.endpointCount;
    return (number + Math.floor(number / period)) % rowCount;
  }

  /** A Fisher-Yates shuffle that is the same for all groups and nodes. */
  #shuffledRows(rowCount: number): Uint32Array {
    if (this.#shuffled !== null) return this.#shuffled;
    const rng = keyedRng(this.run.seed, ROW_KEY);
    this.#shuffled = new Uint32Array(rowCount);
    for (let row = 0; row < rowCount; row++) {
      const other = rng.below(row + 1);
      this.#shuffled[row] = this.#shuffled[other] as number;
      this.#shuffled[other] = row;
    }
    return this.#shuffled;
  }
}

const ROW_KEY = 0x726f7773;

type SessionOwner = ValueOwner & { readonly planned: PlannedSession; readonly values: Readonly<Record<string, string>> };

/** The iterations of one session. A number is taken only when it is needed, so a scenario that uses none pays nothing. */
export class SessionValueSource extends BaseValueSource implements SessionIterations {
  readonly #shard: ShardIterations;
  readonly #owner: SessionOwner;
  #started = 0;
  #number: number | undefined;
  #total = Number.POSITIVE_INFINITY;

  constructor(shard: ShardIterations, owner: SessionOwner) {
    super(shard.group.run, owner);
    this.#shard = shard;
    this.#owner = owner;
  }

  get count(): number {
    return Math.max(0, this.#started - 1);
  }

  get number(): number {
    this.#number ??= this.#take() ?? this.#shard.takeUnplanned();
    return this.#number;
  }

  next(total = Number.POSITIVE_INFINITY): boolean {
    const { group } = this.#shard;
    this.#started++;
    this.#total = total;
    this.resetIteration();
    this.#number = group.takesRows ? this.#take() : undefined;
    if (!group.takesRows) return true;
    if (this.#number === undefined) return this.#reportExhausted();
    const { values } = this.#owner;
    addDataRow(values, group.options, group.rowOf(this.#number));
    for (const column of group.options.data?.columns ?? []) this.#owner.noteValue?.(`data.${column}`, values[`data.${column}`] as string);
    return true;
  }

  protected randomKey(): readonly number[] {
    const { groupIndex, endpointIndex, sessionIndex } = this.#owner.planned;
    return this.#started === 0 ? [groupIndex, endpointIndex, sessionIndex, this.#shard.fromMs] : [groupIndex, this.number];
  }

  #take(): number | undefined {
    return this.#shard.group.take(this.#shard, this.#owner.planned.endpointIndex, this.#total);
  }

  #reportExhausted(): false {
    const { group, fromMs } = this.#shard;
    const remedy =
      fromMs > 0
        ? 'its shard was restarted, and the rows that the shard had before are not used again'
        : 'add rows, limit the run with `iterations`, or remove `unique`';
    this.#owner.reportGeneratorError(
      'data-exhausted',
      `an endpoint ended because ${group.options.data?.file} has no unique row left for it: ${remedy}`,
    );
    return false;
  }
}
