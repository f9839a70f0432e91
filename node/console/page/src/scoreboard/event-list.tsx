// The event list, newest first. It includes events that are not drawn as chart annotations.

import type { EventRow } from '../../../protocol.ts';
import { toneByKind } from '../charts/annotation-paint.ts';
import { Card, UntrustedText } from '../components/components.tsx';
import { useFirstRows } from '../components/data-table.tsx';
import { kindNames } from '../state/annotations.ts';
import { displayOffset } from '../state/text.ts';
import { toneStyle } from '../state/theme.ts';

const INITIAL_ROWS = 100;

export function EventList({ events }: { events: readonly EventRow[] }) {
  const [rows, showAllButton] = useFirstRows(events.toReversed(), INITIAL_ROWS);
  return (
    <Card title="Events">
      {events.length === 0 ? (
        <p class="dim">Nothing yet.</p>
      ) : (
        <ol class="events scroll tall" tabIndex={0} aria-label="Events, newest first">
          {rows.map(({ atMs, level, text, kind }, index) => (
            <li key={events.length - index} class={level}>
              <time>{displayOffset(atMs)}</time>
              <span class="event-kind" style={toneStyle((kind && toneByKind[kind]) ?? 'border')}>
                {kind === undefined ? level : kindNames[kind]}
              </span>
              <UntrustedText text={text} max={240} />
            </li>
          ))}
        </ol>
      )}
      {showAllButton}
    </Card>
  );
}
