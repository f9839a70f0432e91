// The messages with which the seed fetches server logs from a scout. The scout keeps each batch of lines until a later
// request acknowledges it, so a lost response costs nothing and repeats nothing.

import { decodeCbor } from '../../../base/binary/fast-cbor.ts';
import { bytesOf, fields, flagShape, integerOf, listShape, numberShape, type Shape, textOf } from '../../../base/binary/shape-check.ts';
import { orNull } from '../../../base/results.ts';

/** Maximum size of the text of a batch. Masking it holds the seed's main thread for some milliseconds. */
export const BATCH_BYTES_MAX = 256 * 1024;
export const BATCHES_PER_RESPONSE_MAX = 256;
export const PROBLEM_LENGTH_MAX = 500;
const LOGS_MAX = 32;
const PROBLEMS_MAX = 16;

export interface LogRequest {
  /** The `session` of the previous response. In another session, `receivedCount` does not apply. */
  readonly session: number;
  /** The number of batches that the seed has stored. */
  readonly receivedCount: number;
  /** The run is over, so the scout reads its logs for the last time. */
  readonly isLast: boolean;
}

export interface LogBatch {
  readonly log: string;
  /** When the scout read the lines. */
  readonly atSwarmMs: number;
  /** UTF-8 lines that are separated by line feeds, compressed with zstd. */
  readonly data: Uint8Array;
}

export interface LogStatus {
  readonly name: string;
  readonly problems: readonly string[];
}

export interface LogResponse {
  /** Differs after a restart of the scout. */
  readonly session: number;
  /** The number of batches that precede those of this response. */
  readonly firstIndex: number;
  readonly batches: readonly LogBatch[];
  /** Empty if the host has released no log. */
  readonly logs: readonly LogStatus[];
  /** Further batches are waiting. */
  readonly hasMore: boolean;
  /** The scout has stopped reading, and all its batches are acknowledged. */
  readonly isComplete: boolean;
}

const count = integerOf(0, Number.MAX_SAFE_INTEGER);
/** The name becomes a file name. */
const logName: Shape = (value) => typeof value === 'string' && /^[A-Za-z_][\w.-]{0,63}$/.test(value);

const requestShape = fields<LogRequest>({ session: count, receivedCount: count, isLast: flagShape });
const responseShape = fields<LogResponse>({
  session: count,
  firstIndex: count,
  batches: listShape(
    fields<LogBatch>({ log: logName, atSwarmMs: numberShape, data: bytesOf(1, 2 * BATCH_BYTES_MAX) }),
    BATCHES_PER_RESPONSE_MAX,
  ),
  logs: listShape(fields<LogStatus>({ name: logName, problems: listShape(textOf(PROBLEM_LENGTH_MAX), PROBLEMS_MAX) }), LOGS_MAX),
  hasMore: flagShape,
  isComplete: flagShape,
});

function decode<T>(bytes: Uint8Array, shape: Shape): T | null {
  const value = orNull(() => decodeCbor(bytes));
  return shape(value) ? (value as T) : null;
}

/** These return null for a malformed message. */
export const decodeLogRequest = (bytes: Uint8Array): LogRequest | null => decode(bytes, requestShape);
export const decodeLogResponse = (bytes: Uint8Array): LogResponse | null => decode(bytes, responseShape);
