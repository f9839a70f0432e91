// A node's bounded list of event notes, numbered in the order of their arrival and timestamped in swarm time. Until
// swarm time is settled, a note keeps its local time, because the clocks of two machines differ by their uptimes.

import { hasSwarmTime } from '../core/clock.ts';
import type { NodeState } from '../core/state.ts';
import type { Note } from '../results/measure/notes.ts';
import type { EventNote } from './event-notes.ts';

/** Number of notes retained for the status and the summary. */
const NOTES_MAX = 500;

interface LocalNote extends Note {
  readonly number: number;
  readonly localMs: number;
}

/** An event from before this process started gets the time that the log records, instead of the time when it was read. */
function inSwarmTime({ clock, bootedMs }: NodeState, { localMs, occurredSwarmMs, ...note }: LocalNote): EventNote {
  const notedSwarmMs = localMs + clock.offsetMs;
  if (occurredSwarmMs === undefined) return { ...note, atSwarmMs: notedSwarmMs };
  const atSwarmMs = occurredSwarmMs < bootedMs + clock.offsetMs ? occurredSwarmMs : notedSwarmMs;
  const spans = note.spans?.map((span) => ({ ...span, agoMs: Math.round(atSwarmMs - occurredSwarmMs) }));
  return { ...note, atSwarmMs, ...(spans && { spans }) };
}

export function createNoteList(state: NodeState, nowMs: () => number) {
  const settled: EventNote[] = [];
  const pending: LocalNote[] = [];
  let numberLast = 0;

  function settle(): void {
    // Until T0 is decided, a new coordinator may still replace swarm time with its own clock.
    if (!hasSwarmTime(state.clock) || state.chain.t0SwarmMs === null) return;
    for (const note of pending.splice(0)) settled.push(inSwarmTime(state, note));
  }

  return {
    get notes(): readonly EventNote[] {
      settle();
      return [...settled, ...pending.map((note) => inSwarmTime(state, note))];
    },
    add(note: Note): void {
      numberLast += 1;
      pending.push({ ...note, number: numberLast, localMs: nowMs() });
      settle();
      if (numberLast > NOTES_MAX) (settled.length > 0 ? settled : pending).shift();
    },
  };
}

export type NoteList = ReturnType<typeof createNoteList>;
