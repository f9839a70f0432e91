// The Scoreboard tab, which shows the watched run. After the run has ended it shows the report, with the last live view
// collapsed below.

import { useState } from 'preact/hooks';
import type { NodeRow, SessionView } from '../../../protocol.ts';
import { Charts } from '../charts/charts.tsx';
import { CommandLine } from '../components/components.tsx';
import { ExampleProvider, ExamplesCard } from '../components/examples.tsx';
import { EndedRun } from '../report/report.tsx';
import { ReportDownload } from '../report/report-download.tsx';
import { LiveRequests } from '../report/requests.tsx';
import { chartRun, watchedRun } from '../state/charted-run.ts';
import { type PageModel, useModel } from '../state/model.ts';
import { type RunStatus, runStatusOf } from '../state/run-status.ts';
import { displayText } from '../state/text.ts';
import { LastLiveView, LoadSection, LocationsSection, NodesSection } from './dashboard.tsx';
import { EndNote } from './end-note.tsx';
import { LiveFaults } from './faults.tsx';
import { LogView } from './log-view.tsx';
import { OtherRun } from './other-run.tsx';
import { Alerts, Overview } from './overview.tsx';
import { RunControls } from './run-controls.tsx';
import { StartedCard } from './started-card.tsx';

const emptyTitles: Partial<Readonly<Record<RunStatus, string>>> = {
  connecting: 'Connecting',
  lost: 'Connecting',
  forming: 'The run is forming',
};

/** Shown while there is no data about any run. */
function Empty(model: PageModel) {
  const { connection, session } = model;
  const hint = session?.canStart ? 'Start a scenario under New test to see it live here.' : 'Waiting for the swarm.';
  return (
    <div class="empty">
      <h2>{emptyTitles[runStatusOf(model)] ?? 'No run to watch yet'}</h2>
      <p class="dim">{connection.is === 'away' ? displayText(connection.message) : hint}</p>
    </div>
  );
}

/** Replaces the run controls in a read-only session, and explains how to get control. */
function ReadOnlyNote({ reason }: { reason: NonNullable<SessionView['watchesBecause']> }) {
  if (reason === 'link') return <p class="dim">This link is read-only. To control the run, you need an operator link.</p>;
  return (
    <p class="dim">
      <span>This page is read-only, because its console has no operator key. With the key, control the run with</span>{' '}
      <CommandLine command="quilt-swarm console TICKET --key operator.key" />{' '}
      <span>or from the page of the node that created the swarm.</span>
    </p>
  );
}

export function Scoreboard() {
  const model = useModel();
  return (
    <ExampleProvider id={null} runId={model.report?.run.runId ?? model.live?.runId} isLive={model.report === null}>
      <WatchedRun {...model} />
    </ExampleProvider>
  );
}

function WatchedRun(model: PageModel) {
  const { live, events, report, session, started, replacedRun } = model;
  const [logNode, setLogNode] = useState<NodeRow | null>(null);
  const [isStopDialogOpen, setStopDialogOpen] = useState(false);
  // Before the process has a run, and after its report, no other part of the page offers a way to stop it.
  const canStop = session?.canStart === true && started?.isOfOthers !== true && (live === null || live.runId === null || report !== null);
  // Keep the card while its stop dialog is open, even if the run starts in the meantime.
  const isCardNeeded = report === null && (live === null || live.runId === null || isStopDialogOpen);
  const showsStartedCard = started !== null && (started.said.length > 0 || started.hasFailed || isCardNeeded);
  const status = runStatusOf(model);
  const isOver = status === 'over';
  const notices = (
    <>
      <OtherRun started={started} replacedRun={replacedRun} session={session} />
      {showsStartedCard && (
        <StartedCard
          started={started}
          isForming={status === 'forming'}
          canStop={canStop}
          isStopDialogOpen={isStopDialogOpen}
          onStopDialog={setStopDialogOpen}
        />
      )}
    </>
  );
  // The key keeps the log panel and its lines when the run ends and the layout changes.
  const log = logNode !== null && <LogView key="log" node={logNode} isOver={isOver} onClose={() => setLogNode(null)} />;
  chartRun(watchedRun);
  if (report !== null) {
    return (
      <>
        {notices}
        <EndNote {...model} />
        {log}
        <EndedRun
          summary={report}
          run={watchedRun}
          download={model.connection.is !== 'lost' && <ReportDownload key={report.run.runId} id={null} runId={report.run.runId} />}
        />
        {live !== null && <LastLiveView live={live} events={events} onLog={setLogNode} />}
      </>
    );
  }
  if (live === null) {
    return (
      <>
        {notices}
        <Empty {...model} />
      </>
    );
  }
  return (
    <>
      {notices}
      {isOver && <EndNote {...model} />}
      <Overview live={live} isOver={isOver} />
      <Alerts board={live.board} />
      <Charts thresholds={live.thresholds} hasData={live.board.phase !== 'forming'}>
        {/* The key resets the controls when the run changes, which closes any open confirmation. */}
        {session?.canSteer === true && !isOver && live.runId !== null && <RunControls key={live.runId} live={live} runId={live.runId} />}
        {session !== null && session.watchesBecause !== null && !isOver && <ReadOnlyNote reason={session.watchesBecause} />}
        <LiveRequests requests={live.board.requests} />
        {live.runId !== null && (
          <LiveFaults key={`faults ${live.runId}`} live={live} runId={live.runId} canSteer={session?.canSteer === true && !isOver} />
        )}
        <LoadSection live={live} />
      </Charts>
      {live.runId !== null && <ExamplesCard />}
      <NodesSection live={live} onLog={setLogNode} />
      {log}
      <LocationsSection live={live} events={events} />
    </>
  );
}
