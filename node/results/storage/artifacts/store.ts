// The interface of an artifact store, which holds the logs, windows and captures of a run and from which the report can
// be rebuilt (P6). Every node uploads directly, so no single node carries all the data. Each object has its SHA-256 as
// custom metadata, because most S3-compatible stores verify nothing: an upload is confirmed only when the store reports
// that size and hash, and downloads are verified. Expected failures are returned as values whose cause shows whether a
// retry can help; test/compliance/artifact-store.ts runs one suite against all implementations.

import type { Problem } from '../../../base/errors.ts';

export type StoreCause = keyof typeof CODES;

export interface StoreProblem extends Problem {
  readonly cause: StoreCause;
}

export type StoreResult<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly problems: readonly StoreProblem[] };

export const storeOk = <T>(value: T): StoreResult<T> => ({ ok: true, value });
export const storeFailure = (cause: StoreCause, message: string, hint: string): { ok: false; problems: readonly StoreProblem[] } => ({
  ok: false,
  problems: [{ cause, code: CODES[cause], message, hint }],
});

const CODES = {
  aborted: 'QUILT_STORE_ABORTED',
  'bucket-missing': 'QUILT_STORE_BUCKET_MISSING',
  'clock-skew': 'QUILT_STORE_CLOCK_SKEW',
  corrupt: 'QUILT_STORE_CORRUPT',
  credentials: 'QUILT_STORE_CREDENTIALS',
  denied: 'QUILT_STORE_DENIED',
  full: 'QUILT_STORE_FULL',
  invalid: 'QUILT_STORE_INVALID',
  'local-file': 'QUILT_STORE_LOCAL_FILE',
  'not-found': 'QUILT_STORE_NOT_FOUND',
  slow: 'QUILT_STORE_SLOW',
  'store-fault': 'QUILT_STORE_FAULT',
  throttled: 'QUILT_STORE_THROTTLED',
  unreachable: 'QUILT_STORE_UNREACHABLE',
  'wrong-endpoint': 'QUILT_STORE_WRONG_ENDPOINT',
} as const;

/** Causes that are likely to be transient. The others need operator action. The uploader keeps the file in both cases. */
const TRANSIENT_CAUSES: ReadonlySet<StoreCause> = new Set<StoreCause>(['corrupt', 'slow', 'store-fault', 'throttled', 'unreachable']);
export const isTransientStoreProblem = ({ cause }: StoreProblem): boolean => TRANSIENT_CAUSES.has(cause);

export interface ArtifactInfo extends ListedArtifact {
  /** Lowercase hex, or null if the object was not uploaded by this program. */
  readonly sha256: string | null;
}

export interface ListedArtifact {
  readonly key: string;
  readonly sizeBytes: number;
}

export interface ArtifactPage {
  readonly items: readonly ListedArtifact[];
  /** Pass this as `after` to get the next page. Null on the last page. */
  readonly next: string | null;
}

export interface PutOptions {
  readonly signal: AbortSignal;
  /** Hash of the file, if already known. Otherwise the file is read an extra time to compute it. */
  readonly sha256?: string;
  /** Receives log messages, such as why an upload was resumed or restarted. */
  readonly onNote?: (note: string) => void;
}

/** An upload that the store has confirmed. */
export interface PutReceipt extends ArtifactInfo {
  readonly sha256: string;
  /** Bytes reused from an interrupted upload. */
  readonly resumedBytes: number;
}

/** Keys must pass `validateKey` (address.ts). Every call ends with the cause 'aborted' soon after `signal` aborts. */
export interface ArtifactStore {
  /** The address as the operator wrote it, without credentials. */
  readonly address: string;
  /**
   * Uploads a file, replacing any existing object. An interrupted upload leaves nothing under the key, and may leave a
   * file `${path}.upload` from which the next attempt resumes.
   */
  putFile(key: string, path: string, options: PutOptions): Promise<StoreResult<PutReceipt>>;
  /** Downloads an object atomically: the file appears only when it is complete and verified. */
  getFile(key: string, path: string, signal: AbortSignal): Promise<StoreResult<ArtifactInfo>>;
  /** Returns null if the object does not exist. */
  head(key: string, signal: AbortSignal): Promise<StoreResult<ArtifactInfo | null>>;
  /**
   * Lists the keys that begin with `prefix`, in sorted order. A page holds at most `limit` keys (default and maximum:
   * LIST_PAGE_MAX). Pass '' as `after` for the first page.
   */
  list(prefix: string, after: string, signal: AbortSignal, limit?: number): Promise<StoreResult<ArtifactPage>>;
  /** Succeeds even if the object does not exist. */
  delete(key: string, signal: AbortSignal): Promise<StoreResult<null>>;
  /** Writes, reads and deletes a small object. Returns every problem found, each with a hint, or an empty list if the store works. */
  check(signal: AbortSignal): Promise<readonly StoreProblem[]>;
  close(): void;
}

export const LIST_PAGE_MAX = 1000;

/** The subset of the runtime's clock that artifact collection needs. */
export interface ArtifactClock {
  /** Monotonic time in milliseconds. */
  readonly nowMs: () => number;
  /** Calls `callback` once after about `ms`. Returns a function that cancels the timer. */
  readonly after: (ms: number, callback: () => void) => () => void;
}

/** Resolves after about `ms`, or immediately when `signal` aborts. */
export function abortableDelay(clock: ArtifactClock, ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted || ms <= 0) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      signal.removeEventListener('abort', end);
      resolve();
    };
    const cancel = clock.after(ms, end);
    signal.addEventListener('abort', end);
  });
}
