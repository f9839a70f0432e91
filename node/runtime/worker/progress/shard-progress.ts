// Records how far each endpoint of a shard has come, as three integers: its latest session, the iterations that this session
// has begun, and the iteration numbers (and so data rows) that it has used. A checkpoint holds them as compressed columns.
// Neighboring endpoints have similar values, so it takes from a few bytes in all to about three for each endpoint.

import { constants, deflateRawSync, inflateRawSync } from 'node:zlib';
import { tryOr } from '../../../base/errors.ts';
import type { Stripe } from '../../../plan/endpoint-sessions.ts';
import type { PlannedSession } from '../../../plan/plan-types.ts';

export type SessionKey = Pick<PlannedSession, 'endpointIndex' | 'sessionIndex'>;

/** Upper bounds on the work that restarts have affected, in iterations, or in sessions for a type without iterations. */
export interface WorkDeviation {
  repeated: number;
  skipped: number;
  interrupted: number;
  /** Unique rows that were given up, although the work can continue with others. */
  discarded: number;
}

export const noDeviation = (): WorkDeviation => ({ repeated: 0, skipped: 0, interrupted: 0, discarded: 0 });

/** The deviation, `isRenumbered` and `yieldedAtMs`, as 64-bit floats. */
const HEADER_BYTES = 48;
const BYTES_PER_ENDPOINT = 12;
/** Limits what another node's checkpoint can make a worker allocate. */
const ENDPOINTS_MAX = 8_000_000;

function grown(column: Uint32Array, length: number): Uint32Array {
  const copy = new Uint32Array(length);
  copy.set(column);
  return copy;
}

export class ShardProgress {
  readonly stripe: Stripe;
  /** Set after a crash, since when the planned iteration numbers may have been used already. */
  isRenumbered = false;
  /** While the shard moves to a joiner: when it stopped starting work, from T0. */
  yieldedAtMs: number | null = null;
  /** Whether counted work was done since the last checkpoint. */
  hasChanged = false;
  /** Iterations that have begun and not ended. */
  inFlight = 0;
  /** 2s + 1 once session s has started, and 2s + 2 once it has ended. */
  #stages: Uint32Array = new Uint32Array(0);
  #iterations: Uint32Array = new Uint32Array(0);
  #numbers: Uint32Array = new Uint32Array(0);
  #length = 0;

  constructor(stripe: Stripe) {
    this.stripe = stripe;
  }

  /** The number of endpoints on record. */
  get length(): number {
    return this.#length;
  }

  hasStarted({ endpointIndex, sessionIndex }: SessionKey): boolean {
    return this.#stageOf(endpointIndex) > 2 * sessionIndex;
  }

  hasEnded({ endpointIndex, sessionIndex }: SessionKey): boolean {
    return this.#stageOf(endpointIndex) > 2 * sessionIndex + 1;
  }

  *startedEndpoints(): Generator<number> {
    const { stripe, stripes } = this.stripe;
    for (let position = 0; position < this.#length; position++) if (this.#stages[position] !== 0) yield stripe + position * stripes;
  }

  /** Returns true if this is the first session of its endpoint to start. */
  startSession(session: SessionKey): boolean {
    if (this.hasStarted(session)) return false;
    const position = this.#reserve(session.endpointIndex);
    const isFirst = this.#stages[position] === 0;
    this.#stages[position] = 2 * session.sessionIndex + 1;
    this.#iterations[position] = 0;
    return isFirst;
  }

  endSession(session: SessionKey): void {
    if (this.hasEnded(session)) return;
    const position = this.#reserve(session.endpointIndex);
    this.#stages[position] = 2 * session.sessionIndex + 2;
    this.#iterations[position] = 0;
    this.hasChanged = true;
  }

  /** Returns the iterations that a session has begun, or 0 unless it is in progress. */
  iterationsOf({ endpointIndex, sessionIndex }: SessionKey): number {
    return this.#stageOf(endpointIndex) === 2 * sessionIndex + 1 ? (this.#iterations[this.#positionOf(endpointIndex)] ?? 0) : 0;
  }

  setIterations(endpointIndex: number, count: number): void {
    const position = this.#reserve(endpointIndex);
    this.#iterations[position] = count;
  }

  numbersOf(endpointIndex: number): number {
    return this.#numbers[this.#positionOf(endpointIndex)] ?? 0;
  }

  setNumbers(endpointIndex: number, count: number): void {
    const position = this.#reserve(endpointIndex);
    this.#numbers[position] = count;
  }

  /** `deviation` is what the next owner must report in addition to its own findings. */
  encode({ repeated, skipped, interrupted, discarded }: WorkDeviation): Uint8Array {
    const counts = [repeated, skipped, interrupted + this.inFlight, discarded];
    const header = Float64Array.of(...counts, Number(this.isRenumbered), this.yieldedAtMs ?? -1);
    const parts = [header, ...[this.#stages, this.#iterations, this.#numbers].map((column) => column.subarray(0, this.#length))];
    const bytes = Buffer.concat(parts.map(({ buffer, byteLength }) => new Uint8Array(buffer, 0, byteLength)));
    return new Uint8Array(deflateRawSync(bytes, { level: constants.Z_BEST_SPEED }));
  }

  /** Loads a checkpoint's data, and returns its deviation. Returns null and changes nothing if the data is malformed. */
  restore(data: Uint8Array): WorkDeviation | null {
    if (data.byteLength === 0) return noDeviation();
    const buffer = inflated(data);
    const length = (buffer.byteLength - HEADER_BYTES) / BYTES_PER_ENDPOINT;
    if (length < 0 || !Number.isInteger(length)) return null;
    const header = new Float64Array(buffer.slice(0, HEADER_BYTES));
    const [repeated = 0, skipped = 0, interrupted = 0, discarded = 0, isRenumbered, yieldedAtMs = -1] = header;
    if (![repeated, skipped, interrupted, discarded].every((count) => Number.isSafeInteger(count) && count >= 0)) return null;
    const columns = new Uint32Array(buffer, HEADER_BYTES);
    this.#stages = columns.slice(0, length);
    this.#iterations = columns.slice(length, 2 * length);
    this.#numbers = columns.slice(2 * length);
    this.#length = length;
    this.isRenumbered = isRenumbered === 1;
    this.yieldedAtMs = yieldedAtMs >= 0 ? yieldedAtMs : null;
    return { repeated, skipped, interrupted, discarded };
  }

  #positionOf(endpointIndex: number): number {
    return Math.floor(endpointIndex / this.stripe.stripes);
  }

  #stageOf(endpointIndex: number): number {
    return this.#stages[this.#positionOf(endpointIndex)] ?? 0;
  }

  /** Returns the endpoint's position. It may replace the columns. */
  #reserve(endpointIndex: number): number {
    const position = this.#positionOf(endpointIndex);
    if (position < this.#length) return position;
    this.#length = position + 1;
    if (position < this.#stages.length) return position;
    this.#stages = grown(this.#stages, 2 * this.#length);
    this.#iterations = grown(this.#iterations, 2 * this.#length);
    this.#numbers = grown(this.#numbers, 2 * this.#length);
    return position;
  }
}

/** Malformed data gives an empty buffer. */
const inflated = (data: Uint8Array): ArrayBuffer =>
  tryOr(new ArrayBuffer(0), () => new Uint8Array(inflateRawSync(data, { maxOutputLength: ENDPOINTS_MAX * BYTES_PER_ENDPOINT })).buffer);
