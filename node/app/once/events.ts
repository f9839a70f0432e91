// Defines the events that `run --once` prints. With --json, each PrintedEvent is one line of output.

import type { TraceEvent, TraceMessage } from '../../base/trace/trace.ts';

export interface GroupResult {
  readonly kind: 'result';
  readonly type: string;
  readonly outcome: 'passed' | 'failed';
  /** The reason why the group failed. */
  readonly reason: string | null;
  readonly sent: number;
  readonly received: number;
  readonly checksPassed: number;
  readonly checksFailed: number;
  readonly errors: number;
}

export type RunEvent =
  | { readonly kind: 'note'; readonly text: string }
  | { readonly kind: 'endpoint'; readonly state: 'started' | 'joined' | 'leaving' | 'ended' }
  /** `request` is the name of the request that has failed. */
  | {
      readonly kind: 'error';
      readonly side: 'target' | 'generator';
      readonly cause: string;
      readonly text: string;
      readonly request?: string;
    }
  | GroupResult
  | { readonly kind: 'verdict'; readonly passed: boolean; readonly exitCode: number; readonly text: string };

/** Tells the view of the steps what a request is called in the scenario. It is not printed. */
export interface RequestEnd {
  readonly kind: 'request-end';
  readonly name: string;
  /** The last URL, after any redirects. */
  readonly url: string;
}

export type OnceEvent = TraceEvent | RunEvent | RequestEnd;

export interface PrintedMessage extends Omit<TraceMessage, 'body'> {
  /** The start of a text body. */
  readonly body?: string;
  readonly bodyTruncated?: true;
  /** The first bytes of a binary body, in place of `body`. */
  readonly bodyHex?: string;
}

export type LoggedEvent = (PrintedMessage | Exclude<OnceEvent, TraceMessage>) & {
  /** The time since the start of the run. */
  readonly atMs: number;
  /** The group, `(setup)`, `(provision)`, `(teardown)`, or null for the run as a whole. */
  readonly group: string | null;
};

export type PrintedEvent = Exclude<LoggedEvent, RequestEnd>;
