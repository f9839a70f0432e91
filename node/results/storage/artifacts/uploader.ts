// Uploads finished files one at a time, and notifies the owner only after the store has confirmed a file.
// Retries are unlimited and use exponential backoff with jitter: files stay on disk while the store is down, slow or
// full, and an operator can fix a configuration error (access denied, missing bucket) during the run. The producer
// limits disk use. A problem is reported when it first occurs and when its cause changes, not on every retry.

import { once } from 'node:events';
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
  /** Called when the store has confirmed the file. If the promise rejects, the file is uploaded again. */
  readonly onConfirmed: (file: OutgoingFile) => Promise<void>;
  readonly onProblem: (problem: StoreProblem) => void;
  readonly onNote: (note: string) => void;
}

export function createUploader(init: UploaderInit) {
  const { store, clock } = init;
  /** The unconfirmed files. A file stays at the front while it is in flight. */
  const queue: OutgoingFile[] = [];
  const stopping = new AbortController();
  let sending = Promise.resolve();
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

  const sendAll = async (): Promise<void> => {
    let failures = 0;
    while (queue.length > 0 && !stopping.signal.aborted) {
      const file = queue[0]!;
      const problem = await send(file);
      queue.shift();
      failures = problem === null ? 0 : failures + 1;
      if (problem === null) continue;
      queue.push(file);
      if (problem.cause !== 'aborted' && problem.cause !== reportedCause) init.onProblem(problem);
      reportedCause = problem.cause;
      await abortableDelay(clock, uploadBackoffMs(failures, init.random()), stopping.signal);
    }
  };

  return {
    add(file: OutgoingFile): void {
      waitingBytes += file.sizeBytes;
      queue.push(file);
      if (queue.length === 1) sending = sendAll();
    },
    waiting: (): readonly OutgoingFile[] => [...queue],
    counters: () => ({ waitingFiles: queue.length, waitingBytes, confirmedFiles }),
    /** Resolves when nothing is waiting, or `signal` aborts. */
    idle: async (signal: AbortSignal): Promise<unknown> => signal.aborted || Promise.race([sending, once(signal, 'abort')]),
    /** Aborts the upload in flight. Its file stays on disk and resumes when it is added again. */
    stop(): Promise<void> {
      stopping.abort();
      return sending;
    },
  };
}
