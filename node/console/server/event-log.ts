// Merges the events of the watched run into one ordered list without duplicates. Status responses carry the newest
// notes, timelines carry older ones, and each new coordinator has its own list. The oldest events are dropped at the
// limit.

import type { EventNote } from '../../runtime/event-notes.ts';
import { EVENTS_MAX } from '../limits.ts';
import type { EventRow } from '../protocol.ts';

/** Notes with the same text within this time are duplicates from different nodes. */
const DUPLICATE_WINDOW_MS = 5000;

export function createEventLog() {
  let notes: EventNote[] = [];
  let dropped = 0;
  let version = 0;
  let source = '';
  const seen = new Set<number>();
  /** After a change of the source node, older notes than this are ignored. */
  let sinceSwarmMs = Number.NEGATIVE_INFINITY;

  const isDuplicate = ({ text, atSwarmMs }: EventNote): boolean =>
    notes.some((note) => note.text === text && Math.abs(note.atSwarmMs - atSwarmMs) < DUPLICATE_WINDOW_MS);

  const add = (newNotes: readonly EventNote[]): void => {
    const isInOrder = (notes.at(-1)?.number ?? 0) < (newNotes[0]?.number ?? 0);
    if (!isInOrder) version += 1;
    notes = [...notes, ...newNotes];
    if (!isInOrder) notes.sort((left, right) => left.atSwarmMs - right.atSwarmMs);
    const excess = Math.max(0, notes.length - EVENTS_MAX);
    if (excess > 0) notes = notes.slice(excess);
    dropped += excess;
  };

  return {
    /** Number of notes so far, including dropped ones. */
    get count() {
      return dropped + notes.length;
    },
    /** Changes when older notes are inserted, so that the rows already sent are no longer a prefix of the list. */
    get version() {
      return version;
    },
    /** Adds a node's notes, ignoring duplicates. */
    add(node: string, received: readonly EventNote[]): void {
      if (node !== source) {
        source = node;
        seen.clear();
        sinceSwarmMs = (notes.at(-1)?.atSwarmMs ?? Number.NEGATIVE_INFINITY) - DUPLICATE_WINDOW_MS;
      }
      const newNotes = received.filter((note) => !seen.has(note.number) && note.atSwarmMs > sinceSwarmMs);
      for (const { number } of received) seen.add(number);
      const unique = Number.isFinite(sinceSwarmMs) ? newNotes.filter((note) => !isDuplicate(note)) : newNotes;
      if (unique.length > 0) add(unique);
    },
    /** Returns the rows from index `from`, oldest first, with times relative to `t0SwarmMs`. */
    rows: (t0SwarmMs: number, from = 0): EventRow[] =>
      notes.slice(Math.max(0, from - dropped)).map(({ atSwarmMs, level, text, kind, spans }) => ({
        atMs: Math.round(atSwarmMs - t0SwarmMs),
        level,
        text,
        kind,
        ...(spans === undefined ? {} : { spans }),
      })),
    clear(): void {
      [notes, dropped, source, sinceSwarmMs] = [[], 0, '', Number.NEGATIVE_INFINITY];
      seen.clear();
      version += 1;
    },
  };
}
