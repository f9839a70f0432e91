// A node's bounded list of event notes, oldest first, numbered and timestamped in swarm time.

import type { Note } from '../results/aggregate/notes.ts';
import type { EventNote } from './event-notes.ts';

/** Number of notes retained for the status and the summary. */
const NOTES_MAX = 500;

export interface NoteList {
  /** Always the same array, updated in place. */
  readonly notes: readonly EventNote[];
  add(note: Note): void;
}

export function createNoteList(swarmNowMs: () => number): NoteList {
  const notes: EventNote[] = [];
  let numberLast = 0;
  return {
    notes,
    add(note) {
      numberLast += 1;
      notes.push({ ...note, number: numberLast, atSwarmMs: swarmNowMs() });
      if (notes.length > NOTES_MAX) notes.shift();
    },
  };
}
