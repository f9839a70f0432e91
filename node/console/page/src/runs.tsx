// The Results tab: the list of stored runs, the report of one run, the comparison of two, the result of a capacity search
// and the trend of a scenario. The selection is in the URL, so it can be bookmarked and shared.

import { useEffect } from 'preact/hooks';
import { shellJoin } from '../../../base/shell-quote.ts';
import { outcomeOf } from '../../../results/present/view/outcome.ts';
import { olderFirst } from '../../../results/present/view/run-pairs.ts';
import type { Summary } from '../../../results/schemas/summary-types.ts';
import { CommandLine, ErrorNotice, Loading } from './components/components.tsx';
import { ExampleProvider } from './components/examples.tsx';
import { FramedReport } from './report/framed-report.tsx';
import { EndedRun } from './report/report.tsx';
import { ReportDownload } from './report/report-download.tsx';
import { RunList } from './run-list.tsx';
import { ApiError, api, pageUrls } from './state/api.ts';
import { type ChartedRun, createStoredChartedRun } from './state/charted-run.ts';
import { useLoaded } from './state/loaded.ts';
import { updateModel, useModel } from './state/model.ts';
import { hashOf } from './state/route.ts';
import { displayText } from './state/text.ts';

/** `route` begins with `runs`, `capacity` or `trend`. */
export function RunsTab({ route: [view, first, second] }: { route: readonly string[] }) {
  if (first === undefined) return <RunList />;
  if (view === 'trend') return <Trend scenario={first} />;
  if (view === 'capacity') return <Capacity id={first} />;
  return second === undefined ? <StoredRun id={first} /> : <Comparison left={first} right={second} />;
}

type Link = readonly [name: string, ...route: string[]];

/** The links above a result. A guest has no list of runs to return to. */
function Links({ links }: { links: readonly Link[] }) {
  const shared = useModel().session?.shared;
  const back: readonly Link[] =
    shared === undefined ? [['← All runs', 'runs']] : shared.runs.length > 1 ? [['Comparison', 'runs', ...shared.runs]] : [];
  if (back.length + links.length === 0) return null;
  return (
    <p class="result-links">
      {[...back, ...links].map(([name, ...route]) => (
        <a key={name} href={hashOf(...route)}>
          {displayText(name)}
        </a>
      ))}
    </p>
  );
}

/** Loads a stored run. It has no timeline if it never started or was coordinated on another machine. */
async function loadStoredRun(id: string): Promise<{ summary: Summary; run: ChartedRun | null }> {
  const [summary, timeline] = await Promise.all([api.summary(id), api.runTimeline(id).catch(ignoreMissingTimeline)]);
  return { summary, run: timeline === null ? null : createStoredChartedRun(timeline, summary) };
}

function ignoreMissingTimeline(error: unknown): null {
  if (error instanceof ApiError && error.code === 'QUILT_NO_TIMELINE') return null;
  throw error;
}

/** Makes the browser tab's title describe the open view instead of the watched run. */
function useViewingLabel(label: string): void {
  useEffect(() => {
    updateModel({ viewingLabel: label });
    return () => updateModel({ viewingLabel: null });
  }, [label]);
}

function StoredRun({ id }: { id: string }) {
  const { value, error } = useLoaded(id, () => loadStoredRun(id));
  useViewingLabel(value === null ? 'report' : outcomeOf(value.summary.verdict));
  return (
    <>
      <Links links={value?.summary.command?.capacity === undefined ? [] : [['Result of the capacity search', 'capacity', id]]} />
      <ErrorNotice error={error} />
      {value === null && error === null && <Loading what="the report" />}
      {value !== null && (
        <ExampleProvider key={id} id={id} isLive={false}>
          <EndedRun {...value} download={<ReportDownload id={id} runId={value.summary.run.runId} />} />
        </ExampleProvider>
      )}
      <CommandLine command={shellJoin('quilt-swarm', 'report', `runs/${id}`)} />
    </>
  );
}

function Comparison({ left, right }: { left: string; right: string }) {
  const summaryOf = async (id: string) => ({ id, summary: await api.summary(id) });
  const { value: runs, error } = useLoaded(`${left}/${right}`, async () =>
    olderFirst(...(await Promise.all([summaryOf(left), summaryOf(right)]))),
  );
  useViewingLabel('comparison');
  const [older, newer] = runs === null ? [left, right] : [runs[0].id, runs[1].id];
  return (
    <>
      <Links
        links={[
          ['Report of the older run', 'runs', older],
          ['Report of the newer run', 'runs', newer],
        ]}
      />
      <ErrorNotice error={error} />
      {runs === null && error === null && <Loading what="the comparison" />}
      {runs !== null && <FramedReport key={`${older}/${newer}`} what="the comparison" url={pageUrls.comparison(older, newer)} />}
      <CommandLine command={shellJoin('quilt-swarm', 'compare', `runs/${older}`, `runs/${newer}`)} />
    </>
  );
}

function Capacity({ id }: { id: string }) {
  useViewingLabel('capacity');
  return (
    <>
      <Links links={[['Report of all steps', 'runs', id]]} />
      <FramedReport key={id} what="the capacity" url={pageUrls.capacity(id)} />
    </>
  );
}

function Trend({ scenario }: { scenario: string }) {
  useViewingLabel('trend');
  return (
    <>
      <Links links={[]} />
      <FramedReport key={scenario} what="the trend" url={pageUrls.trend(scenario)} />
      <CommandLine command={shellJoin('quilt-swarm', 'trend', '--scenario', scenario)} />
    </>
  );
}
