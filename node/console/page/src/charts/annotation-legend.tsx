// The legend of the chart annotations, and an accessible table that lists them with their durations.

import { useState } from 'preact/hooks';
import { UntrustedText } from '../components/components.tsx';
import { annotationKinds, formatAnnotationLength, kindNames, type RunAnnotation } from '../state/annotations.ts';
import { chartWindow, currentAnnotations } from '../state/model.ts';
import { displayOffset } from '../state/text.ts';

const INITIAL_ROWS = 100;

export function AnnotationLegend() {
  const [isOpen, setOpen] = useState(false);
  const annotations = currentAnnotations();
  const kinds = annotationKinds.filter((kind) => annotations.some((annotation) => annotation.kind === kind));
  if (kinds.length === 0) return null;
  return (
    <div class="marks">
      <ul class="mark-legend" aria-label="Chart annotations">
        {kinds.map((kind) => (
          <li key={kind} class={`mark-${kind}`}>
            {kindNames[kind]}
          </li>
        ))}
      </ul>
      <details class="table-behind" onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>Table of annotations</summary>
        {isOpen && <AnnotationTable marks={annotations} />}
      </details>
    </div>
  );
}

function AnnotationTable({ marks: annotations }: { marks: readonly RunAnnotation[] }) {
  const [showsAll, setShowsAll] = useState(false);
  const newestFirst = [...annotations].reverse();
  const rows = showsAll ? newestFirst : newestFirst.slice(0, INITIAL_ROWS);
  return (
    <div class="scroll tall" tabIndex={0} role="region" aria-label="Chart annotations, newest first">
      <table>
        <caption class="hidden">Events and their durations, newest first</caption>
        <thead>
          <tr>
            <th scope="col">Kind</th>
            <th scope="col">From</th>
            <th scope="col">To</th>
            <th scope="col">Duration</th>
            <th scope="col">Event</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((annotation, row) => (
            <tr key={newestFirst.length - row}>
              <th scope="row">{kindNames[annotation.kind]}</th>
              <td>{displayOffset(annotation.fromMs)}</td>
              <td>{annotation.toMs === null ? 'now' : displayOffset(annotation.toMs)}</td>
              <td>{formatAnnotationLength(annotation, chartWindow.lastMs)}</td>
              <td>
                <UntrustedText text={annotation.text} max={160} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {newestFirst.length > rows.length && (
        <button type="button" class="link" onClick={() => setShowsAll(true)}>
          Show all {newestFirst.length}
        </button>
      )}
    </div>
  );
}
