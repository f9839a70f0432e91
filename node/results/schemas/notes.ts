// Schemas of the events of a run, as they appear in the summary and in the live views. See measure/notes.ts.

import * as z from 'zod';
import { ms, named, text } from './builders.ts';

export const noteKindSchema = named(
  'NoteKind',
  'The kind of an event. scale: the operator scaled or paused the load; trouble: a problem that fits no other kind.',
  z.enum(['phase', 'join', 'leave', 'election', 'loss', 'move', 'scale', 'fault', 'threshold', 'trouble']),
);

export const spanMarkSchema = named(
  'SpanMark',
  'Relates an event to a time span. All entries with the same kind and key form one span.',
  z.strictObject({
    kind: noteKindSchema,
    key: text('Identifies the span within its kind. The key * ends or replaces all spans of the kind.'),
    is: z
      .enum(['begin', 'goes-on', 'end', 'whole'])
      .describe('goes-on: the span continues, or begins if it is not open. whole: the span lasted from `agoMs` before the event until it.'),
    agoMs: ms('Offset before the event. Negative for a time in the future.').optional(),
  }),
);

/** A stored summary may have no `kind`. */
export const noteFields = {
  atMs: ms('Time relative to T0; negative before T0.'),
  level: z.enum(['info', 'warning', 'error']).describe('Severity.'),
  text: text('The message. May contain untrusted text.'),
  kind: noteKindSchema.optional(),
  spans: z.array(spanMarkSchema).optional().describe('Time spans that the event belongs to. Absent for an instantaneous event.'),
};
