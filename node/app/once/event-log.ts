// Collects the events of `run --once` and prints them in order. Printing waits until the pending promise jobs have run, so a
// captured secret is known before the response that contains it is printed.

import type { Clock } from '../../base/clock.ts';
import type { Redactor } from '../../base/redactor.ts';
import { learnCredentials, roundMs } from '../../runtime/worker/examples/sanitize-trace.ts';
import { afterPromiseJobs } from '../../runtime/worker/timers.ts';
import type { LoggedEvent, OnceEvent } from './events.ts';
import { sanitize } from './sanitize.ts';

export type OnceEventLog = ReturnType<typeof createOnceEventLog>;

/** A target that floods its endpoint must not fill a CI log. Events beyond the limit still count toward the result. */
const EVENTS_PER_GROUP_MAX = 2000;
const UNLIMITED_KINDS = new Set<OnceEvent['kind']>(['result', 'verdict', 'endpoint', 'request-end']);

export function createOnceEventLog(clock: Pick<Clock, 'nowMs'>, redactor: Redactor, print: (events: LoggedEvent[]) => void) {
  const startMs = clock.nowMs();
  const counts = new Map<string | null, number>();
  const waiting: { readonly atMs: number; readonly group: string | null; readonly event: OnceEvent }[] = [];
  const flush = (): void => {
    print(waiting.splice(0).map(({ atMs, group, event }) => ({ atMs, group, ...sanitize(event, redactor) })));
  };
  const enqueue = (group: string | null, event: OnceEvent): void => {
    if (waiting.push({ atMs: roundMs(clock.nowMs() - startMs), group, event }) === 1) afterPromiseJobs(flush);
  };
  return {
    add(group: string | null, event: OnceEvent): void {
      if (UNLIMITED_KINDS.has(event.kind)) return enqueue(group, event);
      const count = (counts.get(group) ?? 0) + 1;
      counts.set(group, count);
      if (count === EVENTS_PER_GROUP_MAX + 1)
        enqueue(group, { kind: 'note', text: `Only the first ${EVENTS_PER_GROUP_MAX} events of this group are printed.` });
      if (count > EVENTS_PER_GROUP_MAX) return;
      if (event.kind === 'message') learnCredentials(event, redactor);
      // Clients reuse their buffers.
      enqueue(group, event.kind === 'message' && event.body instanceof Uint8Array ? { ...event, body: Buffer.from(event.body) } : event);
    },
    /** Prints the events that are waiting. */
    flush,
  };
}
