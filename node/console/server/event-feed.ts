// Sends events to watchers: all of them once, then only new ones. All are sent again when older events are inserted or
// T0 changes.

import type { EventNote } from '../../runtime/event-notes.ts';
import type { LiveMessage } from '../protocol.ts';
import { createEventLog } from './event-log.ts';

export interface EventFeedClient {
  /** Operators also receive the started process, whose arguments may contain secrets. */
  readonly isOperator: boolean;
  /** Returns false if the watcher lags behind. It then receives the full data again later. */
  send(serialize: string): boolean;
}

export type EventFeed = ReturnType<typeof createEventFeed>;

/** T0 varies between responses by the clock differences in the swarm. Smaller changes than this are ignored. */
const T0_TOLERANCE_MS = 500;

export function createEventFeed() {
  const log = createEventLog();
  /** The watchers that have all events up to `sentCount`. */
  const upToDate = new Set<EventFeedClient>();
  let sentCount = 0;
  let version = 0;
  let t0Ms = 0;
  let currentRunId: string | null = null;
  const clear = (): void => {
    log.clear();
    currentRunId = null;
  };
  const serialize = (isWhole: boolean): string =>
    JSON.stringify({ type: 'events', isWhole, events: log.rows(t0Ms, isWhole ? 0 : sentCount) } satisfies LiveMessage);

  return {
    clear,
    /** Adds a node's notes, ignoring duplicates. A different run ID clears the log first. */
    add({
      node,
      notes,
      runId = null,
    }: {
      readonly node: string;
      readonly notes: readonly EventNote[];
      readonly runId?: string | null;
    }): void {
      if (runId !== null && currentRunId !== null && runId !== currentRunId) clear();
      currentRunId = runId ?? currentRunId;
      log.add(node, notes);
    },
    /** Sends all events broadcast so far to a new watcher. */
    sendAll(watcher: EventFeedClient): void {
      if (sentCount > 0 && log.version === version && watcher.send(serialize(true))) upToDate.add(watcher);
    },
    /** Sends pending events to the given watchers, and forgets all others. */
    send(t0SwarmMs: number, watchers: ReadonlyMap<EventFeedClient, unknown>): void {
      if (log.version !== version || Math.abs(t0SwarmMs - t0Ms) > T0_TOLERANCE_MS) {
        [sentCount, version, t0Ms] = [0, log.version, t0SwarmMs];
        upToDate.clear();
      }
      // Pages clear the events of a previous run themselves.
      if (log.count === 0) return;
      for (const watcher of upToDate) if (!watchers.has(watcher)) upToDate.delete(watcher);
      const updateText = log.count > sentCount ? serialize(false) : null;
      let fullText: string | null = null;
      for (const watcher of watchers.keys()) {
        if (!upToDate.has(watcher)) {
          fullText ??= serialize(true);
          if (watcher.send(fullText)) upToDate.add(watcher);
        } else if (updateText !== null && !watcher.send(updateText)) upToDate.delete(watcher);
      }
      sentCount = log.count;
    },
  };
}
