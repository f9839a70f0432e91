// Turns the sessions that a worker has chosen into examples, and sends them to its node. Masking one takes milliseconds,
// so they are built one at a time, with pauses that leave the event loop to the load.

import type { Clock, TimerEntry } from '../../../base/clock.ts';
import { ExampleSet } from '../../../stats/examples/example-set.ts';
import type { ExampleReason } from '../../../stats/examples/example-types.ts';
import type { FromWorker } from '../protocol.ts';
import { buildExample, type ExampleContext } from './build-example.ts';
import { Draft, type SampledSession } from './draft.ts';

interface Candidate {
  readonly context: ExampleContext;
  readonly session: SampledSession;
  readonly reason: ExampleReason;
  /** How many better examples its subject has. */
  readonly rank: number;
}

interface Waiting extends Candidate {
  readonly atMs: number;
  dueMs: number;
  /** Null while a bad call continues, so that its example shows how it ended. */
  draft: Draft | null;
}

/** A candidate that is replaced while it waits is never masked. One that waits when its worker dies is lost. */
const WAIT_MS = { error: 500, healthy: 500, slow: 5000, quality: 300_000 } as const;
/** What the other members of a meeting heard is known only a few seconds later. */
const MEETING_WAIT_MS = 4000;
const POLL_MS = 250;
/** The pause after an example, as a multiple of the time that it took. Errors come to an end, whereas records may not. */
const ERROR_PAUSE_FACTOR = 10;
const OTHER_PAUSE_FACTOR = 100;
const PAUSE_MS_MAX = 2000;

const urgencyOf = ({ rank, reason }: Candidate): number => -2 * rank - (reason.kind === 'error' ? 0 : 1);

export class ExampleQueue {
  readonly #clock: Clock;
  readonly #send: (message: FromWorker) => void;
  readonly #waiting = new Map<number, Waiting>();
  readonly #sent = new ExampleSet();
  #serial = 0;
  #timer: TimerEntry | null = null;
  #hasWarned = false;

  constructor(clock: Clock, send: (message: FromWorker) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Returns the candidate's serial number. */
  add(candidate: Candidate): number {
    const { reason, session } = candidate;
    const atMs = this.#clock.nowMs();
    const draft = reason.kind === 'quality' ? null : this.#draftOf(session);
    const waitMs = WAIT_MS[reason.kind] + (session.planned.meetingIndex < 0 ? 0 : MEETING_WAIT_MS);
    this.#waiting.set(++this.#serial, { ...candidate, atMs, dueMs: atMs + waitMs, draft });
    this.#timer ??= this.#clock.at(atMs + POLL_MS, () => this.#onTimer());
    return this.#serial;
  }

  remove(serial: number): void {
    this.#waiting.delete(serial);
  }

  onSessionEnd(serial: number, session: SampledSession): void {
    const waiting = this.#waiting.get(serial);
    if (waiting?.session !== session) return;
    waiting.draft = this.#draftOf(session);
    waiting.dueMs = this.#clock.nowMs();
  }

  /** Sends the waiting examples without pauses, once the load has ended. Those that it has no time for follow later. */
  drain(onDone: () => void, untilMs: number): void {
    if (this.#waiting.size === 0 || this.#clock.nowMs() >= untilMs) return onDone();
    setImmediate(() => {
      this.#sendNext(Number.POSITIVE_INFINITY);
      this.drain(onDone, untilMs);
    });
  }

  #onTimer(): void {
    const startMs = this.#clock.nowMs();
    const kind = this.#sendNext(startMs);
    const endMs = this.#clock.nowMs();
    const pauseMs = kind === null ? POLL_MS : (endMs - startMs) * (kind === 'error' ? ERROR_PAUSE_FACTOR : OTHER_PAUSE_FACTOR);
    this.#timer = this.#waiting.size === 0 ? null : this.#clock.at(endMs + Math.min(pauseMs, PAUSE_MS_MAX), () => this.#onTimer());
  }

  /** Returns the kind of the example, or null if none is due. */
  #sendNext(dueByMs: number): ExampleReason['kind'] | null {
    const due = [...this.#waiting].filter(([, { dueMs }]) => dueMs <= dueByMs);
    const [next] = due.sort(([, left], [, right]) => urgencyOf(right) - urgencyOf(left));
    if (next === undefined) return null;
    const [serial, { context, session, reason, atMs, draft }] = next;
    this.remove(serial);
    try {
      const examples = this.#sent.add([buildExample(draft ?? this.#draftOf(session), reason, atMs, context)]);
      if (examples.length > 0) this.#send({ type: 'examples', examples });
    } catch (error) {
      this.#warn(error);
    }
    return reason.kind;
  }

  #draftOf(session: SampledSession): Draft {
    return new Draft(session, (error) => this.#warn(error));
  }

  /** A fault in an example must not end a session or change the verdict. */
  #warn(error: unknown): void {
    if (!this.#hasWarned) this.#send({ type: 'note', level: 'warn', message: `an example session is incomplete or missing: ${error}` });
    this.#hasWarned = true;
  }
}
