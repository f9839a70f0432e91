// Lets one of several nodes clean up the target (leftovers.ts). The log cannot decide this, because the run may have no
// majority, and a node that exits has stopped its core. The nodes therefore exchange their stages directly: a claim gives way
// to a cleanup in progress and to the claim of a lower node ID. A node that does not respond counts as gone.

import type { NodeId } from '../../core/messages.ts';
import type { RuntimeMesh } from '../../core/ports.ts';
import type { RuntimeClock } from '../dependencies.ts';
import { wait, within } from '../runtime-clock.ts';

/** A node that has vanished delays the cleanup by this time. */
const RESPONSE_MS_MAX = 5000;
const POLL_MS = 500;
const PROBLEM_LENGTH_MAX = 1000;
/** The time that the last claim and the announcement of the outcome can add. */
export const LOCK_MS_MAX = 2 * RESPONSE_MS_MAX + POLL_MS;

export interface CleanupOutcome {
  readonly teardownProblem: string | null;
  readonly areMeetingsRemoved: boolean;
}

type Stage = 'idle' | 'claiming' | 'running';

export interface CleanupLockInit {
  readonly self: NodeId;
  readonly clock: RuntimeClock;
  readonly mesh: Pick<RuntimeMesh, 'request'>;
  readonly rivals: () => readonly NodeId[];
}

function parseMessage(bytes: Uint8Array): Stage | CleanupOutcome | null {
  try {
    const { cleanup } = JSON.parse(new TextDecoder().decode(bytes));
    if (cleanup === 'idle' || cleanup === 'claiming' || cleanup === 'running') return cleanup;
    const { teardownProblem, areMeetingsRemoved } = cleanup;
    const isValid = typeof areMeetingsRemoved === 'boolean' && (teardownProblem === null || typeof teardownProblem === 'string');
    return isValid ? shortened({ teardownProblem, areMeetingsRemoved }) : null;
  } catch {
    return null;
  }
}

const shortened = (outcome: CleanupOutcome): CleanupOutcome => ({
  ...outcome,
  teardownProblem: outcome.teardownProblem?.slice(0, PROBLEM_LENGTH_MAX).toWellFormed() ?? null,
});

export class CleanupLock {
  readonly #init: CleanupLockInit;
  #stage: Stage = 'idle';
  #outcome: CleanupOutcome | null = null;

  constructor(init: CleanupLockInit) {
    this.#init = init;
  }

  /** Returns the outcome of the cleanup on whichever node ran it, or null if none is known. */
  outcome(): CleanupOutcome | null {
    return this.#outcome;
  }

  /** Calls `cleanUp` unless another node does. Waits up to `waitMsMax` for that node, and takes over if it is lost or aborted. */
  async runOnce(cleanUp: () => Promise<CleanupOutcome>, waitMsMax: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#init;
    const deadlineMs = clock.nowMs() + waitMsMax;
    while (!(await this.#claim())) {
      if (this.#outcome !== null || signal.aborted || clock.nowMs() >= deadlineMs) return;
      await wait(clock, POLL_MS);
    }
    try {
      const outcome = await cleanUp();
      if (signal.aborted) return;
      this.#outcome = shortened(outcome);
      await this.#exchange();
    } finally {
      this.#stage = 'idle';
    }
  }

  /** Returns null unless the request is a valid message of another node. */
  respond(from: NodeId, request: Uint8Array): Uint8Array | null {
    return this.#init.rivals().includes(from) && this.#receive(from, request) ? this.#message() : null;
  }

  async #claim(): Promise<boolean> {
    if (this.#outcome !== null) return false;
    this.#stage = 'claiming';
    await this.#exchange();
    if (this.#stage !== 'claiming') return false;
    this.#stage = 'running';
    return true;
  }

  async #exchange(): Promise<void> {
    const { clock, mesh, rivals } = this.#init;
    const exchanges = rivals().map(async (node) => {
      const response = await mesh.request(node, 'control', this.#message());
      if (response.ok) this.#receive(node, response.value);
    });
    await within(clock, RESPONSE_MS_MAX, Promise.allSettled(exchanges));
  }

  #message(): Uint8Array {
    return new TextEncoder().encode(JSON.stringify({ cleanup: this.#outcome ?? this.#stage }));
  }

  /** Returns whether the message is valid. */
  #receive(from: NodeId, bytes: Uint8Array): boolean {
    const message = parseMessage(bytes);
    if (message === null) return false;
    if (typeof message === 'object') this.#outcome ??= message;
    const hasPrecedence = message === 'claiming' ? from < this.#init.self : message !== 'idle';
    if (hasPrecedence && this.#stage === 'claiming') this.#stage = 'idle';
    return true;
  }
}
