// Uploads finished files with limited concurrency, and notifies the owner only after the store has confirmed a file.
// Retries are unlimited and use exponential backoff with jitter: files stay on disk while the store is down, slow or
// full, and an operator can fix a configuration error (access denied, missing bucket) during the run. The producer
// limits disk use. A problem is reported when it first occurs and when its cause changes, not on every retry.

import type { HashedFile } from './files.ts';
import { uploadBackoffMs } from './rotation.ts';
import { type ArtifactClock, type ArtifactStore, abortableDelay, type StoreProblem } from './store.ts';

export interface OutgoingFile extends HashedFile {
  /** Key in the store. */
  readonly key: string;
  readonly path: string;
}

export interface UploaderInit {
  readonly store: ArtifactStore;
  readonly clock: ArtifactClock;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  /** Maximum concurrent uploads. Each one holds the store's part buffers. */
  readonly concurrentFiles: number;
  /** Called when the store has confirmed the file. If the promise rejects, the file is uploaded again. */
  readonly onConfirmed: (file: OutgoingFile) => Promise<void>;
  readonly onProblem: (problem: StoreProblem, file: OutgoingFile) => void;
  readonly onNote: (note: string) => void;
}

export interface UploaderCounters {
  readonly waitingFiles: number;
  readonly waitingBytes: number;
  readonly confirmedFiles: number;
}

export interface Uploader {
  add(file: OutgoingFile): void;
  /** Returns the unconfirmed files, starting with those in flight. */
  waiting(): readonly OutgoingFile[];
  counters(): UploaderCounters;
  /** Resolves when nothing is waiting, or `signal` aborts. */
  idle(signal: AbortSignal): Promise<void>;
  /** Aborts the uploads in flight. Their files stay on disk and resume when they are added again. */
  stop(): Promise<void>;
}

export function createUploader(init: UploaderInit): Uploader {
  const { store, clock } = init;
  const queue: OutgoingFile[] = [];
  const inFlight = new Set<OutgoingFile>();
  const senders = new Set<Promise<void>>();
  const stopping = new AbortController();
  let idleCallbacks: (() => void)[] = [];
  let reportedCause = '';
  let confirmedFiles = 0;
  let waitingBytes = 0;

  /** Returns null if the upload was confirmed. */
  const send = async (file: OutgoingFile): Promise<StoreProblem | null> => {
    const put = await store.putFile(file.key, file.path, { signal: stopping.signal, sha256: file.sha256, onNote: init.onNote });
    if (!put.ok) return put.problems[0] as StoreProblem;
    try {
      await init.onConfirmed(file);
    } catch (error) {
      const message = `${file.path}: uploaded, but could not be recorded: ${(error as Error).message}`;
      return { cause: 'local-file', code: 'QUILT_STORE_LOCAL_FILE', message, hint: 'free some space in the data folder' };
    }
    confirmedFiles += 1;
    waitingBytes -= file.sizeBytes;
    reportedCause = '';
    return null;
  };

  const reportProblem = (problem: StoreProblem, file: OutgoingFile): void => {
    if (problem.cause !== reportedCause) init.onProblem(problem, file);
    reportedCause = problem.cause;
  };

  const work = async (): Promise<void> => {
    let failures = 0;
    while (!stopping.signal.aborted) {
      const file = queue.shift();
      if (file === undefined) return;
      inFlight.add(file);
      const problem = await send(file);
      inFlight.delete(file);
      failures = problem === null ? 0 : failures + 1;
      if (problem === null) continue;
      queue.push(file);
      if (problem.cause !== 'aborted') reportProblem(problem, file);
      await abortableDelay(clock, uploadBackoffMs(failures, init.random()), stopping.signal);
    }
  };

  const start = (): void => {
    if (senders.size >= init.concurrentFiles || stopping.signal.aborted) return;
    const sender = work().finally(() => {
      senders.delete(sender);
      // A file may have been added after the last check of the queue.
      if (queue.length > 0) start();
      if (senders.size > 0) return;
      for (const callback of idleCallbacks) callback();
      idleCallbacks = [];
    });
    senders.add(sender);
  };

  return {
    add(file) {
      waitingBytes += file.sizeBytes;
      queue.push(file);
      start();
    },
    waiting: () => [...inFlight, ...queue],
    counters: () => ({ waitingFiles: inFlight.size + queue.length, waitingBytes, confirmedFiles }),
    idle: (signal) =>
      new Promise((resolve) => {
        if (senders.size === 0 || signal.aborted) return resolve();
        idleCallbacks.push(resolve);
        signal.addEventListener('abort', () => resolve(), { once: true });
      }),
    async stop() {
      stopping.abort();
      await Promise.all(senders);
    },
  };
}
