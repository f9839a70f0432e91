// Numbers the iterations of a group and gives them their data rows, without any communication between nodes. Of N planned
// endpoints, endpoint i owns the numbers i, i + N, i + 2N and so on, whichever node runs it. A group's shared
// `iterations` are the numbers below their total: an endpoint brings its part to the worker when it first starts, and
// borrows from the others once it has used it. After a crash, a shard cannot know how far its endpoints had counted, so it
// continues with a range of large numbers that depends on the time of the restart.

import type { IterationPlan, LeaveReason, SessionIterations } from '../../api/endpoint.ts';
import { BaseValueSource, type RunValues, type ValueOwner } from '../../api/value-source.ts';
import { keyedRng } from '../../base/rng.ts';
import { tableSharesOf } from '../../plan/data-rows.ts';
import type { Stripe } from '../../plan/endpoint-sessions.ts';
import type { DurationDistribution } from '../../plan/option-schemas.ts';
import type { PlannedSession } from '../../plan/plan-types.ts';
import type { DataTable, TableShare, ValidGroup } from '../../plan/scenario-types.ts';
import { addDataRow } from '../../plan/substitute.ts';
import { type SessionKey, ShardProgress, type WorkDeviation } from './progress/shard-progress.ts';

/** The first number of renumbered shards and of endpoints that a scale command added. */
const UNPLANNED_FIRST = 1e12;
/** More iterations than one shard can start in a millisecond. The numbers stay exact for a week with 4,096 shards. */
const ITERATIONS_PER_MS_MAX = 1000;

const shortestMsOf = (duration: DurationDistribution): number =>
  'ms' in duration ? duration.ms : 'minMs' in duration ? duration.minMs : 0;

export interface GroupWork extends IterationPlan {
  /** False if the unit of work is a whole session. */
  readonly iterates: boolean;
}

/** The numbers of one start of a shard. */
export class ShardIterations {
  readonly group: GroupIterations;
  /** The time of the restart, or 0 for the shard's first start. */
  readonly fromMs: number;
  readonly progress: ShardProgress;
  /** The shared iterations that its endpoints have brought and that have not been taken. */
  sharedLeft = 0;
  /** The endpoints that may have some of those. */
  readonly #contributors: number[] = [];
  /** The first endpoint that may have a unique row left. */
  #lender: number;
  #unplanned: number;

  constructor(group: GroupIterations, stripe: Stripe, fromMs: number) {
    this.group = group;
    this.fromMs = Math.ceil(fromMs);
    this.progress = new ShardProgress(stripe);
    this.#lender = stripe.stripe;
    this.#unplanned = this.fromMs * ITERATIONS_PER_MS_MAX;
  }

  restore(data: Uint8Array): WorkDeviation | null {
    const deviation = this.progress.restore(data);
    for (const endpointIndex of this.progress.startedEndpoints()) this.#contribute(endpointIndex);
    return deviation;
  }

  startSession(session: SessionKey): void {
    if (this.progress.startSession(session)) this.#contribute(session.endpointIndex);
  }

  /** Returns the endpoint's next planned number, or undefined if it has none below `limit`. */
  takeOwn(endpointIndex: number, limit: number): number | undefined {
    const { endpointCount, options } = this.group;
    const number = endpointIndex + this.progress.numbersOf(endpointIndex) * endpointCount;
    if (endpointIndex >= endpointCount || number >= limit) return undefined;
    this.#use(endpointIndex, 1);
    // The number of a unique row is never in doubt, because a crash discards those that were.
    return this.progress.isRenumbered && options.dataRowCount === undefined ? this.takeUnplanned() : number;
  }

  /** Takes a number below `limit` from any endpoint of the shard. */
  lend(limit: number): number | undefined {
    for (; this.#contributors.length > 0; this.#contributors.pop()) {
      const number = this.takeOwn(this.#contributors.at(-1) as number, limit);
      if (number !== undefined) return number;
    }
    // A shard that has not started can move to a joiner without a checkpoint.
    if (this.group.work.total !== undefined || this.progress.length === 0) return undefined;
    for (; this.#lender < this.group.endpointCount; this.#lender += this.progress.stripe.stripes) {
      const number = this.takeOwn(this.#lender, limit);
      if (number !== undefined) return number;
    }
    return undefined;
  }

  /** Gives up the endpoint's remaining numbers below `limit`, and returns how many there were. */
  discardNumbers(endpointIndex: number, limit: number): number {
    const count = this.#numbersLeft(endpointIndex, limit);
    this.#use(endpointIndex, count);
    return count;
  }

  takeUnplanned(): number {
    const { stripe, stripes } = this.progress.stripe;
    return UNPLANNED_FIRST + stripe + stripes * this.#unplanned++;
  }

  /** Endpoints that a scale command adds have no numbers, and help with what is left. */
  #numbersLeft(endpointIndex: number, limit: number): number {
    const { endpointCount } = this.group;
    if (endpointIndex >= endpointCount) return 0;
    return Math.max(0, Math.ceil((limit - endpointIndex) / endpointCount) - this.progress.numbersOf(endpointIndex));
  }

  #use(endpointIndex: number, count: number): void {
    const { progress, group } = this;
    progress.setNumbers(endpointIndex, progress.numbersOf(endpointIndex) + count);
    progress.hasChanged ||= group.isCounted;
    if (group.work.total !== undefined) this.#addShared(-count);
  }

  #contribute(endpointIndex: number): void {
    const { total } = this.group.work;
    if (total === undefined) return;
    const count = this.#numbersLeft(endpointIndex, total);
    if (count > 0) this.#contributors.push(endpointIndex);
    this.#addShared(count);
  }

  #addShared(count: number): void {
    this.sharedLeft += count;
    this.group.addShared(count);
  }
}

export interface GroupIterationsInit {
  readonly options: ValidGroup;
  readonly work: GroupWork;
  readonly run: RunValues;
  readonly countEndpoints: () => number;
  /** Receives the number of shared iterations that have not started in this worker. */
  readonly unstartedGauge: { set(count: number): void } | null;
}

const greatestCommonDivisor = (a: number, b: number): number => (b === 0 ? a : greatestCommonDivisor(b, a % b));

/** The numbers and rows of one group in one worker. */
export class GroupIterations {
  readonly options: ValidGroup;
  readonly run: RunValues;
  /** Whether each iteration takes a new data row. */
  readonly takesRows: boolean;
  /** The tables from which it does. */
  readonly tables: readonly TableShare[];
  readonly work: GroupWork;
  /** Whether it matters which iterations ran, and not just that the endpoints were busy. */
  readonly isCounted: boolean;
  /** The shared iterations that the worker's endpoints can take. */
  sharedLeft = 0;
  readonly #countEndpoints: () => number;
  readonly #unstartedGauge: GroupIterationsInit['unstartedGauge'];
  /** Shards that can lend their numbers, because no other worker has their progress. */
  readonly #open = new Set<ShardIterations>();
  /** By stripe, the shared iterations that closed shards had left. */
  readonly #leftovers = new Map<number, number>();
  #unstarted = 0;
  #endpointCount = 0;
  readonly #shuffled = new Map<DataTable, Uint32Array>();

  constructor({ options, work, run, countEndpoints, unstartedGauge }: GroupIterationsInit) {
    this.options = options;
    this.work = work;
    this.run = run;
    this.tables = tableSharesOf(options).filter(({ data }) => data.perIteration !== undefined);
    this.takesRows = this.tables.length > 0;
    this.isCounted = this.takesRows || (work.total ?? work.perSession) !== undefined;
    this.#countEndpoints = countEndpoints;
    this.#unstartedGauge = unstartedGauge;
  }

  get endpointCount(): number {
    this.#endpointCount ||= Math.max(1, this.#countEndpoints());
    return this.#endpointCount;
  }

  startShard(stripe: Stripe, fromMs: number): ShardIterations {
    const shard = new ShardIterations(this, stripe, fromMs);
    this.forgetLeftover(stripe);
    this.#open.add(shard);
    return shard;
  }

  /** The shard's progress does not change after this. */
  closeShard(shard: ShardIterations): void {
    this.#open.delete(shard);
    this.sharedLeft -= shard.sharedLeft;
    this.#leftovers.set(shard.progress.stripe.stripe, shard.sharedLeft);
  }

  /** Call if a closed shard continues, here or elsewhere. Otherwise, the summary reports what it had left. */
  forgetLeftover({ stripe }: Stripe): void {
    const count = this.#leftovers.get(stripe) ?? 0;
    this.#leftovers.delete(stripe);
    if (count > 0) this.#addUnstarted(-count);
  }

  addShared(count: number): void {
    this.sharedLeft += count;
    this.#addUnstarted(count);
  }

  #addUnstarted(count: number): void {
    this.#unstarted += count;
    this.#unstartedGauge?.set(this.#unstarted);
  }

  /**
   * Returns the endpoint's next number. Once it has used its own shared iterations or unique rows, it takes those of the
   * worker's other endpoints, and returns undefined if they have none either.
   */
  take(shard: ShardIterations, endpointIndex: number): number | undefined {
    const limit = this.work.total ?? this.options.dataRowCount;
    if (limit === undefined) return shard.takeOwn(endpointIndex, UNPLANNED_FIRST) ?? shard.takeUnplanned();
    const own = shard.takeOwn(endpointIndex, limit) ?? shard.lend(limit);
    if (own !== undefined) return own;
    for (const lender of this.#open) {
      const number = lender.lend(limit);
      if (number !== undefined) return number;
    }
    return undefined;
  }

  /** Returns the index of an iteration's row. */
  rowOf({ data, dataRowFirst }: TableShare, number: number): number {
    const rowCount = data.rows.length;
    const isRandom = data.perIteration === 'random';
    if (data.unique) return isRandom ? (this.#shuffledRows(data)[dataRowFirst + number] as number) : dataRowFirst + number;
    if (isRandom) return keyedRng(this.run.seed, this.options.index, rowKeyOf(data), number / 2 ** 32, number).below(rowCount);
    // After each period, every endpoint would get its earlier rows again, and with as many rows as endpoints always the same one.
    const period = (rowCount / greatestCommonDivisor(rowCount, this.endpointCount)) * this.endpointCount;
    return (number + Math.floor(number / period)) % rowCount;
  }

  /** A Fisher-Yates shuffle that is the same for all groups and nodes. */
  #shuffledRows(table: DataTable): Uint32Array {
    const known = this.#shuffled.get(table);
    if (known !== undefined) return known;
    const rng = keyedRng(this.run.seed, rowKeyOf(table));
    const shuffled = new Uint32Array(table.rows.length);
    for (let row = 0; row < shuffled.length; row++) {
      const other = rng.below(row + 1);
      shuffled[row] = shuffled[other] as number;
      shuffled[other] = row;
    }
    this.#shuffled.set(table, shuffled);
    return shuffled;
  }
}

const ROW_KEY = 0x726f7773;
const rowKeyOf = ({ randomKey = 0 }: DataTable): number => ROW_KEY + randomKey;

type SessionOwner = ValueOwner & {
  readonly planned: PlannedSession;
  readonly values: Readonly<Record<string, string>>;
  readonly leaving?: LeaveReason | null;
  readonly isHandingOver: boolean;
  onIterationEnd(): void;
};

/** The iterations of one session. A number is taken only when it is needed, so a scenario that uses none pays nothing. */
export class SessionValueSource extends BaseValueSource implements SessionIterations {
  isInFlight = false;
  /** The row of the leading table. Undefined unless each iteration takes its own row. */
  dataRow: number | undefined;
  readonly #shard: ShardIterations;
  readonly #owner: SessionOwner;
  /** Includes the iterations before the shard moved. */
  #started: number;
  #hasIterated = false;
  #number: number | undefined;

  constructor(shard: ShardIterations, owner: SessionOwner) {
    super(shard.group.run, owner);
    this.#shard = shard;
    this.#owner = owner;
    this.#started = shard.group.work.iterates ? shard.progress.iterationsOf(owner.planned) : 0;
  }

  get count(): number {
    return Math.max(0, this.#started - 1);
  }

  get number(): number {
    // Outside an iteration, taking a planned number would use up a shared iteration.
    const isShared = this.#shard.group.work.total !== undefined;
    this.#number ??= (isShared ? undefined : this.#take()) ?? this.#shard.takeUnplanned();
    return this.#number;
  }

  get left(): number {
    const { work, sharedLeft } = this.#shard.group;
    return work.total === undefined ? (work.perSession ?? Number.POSITIVE_INFINITY) - this.#started : sharedLeft;
  }

  /** The end of a session always cuts a user who loops, and a ramp-down can come at any time, so neither says anything about the target. */
  get mustFinish(): boolean {
    if (this.#owner.leaving !== 'leave') return false;
    const { work, options } = this.#shard.group;
    const isWorkFixed = (work.total ?? work.perSession) !== undefined;
    if (options.stay === null) return isWorkFixed;
    const { startMs, stopMs } = this.#owner.planned;
    const hadWholeStay = options.load.unit === 'rate' || Math.ceil(stopMs - startMs) >= shortestMsOf(options.stay);
    const isFirst = this.#started === 1;
    return hadWholeStay && (isFirst || work.perSession !== undefined);
  }

  next(): boolean {
    const { group, progress } = this.#shard;
    const isShared = group.work.total !== undefined;
    if (isShared && group.sharedLeft === 0) return false;
    this.resetIteration();
    this.#number = group.takesRows || isShared ? this.#take() : undefined;
    if (group.takesRows && this.#number === undefined) return this.#reportExhausted();
    this.#hasIterated = true;
    progress.setIterations(this.#owner.planned.endpointIndex, ++this.#started);
    progress.hasChanged ||= group.isCounted;
    if (group.work.iterates && !this.isInFlight) {
      this.isInFlight = true;
      progress.inFlight++;
    }
    if (group.takesRows) for (const share of group.tables) this.#takeRow(share);
    return true;
  }

  #takeRow(share: TableShare): void {
    const { group } = this.#shard;
    const { values } = this.#owner;
    const row = group.rowOf(share, this.number);
    if (share.data === group.options.data) this.dataRow = row;
    addDataRow(values, share.data, row);
    for (const column of share.data.columns) this.#owner.noteValue?.(`data.${column}`, values[`data.${column}`] as string);
  }

  end(): void {
    if (!this.isInFlight) return;
    const { group, progress } = this.#shard;
    this.isInFlight = false;
    progress.inFlight--;
    progress.hasChanged ||= group.isCounted;
    this.#owner.onIterationEnd();
  }

  drop(countMax: number): number {
    const { total, perSession } = this.#shard.group.work;
    // The next owner of the shard runs them.
    if (this.#owner.isHandingOver && (total ?? perSession) !== undefined) return 0;
    const count = Math.min(countMax, this.left);
    if (total === undefined) return count;
    for (let dropped = 0; dropped < count; dropped++) this.#take();
    return count;
  }

  protected randomKey(): readonly number[] {
    const { groupIndex, endpointIndex, sessionIndex } = this.#owner.planned;
    return this.#hasIterated ? [groupIndex, this.number] : [groupIndex, endpointIndex, sessionIndex, this.#shard.fromMs];
  }

  #take(): number | undefined {
    return this.#shard.group.take(this.#shard, this.#owner.planned.endpointIndex);
  }

  #reportExhausted(): false {
    const { group, progress } = this.#shard;
    const remedy = progress.isRenumbered
      ? 'its shard was restarted, and the rows that the shard had before are not used again'
      : 'add rows, limit the run with `iterations`, or remove `unique`';
    this.#owner.reportGeneratorError(
      'data-exhausted',
      `an endpoint ended because ${group.options.data?.file} has no unique row left for it: ${remedy}`,
    );
    return false;
  }
}
