// A live region for screen readers. It announces phase changes, the verdict, and new warnings and errors, but no values
// that change every second. Announcements are batched a few seconds apart, so that they do not interrupt each other.

import { useEffect, useRef, useState } from 'preact/hooks';
import { outcomeOf } from '../../../results/render/view/outcome.ts';
import { after } from './state/browser.ts';
import { useModel } from './state/model.ts';
import { displayText, truncateText } from './state/text.ts';

const INTERVAL_MS = 4000;
const BATCH_MAX = 3;
const LENGTH_MAX = 160;

/** Joins the first pending announcements and counts the rest. */
export function formatAnnouncement(waiting: readonly string[]): string {
  const announcement = waiting.slice(0, BATCH_MAX).map((text) => displayText(truncateText(text, LENGTH_MAX) ?? text));
  const more = waiting.length - announcement.length;
  return [...announcement, ...(more > 0 ? [`and ${more} more events`] : [])].join('. ');
}

export function Announcer() {
  const { live, events, report } = useModel();
  const [announcement, setAnnouncement] = useState('');
  const waiting = useRef<string[]>([]);
  const isQuiet = useRef(false);
  const known = useRef<{ runId: string | null; phase: string; newestMs: number; outcome: string } | null>(null);
  const speak = (): void => {
    if (isQuiet.current || waiting.current.length === 0) return;
    setAnnouncement(formatAnnouncement(waiting.current.splice(0)));
    isQuiet.current = true;
    after(INTERVAL_MS, () => {
      isQuiet.current = false;
      speak();
    });
  };
  useEffect(() => {
    if (live === null) return;
    const { runId, board } = live;
    const now = {
      runId,
      phase: board.phase,
      newestMs: events.at(-1)?.atMs ?? -Infinity,
      outcome: report === null ? '' : outcomeOf(report.verdict),
    };
    const old = known.current;
    known.current = now;
    // Do not announce the state that existed when the page was opened.
    if (old === null || old.runId !== runId) return;
    if (old.phase !== now.phase) waiting.current.push(`The run is ${now.phase}`);
    // The first events received predate the page, too.
    const isNews = old.newestMs !== -Infinity;
    for (const { atMs, level, text } of events) if (isNews && atMs > old.newestMs && level !== 'info') waiting.current.push(text);
    if (now.outcome !== '' && old.outcome === '') waiting.current.push(`The run has ended, verdict ${now.outcome}`);
    speak();
  }, [live, events, report]);
  return (
    <p class="hidden announcer" role="status" aria-label="Run updates">
      {announcement === '' ? null : announcement}
    </p>
  );
}
