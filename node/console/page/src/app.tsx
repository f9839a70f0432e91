// The page layout: header, tabs, connection status and theme. The URL hash selects the tab. A lost connection is shown
// in a banner above the last known data.

import { useEffect, useRef } from 'preact/hooks';
import type { SessionView } from '../../protocol.ts';
import { Banner } from './banner.tsx';
import { Catapult } from './catapult/catapult.tsx';
import { Loading, type Tab, Tabs } from './components/components.tsx';
import { RunsTab } from './runs.tsx';
import { Scoreboard } from './scoreboard/scoreboard.tsx';
import { ShareButton } from './share.tsx';
import { type ConnectionState, useModel } from './state/model.ts';
import { goTo, useRoute } from './state/route.ts';
import { footerTextOf, initialViewOf, RUN_STATUS_LABELS, type RunStatus, runStatusOf, titleOf } from './state/run-status.ts';
import { refreshSession } from './state/session.ts';
import { guestRoute } from './state/sharing.ts';
import { disconnect } from './state/socket.ts';
import { currentTheme, setTheme, type Theme } from './state/theme.ts';

function ThemeSwitch() {
  return (
    <label class="choice theme">
      <span class="hidden">Theme</span>
      <select value={currentTheme()} onChange={(event) => setTheme(event.currentTarget.value as Theme)}>
        <option value="system">System</option>
        <option value="light">Light</option>
        <option value="dark">Dark</option>
      </select>
    </label>
  );
}

/** The CSS class that colors the status dot. */
const statusClass: Readonly<Record<RunStatus, ConnectionState['is']>> = {
  connecting: 'connecting',
  none: 'away',
  forming: 'connecting',
  live: 'open',
  over: 'away',
  away: 'away',
  lost: 'lost',
};

/** The IDs are the first segments of the routes, which bookmarks contain. */
const TABS: readonly Tab[] = [
  { id: 'live', name: 'Watch' },
  { id: 'catapult', name: 'New test' },
  { id: 'runs', name: 'Results' },
];

const tabOf = ([view]: readonly string[]): string | undefined => (view === 'trend' || view === 'capacity' ? 'runs' : view);

function tabsOf(session: SessionView | null): readonly Tab[] {
  if (session?.shared !== undefined) return TABS.filter(({ id }) => id === (session.shared?.isWatched ? 'live' : 'runs'));
  return session !== null && (session.mode === 'catapult' || session.canStart) ? TABS : TABS.slice(0, 1);
}

export function App() {
  const model = useModel();
  const { session, live, report, connection } = model;
  const status = runStatusOf(model);
  const requested = useRoute();
  const tabs = tabsOf(session);
  // Choose the default tab once, so that a run started elsewhere does not take the user away from a scenario or report.
  const initialView = useRef<ReturnType<typeof initialViewOf>>(null);
  initialView.current ??= initialViewOf(model);
  const defaultTab = tabs.length > 1 && initialView.current === 'catapult' ? 'catapult' : 'live';
  const ownRoute = tabs.some(({ id }) => id === tabOf(requested)) ? requested : [defaultTab];
  const route = session?.shared === undefined ? ownRoute : guestRoute(requested, session.shared);
  const selected = tabOf(route) ?? defaultTab;
  /** False for a guest whose run the console does not watch. */
  const isWatching = session?.shared?.isWatched !== false;
  const hasNoResult = !isWatching && route.length === 1;
  const title = titleOf(model);
  // Until the session's permissions are known, showing a different tab than requested would only cause a flash.
  const isAwaitingSession = session === null && requested.length > 0 && requested[0] !== 'live';
  useEffect(() => {
    document.title = title;
  }, [title]);
  // Scroll to the top when the tab changes.
  useEffect(() => scrollTo(0, 0), [selected]);
  useEffect(refreshSession, [live === null, live?.runId, connection.is === 'lost']);
  useEffect(() => {
    if (!isWatching) disconnect();
  }, [isWatching]);
  return (
    <>
      <button type="button" class="skip" onClick={() => document.getElementById('page')?.focus()}>
        Skip to content
      </button>
      <header class="top">
        <h1>
          <span class="brand" aria-hidden="true" />
          quilt-swarm
        </h1>
        <nav aria-label="Console sections">
          <Tabs label="Console sections" tabs={tabs} chosen={selected} onChoose={(id) => goTo(id)} />
        </nav>
        <span class={`line ${statusClass[isWatching ? status : 'over']}`} role="status">
          {isWatching ? RUN_STATUS_LABELS[status] : 'shared result'}
        </span>
        {session?.canShare === true && <ShareButton route={route} watchedRunId={live?.runId ?? report?.run.runId ?? null} />}
        <ThemeSwitch />
      </header>
      {isWatching && <Banner {...model} />}
      <main>
        <div id="page" class="page" role="tabpanel" aria-labelledby={`tab-${selected}`} tabIndex={-1}>
          {selected === 'live' && (isAwaitingSession ? <Loading what="the console" /> : <Scoreboard />)}
          {selected === 'catapult' && <Catapult path={route.slice(1)} />}
          {selected === 'runs' && !hasNoResult && <RunsTab route={route} />}
          {hasNoResult && <p class="empty dim">This console cannot reach the shared run. Reload the page to try again.</p>}
        </div>
      </main>
      <footer class="bottom dim">
        {session !== null &&
          `version ${session.version} · ${isWatching ? footerTextOf(model) : 'shared link'} · ${session.canSteer ? 'operator access' : 'read-only access'}`}
      </footer>
    </>
  );
}
