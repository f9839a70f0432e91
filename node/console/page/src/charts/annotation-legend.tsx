// The legend of the chart annotations, and an accessible table that lists them with their durations.

import { UntrustedText } from '../components/components.tsx';
import { type DataColumn, DataTable, LazyDetails, useFirstRows } from '../components/data-table.tsx';
import { annotationKinds, formatAnnotationLength, kindNames, type RunAnnotation } from '../state/annotations.ts';
import { chartWindow, currentAnnotations } from '../state/model.ts';
import { displayOffset } from '../state/text.ts';
import { toneStyle } from '../state/theme.ts';
import { toneByKind } from './annotation-paint.ts';

const INITIAL_ROWS = 100;

export function AnnotationLegend() {
  const annotations = currentAnnotations();
  const kinds = annotationKinds.filter((kind) => annotations.some((annotation) => annotation.kind === kind));
  if (kinds.length === 0) return null;
  return (
    <div class="marks">
      <ul class="mark-legend" aria-label="Chart annotations">
        {kinds.map((kind) => (
          <li key={kind} style={toneStyle(toneByKind[kind])}>
            {kindNames[kind]}
          </li>
        ))}
      </ul>
      <LazyDetails class="table-behind" summary="Table of annotations">
        <AnnotationTable annotations={annotations} />
      </LazyDetails>
    </div>
  );
}

const COLUMNS: readonly DataColumn<RunAnnotation>[] = [
  { title: 'Kind', cell: ({ kind }) => kindNames[kind] },
  { title: 'From', cell: ({ fromMs }) => displayOffset(fromMs) },
  { title: 'To', cell: ({ toMs }) => (toMs === null ? 'now' : displayOffset(toMs)) },
  { title: 'Duration', cell: (annotation) => formatAnnotationLength(annotation, chartWindow.lastMs) },
  { title: 'Event', cell: ({ text }) => <UntrustedText text={text} max={160} /> },
];

function AnnotationTable({ annotations }: { annotations: readonly RunAnnotation[] }) {
  const [rows, showAllButton] = useFirstRows(annotations.toReversed(), INITIAL_ROWS);
  const keyOf = (_row: RunAnnotation, index: number): number => annotations.length - index;
  return (
    <div class="scroll tall" tabIndex={0} role="region" aria-label="Chart annotations, newest first">
      <DataTable caption="Events and their durations, newest first" columns={COLUMNS} rows={rows} keyOf={keyOf} />
      {showAllButton}
    </div>
  );
}
