// The page layout: header, tabs, connection status and theme. The URL hash selects the tab. A lost connection is shown
// in a banner above the last known data.

import { useEffect, useRef, useState } from 'preact/hooks';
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
import { currentTheme, setTheme, type Theme } from './state/theme.ts';

const themes: ReadonlyArray<readonly [Theme, string]> = [
  ['system', 'System'],
  ['light', 'Light'],
  ['dark', 'Dark'],
];

function ThemeSwitch() {
  const [theme, setSelectedTheme] = useState(currentTheme());
  return (
    <label class="choice theme">
      <span class="hidden">Theme</span>
      <select
        value={theme}
        onChange={(event) => {
          const selected = event.currentTarget.value as Theme;
          setTheme(selected);
          setSelectedTheme(selected);
        }}
      >
        {themes.map(([id, name]) => (
          <option key={id} value={id}>
            {name}
          </option>
        ))}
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

export function App() {
  const model = useModel();
  const { session, live, connection } = model;
  const status = runStatusOf(model);
  const [routeTab, ...rest] = useRoute();
  const hasCatapult = session !== null && (session.mode === 'catapult' || session.canStart);
  const tabs: Tab[] = [{ id: 'live', name: 'Scoreboard' }];
  if (hasCatapult) tabs.push({ id: 'catapult', name: 'Catapult' }, { id: 'runs', name: 'Runs' });
  // Choose the default tab once, so that a run started elsewhere does not take the user away from a scenario or report.
  const initialView = useRef<ReturnType<typeof initialViewOf>>(null);
  initialView.current ??= initialViewOf(model);
  const defaultTab = hasCatapult && initialView.current === 'catapult' ? 'catapult' : 'live';
  const selected = tabs.find(({ id }) => id === routeTab)?.id ?? defaultTab;
  const title = titleOf(model);
  // Until the session's permissions are known, showing a different tab than requested would only cause a flash.
  const isAwaitingSession = session === null && routeTab !== undefined && routeTab !== 'live';
  useEffect(() => {
    document.title = title;
  }, [title]);
  // Scroll to the top when the tab changes.
  useEffect(() => scrollTo(0, 0), [selected]);
  useEffect(refreshSession, [live === null, live?.runId, connection.is === 'lost']);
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
        <span class={`line ${statusClass[status]}`} role="status">
          {RUN_STATUS_LABELS[status]}
        </span>
        {session?.canShare === true && <ShareButton />}
        <ThemeSwitch />
      </header>
      <Banner {...model} />
      <main>
        <div id="page" class="page" role="tabpanel" aria-labelledby={`tab-${selected}`} tabIndex={-1}>
          {selected === 'live' && (isAwaitingSession ? <Loading what="the console" /> : <Scoreboard />)}
          {selected === 'catapult' && <Catapult path={rest} />}
          {selected === 'runs' && <RunsTab path={rest} />}
        </div>
      </main>
      <footer class="bottom dim">
        {session !== null &&
          `version ${session.version} · ${footerTextOf(model)} · ${session.canSteer ? 'operator access' : 'read-only access'}`}
      </footer>
    </>
  );
}
