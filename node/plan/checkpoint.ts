// The checkpoint from which a shard resumes, on another node or on its own. Workers write and read its data
// (runtime/worker/progress), and the core only carries it (core/progress).

export interface Checkpoint {
  /** When it was taken, in ms from T0. */
  readonly atMs: number;
  /** True if the shard is known to have done nothing since. */
  readonly isFinal: boolean;
  readonly data: Uint8Array;
}

export const NOT_STARTED: Checkpoint = { atMs: 0, isFinal: true, data: new Uint8Array(0) };
export const UNKNOWN_PROGRESS: Checkpoint = { ...NOT_STARTED, isFinal: false };

/** A checkpoint must fit in a log entry. It takes a few bytes for each endpoint at most. */
export const CHECKPOINT_BYTES_MAX = 896 * 1024;
