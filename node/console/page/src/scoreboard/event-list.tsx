// The event list, newest first. It includes events that are not drawn as chart annotations.

import { useState } from 'preact/hooks';
import type { EventRow } from '../../../protocol.ts';
import { Card, UntrustedText } from '../components/components.tsx';
import { kindNames } from '../state/annotations.ts';
import { displayOffset } from '../state/text.ts';

const INITIAL_ROWS = 100;

export function EventList({ events }: { events: readonly EventRow[] }) {
  const [showsAll, setShowsAll] = useState(false);
  const newestFirst = [...events].reverse();
  const rows = showsAll ? newestFirst : newestFirst.slice(0, INITIAL_ROWS);
  return (
    <Card title="Events">
      {events.length === 0 ? (
        <p class="dim">Nothing yet.</p>
      ) : (
        <ol class="events scroll tall" tabIndex={0} aria-label="Events, newest first">
          {rows.map(({ atMs, level, text, kind }, index) => (
            <li key={newestFirst.length - index} class={level}>
              <time>{displayOffset(atMs)}</time>
              <span class={`event-kind ${kind === undefined ? '' : `mark-${kind}`}`}>{kind === undefined ? level : kindNames[kind]}</span>
              <UntrustedText text={text} max={240} />
            </li>
          ))}
        </ol>
      )}
      {newestFirst.length > rows.length && (
        <button type="button" class="link" onClick={() => setShowsAll(true)}>
          Show all {newestFirst.length}
        </button>
      )}
    </Card>
  );
}
