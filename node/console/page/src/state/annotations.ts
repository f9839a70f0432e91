// Derives the chart annotations from the events of a run: elections, node losses, shard moves, faults, threshold
// breaches and operator commands. The events carry their kind and time spans (node/results/measure/notes.ts).

import { bandsOf, type NoteKind, type TimeBand } from '../../../../results/measure/notes.ts';
import type { ThresholdResult } from '../../../../results/schemas/summary-types.ts';
import type { EventRow } from '../../../protocol.ts';
import { displayMs } from './text.ts';

/** The kinds that are drawn, in lane order. Joins and phases appear only in the event list. */
export const annotationKinds = ['election', 'loss', 'move', 'fault', 'threshold', 'scale', 'leave'] as const satisfies readonly NoteKind[];
export type AnnotationKind = (typeof annotationKinds)[number];

export type RunAnnotation = Omit<TimeBand, 'kind'> & { readonly kind: AnnotationKind };

/** Display names of all kinds, also used by the event list. */
export const kindNames: Readonly<Record<NoteKind, string>> = {
  election: 'Election',
  loss: 'Loss',
  move: 'Move',
  fault: 'Fault',
  threshold: 'Threshold',
  scale: 'Scale',
  leave: 'Leave',
  phase: 'Phase',
  join: 'Join',
  trouble: 'Problem',
};

const drawnKinds: ReadonlySet<NoteKind> = new Set(annotationKinds);

/** A threshold is reported as met again after this delay (node/results/judge/breaches.ts), so not at all if the run ends first. */
const MET_DELAY_MS = 5000;

/** The state of the thresholds at a point in time. A threshold that is met closes its breach annotation, even without an event. */
export interface ThresholdSnapshot {
  readonly thresholds: readonly Pick<ThresholdResult, 'selector' | 'expression' | 'state'>[];
  readonly atMs: number;
}

function closeMetThresholds({ thresholds, atMs }: ThresholdSnapshot): EventRow {
  const met = thresholds.filter(({ state }) => state === 'pass');
  const spans = met.map(({ selector, expression }) => ({ kind: 'threshold', key: `${selector} ${expression}`, is: 'end' }) as const);
  // The event's kind differs from that of its spans, so it has no effect if no span is open.
  return { atMs: atMs - MET_DELAY_MS, level: 'info', kind: 'phase', text: '', spans };
}

export const annotationsOf = (events: readonly EventRow[], snapshot?: ThresholdSnapshot): RunAnnotation[] =>
  bandsOf(snapshot === undefined ? events : [...events, closeMetThresholds(snapshot)], drawnKinds).flatMap((band) => {
    const kind = annotationKinds.find((candidate) => candidate === band.kind);
    return kind === undefined ? [] : [{ ...band, kind }];
  });

export const isInstant = ({ fromMs, toMs }: Pick<RunAnnotation, 'fromMs' | 'toMs'>): boolean => toMs === fromMs;

/** Formats the duration of an annotation. */
export const formatAnnotationLength = ({ fromMs, toMs }: RunAnnotation, nowMs: number): string => {
  if (toMs === null) return `${displayMs(Math.max(0, nowMs - fromMs))}, ongoing`;
  return toMs === fromMs ? '' : displayMs(toMs - fromMs);
};

/** Returns the annotations that cover a time, and instantaneous ones within `nearMs` of it. */
export const annotationsAt = (annotations: readonly RunAnnotation[], atMs: number, nearMs: number): RunAnnotation[] =>
  annotations.filter((annotation) => {
    const toleranceMs = isInstant(annotation) ? nearMs : 0;
    return annotation.fromMs - toleranceMs <= atMs && (annotation.toMs ?? Number.POSITIVE_INFINITY) + toleranceMs >= atMs;
  });
