// Turns the state of the started process into live messages, and suppresses unchanged ones.

import type { LiveMessage, StartedProcessView } from '../protocol.ts';

export interface StartedFeed {
  /** Returns the next message, or null if nothing has changed. */
  next(): string | null;
  /** Returns the last message, or null if there is none or it no longer applies. */
  last(): string | null;
}

export function createStartedFeed(started: () => StartedProcessView | null): StartedFeed {
  let last: string | null = null;
  return {
    last: () => (started() === null ? null : last),
    next() {
      const view = started();
      const text = view === null ? null : JSON.stringify({ type: 'started', started: view } satisfies LiveMessage);
      if (text === last) return null;
      last = text;
      return text;
    },
  };
}
