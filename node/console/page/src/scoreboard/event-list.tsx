// The event list, newest first. It includes events that are not drawn as chart annotations.

import { useState } from 'preact/hooks';
import type { EventRow } from '../../../protocol.ts';
import { Card, UntrustedText } from '../components/components.tsx';
import { kindNames } from '../state/annotations.ts';
import { formatClock } from '../state/text.ts';

const INITIAL_ROWS = 100;

export function EventList({ events }: { events: readonly EventRow[] }) {
  const [isAll, setAll] = useState(false);
  const newest = [...events].reverse();
  const rows = isAll ? newest : newest.slice(0, INITIAL_ROWS);
  return (
    <Card title="Events">
      {events.length === 0 ? (
        <p class="dim">Nothing yet.</p>
      ) : (
        <ol class="events scroll tall" tabIndex={0} aria-label="Events, newest first">
          {rows.map(({ atMs, level, text, kind }, index) => (
            <li key={newest.length - index} class={level}>
              <time>{formatClock(atMs)}</time>
              <span class={`event-kind ${kind === undefined ? '' : `mark-${kind}`}`}>{kind === undefined ? level : kindNames[kind]}</span>
              <UntrustedText text={text} max={240} />
            </li>
          ))}
        </ol>
      )}
      {newest.length > rows.length && (
        <button type="button" class="link" onClick={() => setAll(true)}>
          Show all {newest.length}
        </button>
      )}
    </Card>
  );
}
