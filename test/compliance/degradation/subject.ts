// The ways in which a target can partly fail, and what an endpoint type must supply to be tested against them.

import type { TargetClock } from '../../../node/target/clock.ts';
import type { SystemProgram } from '../../support/prerequisites.ts';

export const FAILURES = [
  /** What the endpoint sends does not arrive, while the way back works. */
  'one direction',
  'one stream of several',
  'one endpoint in five',
  'half speed',
  /** The connection stays open and may carry traffic, but nothing new is delivered. */
  'frozen',
  'ends early',
  'plausible but wrong',
  'outage to the end',
] as const;
export type Failure = (typeof FAILURES)[number];

export interface Degradation {
  /** The target must take its time and its timers from this clock. */
  readonly clock: TargetClock;
  /** Returns the failure that is in effect now for an endpoint, or null. The server numbers the endpoints from 0. */
  readonly of: (endpoint: number) => Failure | null;
  /** Returns the time since the onset, or 0 before it. */
  readonly sinceOnsetMs: () => number;
  /** Registers what to do after the run. */
  readonly onEnd: (close: () => unknown) => void;
}

export interface SubjectGroup {
  readonly behavior: object;
  /** Defaults to five. */
  readonly endpoints?: number;
}

export interface DegradationSubject {
  /** Starts a target that fails as `degradation` says, and returns the groups that use it. */
  readonly start: (degradation: Degradation, failure: Failure | null) => Promise<Record<string, SubjectGroup>>;
  /** The failures that the protocol cannot have, each with the reason. */
  readonly impossible?: Partial<Record<Failure, string>>;
  /** The failures after which everything still arrives, only later, or of which no endpoint bears all. They may pass. */
  readonly tolerable?: readonly Failure[];
  /** A score of the audio, which must fall to its worst when the audio does not arrive in time. */
  readonly mos?: string;
  /** For endpoints that join before their streams begin: a trend that each records once, when they have begun. */
  readonly readyMetric?: string;
  /** The cells compete for the CPU, which would lower the quality of the healthy one. It then runs first, alone. */
  readonly isExpensive?: true;
  /** A cell that is too large to run beside the others. */
  readonly runsLast?: Failure;
  /** The programs that the endpoints run. They cannot use the turn clock, so such a subject runs in real time. */
  readonly needs?: readonly SystemProgram[];
}

/** Options for an HTTP server, which would otherwise close idle connections in real time. */
export const NO_IDLE_TIMEOUT = { keepAliveTimeout: 0 };

/** Returns a function that runs each action at twice its distance from the onset, which halves the speed of a stream. */
export function halfSpeed({ clock, sinceOnsetMs, onEnd }: Degradation): (action: () => void) => void {
  let isOver = false;
  onEnd(() => {
    isOver = true;
  });
  return (action) => void clock.after(sinceOnsetMs(), () => isOver || action());
}
