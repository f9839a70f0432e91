// A live region for screen readers. It announces phase changes, the verdict, and new warnings and errors, but no values
// that change every second. Announcements are batched a few seconds apart, so that they do not interrupt each other.

import { useEffect, useRef, useState } from 'preact/hooks';
import { outcomeOf } from '../../../results/present/view/outcome.ts';
import { after } from './state/browser.ts';
import { useModel } from './state/model.ts';
import { displayText, truncateText } from './state/text.ts';

const INTERVAL_MS = 4000;
const BATCH_MAX = 3;
const LENGTH_MAX = 160;

/** Joins the first pending announcements and counts the rest. */
export function formatAnnouncement(pending: readonly string[]): string {
  const announcement = pending.slice(0, BATCH_MAX).map((text) => displayText(truncateText(text, LENGTH_MAX) ?? text));
  const remainingCount = pending.length - announcement.length;
  return [...announcement, ...(remainingCount > 0 ? [`and ${remainingCount} more events`] : [])].join('. ');
}

export function Announcer() {
  const { live, events, report } = useModel();
  const [announcement, setAnnouncement] = useState('');
  const pending = useRef<string[]>([]);
  const isThrottled = useRef(false);
  const lastSeen = useRef<{ runId: string | null; phase: string; newestMs: number; outcome: string } | null>(null);
  const announceNext = (): void => {
    if (isThrottled.current || pending.current.length === 0) return;
    setAnnouncement(formatAnnouncement(pending.current.splice(0)));
    isThrottled.current = true;
    after(INTERVAL_MS, () => {
      isThrottled.current = false;
      announceNext();
    });
  };
  useEffect(() => {
    if (live === null) return;
    const { runId, board } = live;
    const current = {
      runId,
      phase: board.phase,
      newestMs: events.at(-1)?.atMs ?? -Infinity,
      outcome: report === null ? '' : outcomeOf(report.verdict),
    };
    const previous = lastSeen.current;
    lastSeen.current = current;
    // Do not announce the state that existed when the page was opened.
    if (previous === null || previous.runId !== runId) return;
    if (previous.phase !== current.phase) pending.current.push(`The run is ${current.phase}`);
    // The first events received predate the page, too.
    const hasBaseline = previous.newestMs !== -Infinity;
    for (const { atMs, level, text } of events) if (hasBaseline && atMs > previous.newestMs && level !== 'info') pending.current.push(text);
    if (current.outcome !== '' && previous.outcome === '') pending.current.push(`The run has ended, verdict ${current.outcome}`);
    announceNext();
  }, [live, events, report]);
  return (
    <p class="hidden announcer" role="status" aria-label="Run updates">
      {announcement === '' ? null : announcement}
    </p>
  );
}
