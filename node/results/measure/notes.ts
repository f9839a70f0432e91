// Notes are the events of a run: one human-readable line each, with a kind. A note can begin, continue or end a time
// span, identified by kind and key; for example, a node loss lasts from the node's last message until its load is taken
// over. This file derives the spans (bands) from the notes, so that dashboards, reports and pages all show the same
// ones.

import type { Infer } from '../schemas/builders.ts';
import type { noteKindSchema, spanMarkSchema } from '../schemas/notes.ts';

export type NoteKind = Infer<typeof noteKindSchema>;

/** Relates a note to a time span. */
export type SpanMark = Infer<typeof spanMarkSchema>;

export interface Note {
  readonly level: 'info' | 'warning' | 'error';
  readonly text: string;
  readonly kind: NoteKind;
  /** The time that the log records for the event and its span marks. A node may read the entry much later. */
  readonly occurredSwarmMs?: number;
  /** Empty or absent for an instantaneous event. */
  readonly spans?: readonly SpanMark[];
}

export const ALL_KEYS = '*';

/** A note as it appears in reports and pages, with `atMs` relative to T0. */
export interface NoteRow {
  readonly atMs: number;
  readonly text: string;
  readonly kind?: NoteKind;
  readonly spans?: readonly SpanMark[];
}

export interface TimeBand {
  readonly kind: NoteKind;
  readonly fromMs: number;
  /** Null while the band is still open. Equal to `fromMs` for an instantaneous event. */
  readonly toMs: number | null;
  /** The text of the note that opened the band, followed by that of the closing note, if any. */
  readonly text: string;
}

interface OpenBand {
  readonly kind: NoteKind;
  readonly key: string;
  readonly fromMs: number;
  readonly text: string;
}

/** The default heartbeat interval, with a margin for its delivery. */
const LAST_CONTACT_UNCERTAINTY_MS = 1250;

/**
 * A loss or an election is dated from the node's last message, but the node stopped up to a heartbeat later. If a fault
 * began in that interval, the span begins with the fault, so that no effect is shown before its cause.
 */
export function alignedWithFaults<Row extends NoteRow>(rows: readonly Row[]): Row[] {
  const faultStartsMs = rows.flatMap(({ atMs, spans = [] }) =>
    spans.filter(({ kind, is }) => kind === 'fault' && is === 'begin').map(({ agoMs = 0 }) => atMs - agoMs),
  );
  const align = (mark: SpanMark, atMs: number): SpanMark => {
    if ((mark.kind !== 'loss' && mark.kind !== 'election') || mark.is === 'end') return mark;
    const contactMs = atMs - (mark.agoMs ?? 0);
    const latestMs = Math.min(atMs, contactMs + LAST_CONTACT_UNCERTAINTY_MS);
    const faultMs = faultStartsMs.findLast((startMs) => startMs > contactMs && startMs <= latestMs);
    return faultMs === undefined ? mark : { ...mark, agoMs: atMs - faultMs };
  };
  return rows.map((row) => (row.spans === undefined ? row : { ...row, spans: row.spans.map((mark) => align(mark, row.atMs)) }));
}

/** Returns the bands and instantaneous events of the given kinds, ordered by start time. */
export function bandsOf(rows: readonly NoteRow[], kinds: ReadonlySet<NoteKind>): TimeBand[] {
  const bands: TimeBand[] = [];
  const open = new Map<string, OpenBand>();
  for (const row of alignedWithFaults(rows)) {
    const { atMs, text, kind, spans = [] } = row;
    if (spans.length === 0 && kind !== undefined && kinds.has(kind)) bands.push({ kind, fromMs: atMs, toMs: atMs, text });
    for (const mark of spans) if (kinds.has(mark.kind)) applySpanMark(bands, open, mark, row);
  }
  for (const { kind, fromMs, text } of open.values()) bands.push({ kind, fromMs, toMs: null, text });
  return bands.sort((left, right) => left.fromMs - right.fromMs);
}

/** Closes the open band with this key, or all bands of the kind for `ALL_KEYS`. Returns false if none was open. */
function closeBands(bands: TimeBand[], open: Map<string, OpenBand>, { kind, key }: SpanMark, toMs: number, text: string): boolean {
  const ended = [...open].filter(([, band]) => band.kind === kind && (key === ALL_KEYS || band.key === key));
  for (const [bandKey, band] of ended) {
    open.delete(bandKey);
    const joinedText = text === '' ? band.text : `${band.text}; ${text}`;
    bands.push({ kind, fromMs: band.fromMs, toMs: Math.max(band.fromMs, toMs), text: joinedText });
  }
  return ended.length > 0;
}

function applySpanMark(bands: TimeBand[], open: Map<string, OpenBand>, mark: SpanMark, { atMs, text, kind: noteKind }: NoteRow): void {
  const { kind, key, is, agoMs = 0 } = mark;
  const momentMs = atMs - agoMs;
  const bandKey = `${kind} ${key}`;
  if (is === 'whole') bands.push({ kind, fromMs: Math.min(momentMs, atMs), toMs: atMs, text });
  else if (is === 'end') {
    // An end without an open band, such as the first election, is an instantaneous event. It is ignored if the note has
    // another kind, such as the end of a handover that no node loss caused.
    const isInstant = !closeBands(bands, open, mark, momentMs, text) && kind === noteKind;
    if (isInstant) bands.push({ kind, fromMs: momentMs, toMs: momentMs, text });
  } else if (is === 'begin' || !open.has(bandKey)) {
    closeBands(bands, open, mark, momentMs, '');
    open.set(bandKey, { kind, key, fromMs: momentMs, text });
  }
}
