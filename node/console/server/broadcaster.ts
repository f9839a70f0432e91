// Tracks the connected pages and broadcasts to them. A new or lagging page receives all known data; the others receive
// only updates.

import type { LiveTimeline } from '../../runtime/statistics/collector.ts';
import type { LiveMessage } from '../protocol.ts';
import type { EventFeed, EventFeedClient } from './event-feed.ts';
import type { RunCache } from './run-cache.ts';

export type Broadcaster = ReturnType<typeof createBroadcaster>;

const timelineText = (timeline: LiveTimeline, isWhole: boolean): string =>
  JSON.stringify({ type: 'timeline', isWhole, ...timeline } satisfies LiveMessage);

/** `unreachableMessage` returns the message for an unreachable swarm, or null if the swarm responds. */
export function createBroadcaster(cache: RunCache, events: EventFeed, unreachableMessage: () => LiveMessage | null) {
  /** A watcher is 'needs-full' until it has received the full timeline. */
  const watchers = new Map<EventFeedClient, 'needs-full' | 'up-to-date'>();

  const sendFullTimeline = (watcher: EventFeedClient, text: string | null): void => {
    if (text !== null && watcher.send(text)) watchers.set(watcher, 'up-to-date');
  };

  return {
    size: (): number => watchers.size,
    /** Returns a function that removes the watcher. */
    add(watcher: EventFeedClient): () => void {
      watchers.set(watcher, 'needs-full');
      const send = (message: LiveMessage): boolean => watcher.send(JSON.stringify(message));
      const { state, timeline } = cache;
      const report = cache.reportMessage();
      if (state !== null) send({ type: 'state', state });
      sendFullTimeline(watcher, timeline === null ? null : timelineText(timeline, true));
      events.sendAll(watcher);
      if (report !== null) send(report);
      const unreachable = unreachableMessage();
      if (unreachable !== null) send(unreachable);
      return () => void watchers.delete(watcher);
    },
    broadcast(message: LiveMessage): void {
      const text = JSON.stringify(message);
      for (const watcher of watchers.keys()) watcher.send(text);
    },
    /** Sends a serialized message to operators only. */
    sendToOperators(text: string): void {
      for (const watcher of watchers.keys()) if (watcher.isOperator) watcher.send(text);
    },
    /** Broadcasts a timeline part that was just merged. `isWhole` means that it is the full timeline. */
    broadcastTimeline(part: LiveTimeline, isWhole: boolean): void {
      if (watchers.size === 0) return;
      const partText = timelineText(part, isWhole);
      let fullText = isWhole ? partText : null;
      for (const [watcher, needs] of watchers) {
        if (needs === 'up-to-date') {
          if (!watcher.send(partText)) watchers.set(watcher, 'needs-full');
        } else {
          fullText ??= timelineText(cache.timeline ?? part, true);
          sendFullTimeline(watcher, fullText);
        }
      }
    },
    /** Broadcasts new events, with times relative to `t0SwarmMs`. */
    broadcastEvents: (t0SwarmMs: number): void => events.send(t0SwarmMs, watchers),
    /** Marks all watchers as needing the full timeline again. */
    reset(): void {
      for (const watcher of watchers.keys()) watchers.set(watcher, 'needs-full');
    },
  };
}
