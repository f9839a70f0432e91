// The Runs tab: the list of stored runs, the report of one run, and the comparison of two. The selection is in the URL,
// so it can be bookmarked and shared.

import { useEffect, useState } from 'preact/hooks';
import { shellJoin } from '../../../base/shell-quote.ts';
import { outcomeOf } from '../../../results/render/view/outcome.ts';
import { olderFirst } from '../../../results/render/view/run-pairs.ts';
import type { Summary } from '../../../results/schemas/summary-types.ts';
import { formatElapsed } from '../../../stats/units.ts';
import type { RunRow } from '../../protocol.ts';
import { Card, Chip, CommandLine, ErrorNotice, Loading, UntrustedText } from './components/components.tsx';
import { ExampleProvider } from './components/examples.tsx';
import { EndedRun } from './report/ended-run.tsx';
import { outcomeTone } from './report/report.tsx';
import { ReportDownload } from './report/report-download.tsx';
import { RunComparison } from './report/run-comparison.tsx';
import { RerunDialog } from './rerun-dialog.tsx';
import { ApiError, api } from './state/api.ts';
import { type ChartedRun, createStoredChartedRun } from './state/charted-run.ts';
import { useRefreshKey } from './state/freshness.ts';
import { updateModel, useModel } from './state/model.ts';
import { goTo } from './state/route.ts';
import { displayText, NONE } from './state/text.ts';

interface Loaded<T> {
  readonly value: T | null;
  readonly error: unknown;
}

/** Loads a value. A change of `key` clears and reloads it; a change of `refreshKey` reloads it while the old value stays visible. */
function useLoaded<T>(key: string, load: () => Promise<T>, refreshKey = ''): Loaded<T> {
  const [loaded, setLoaded] = useState<Loaded<T>>({ value: null, error: null });
  // The key identifies the requested value.
  useEffect(() => {
    setLoaded({ value: null, error: null });
  }, [key]);
  useEffect(() => {
    let isCurrent = true;
    load().then(
      (value) => isCurrent && setLoaded({ value, error: null }),
      (error: unknown) => isCurrent && setLoaded(({ value }) => ({ value, error })),
    );
    return () => {
      isCurrent = false;
    };
  }, [key, refreshKey]);
  return loaded;
}

export function RunsTab({ path }: { path: readonly string[] }) {
  const [first, second] = path;
  if (first !== undefined && second !== undefined) return <Comparison left={first} right={second} />;
  if (first !== undefined) return <StoredRun id={first} />;
  return <RunList />;
}

function RunList() {
  const { value: runs, error } = useLoaded('runs', api.runs, useRefreshKey());
  const { session } = useModel();
  const [selected, setSelected] = useState<readonly string[]>([]);
  const [rerunId, setRerunId] = useState<string | null>(null);
  const [startError, setStartError] = useState<unknown>(null);
  const start = (id: string, agreedUsd: number | null): void => {
    setStartError(null);
    api.rerun(id, agreedUsd).then(() => goTo('live'), setStartError);
  };
  const toggle = (id: string): void =>
    setSelected(selected.includes(id) ? selected.filter((selectedId) => selectedId !== id) : [...selected, id].slice(-2));
  const aside = (
    <button type="button" disabled={selected.length !== 2} onClick={() => goTo('runs', ...selected)}>
      {selected.length === 2 ? 'Compare selected' : `Choose ${2 - selected.length} to compare`}
    </button>
  );
  return (
    <Card title="Runs" aside={aside}>
      {runs === null && error === null && <Loading what="runs" />}
      {error !== null && <ErrorNotice error={error} />}
      {startError !== null && <ErrorNotice error={startError} />}
      {runs?.length === 0 && <p class="dim">No runs yet.</p>}
      {runs !== null && runs.length > 0 && (
        <div class="scroll">
          <table aria-label="Runs" class="runs">
            <thead>
              <tr>
                <th scope="col">
                  <span class="hidden">Compare</span>
                </th>
                <th scope="col">Verdict</th>
                <th scope="col">Scenario</th>
                <th scope="col">Started</th>
                <th scope="col" class="number">
                  Duration
                </th>
                <th scope="col">Reason</th>
                <th scope="col">
                  <span class="hidden">Again</span>
                </th>
              </tr>
            </thead>
            <tbody>
              {runs.map((run) => (
                <Run
                  key={run.id}
                  run={run}
                  isSelected={selected.includes(run.id)}
                  onToggle={() => toggle(run.id)}
                  onRerun={session?.canStart === true ? () => setRerunId(run.id) : null}
                />
              ))}
            </tbody>
          </table>
        </div>
      )}
      {rerunId !== null && <RerunDialog id={rerunId} onStart={(agreedUsd) => start(rerunId, agreedUsd)} onClose={() => setRerunId(null)} />}
    </Card>
  );
}

interface RunProps {
  readonly run: RunRow;
  readonly isSelected: boolean;
  readonly onToggle: () => void;
  /** Null if the session may not start runs. */
  readonly onRerun: (() => void) | null;
}

/** A short format leaves room for the verdict on narrow screens. */
const START_STYLE = { dateStyle: 'short', timeStyle: 'short' } as const;

function Run({ run, isSelected, onToggle, onRerun }: RunProps) {
  const { isKept } = run;
  const { id, scenario, startedWallMs, durationMs, verdict, exitCode, reason } = run;
  const outcome = outcomeOf(run);
  const hasReport = verdict === 'pass' || verdict === 'fail' || verdict === 'tainted';
  return (
    <tr>
      <td>
        <input type="checkbox" checked={isSelected} disabled={!hasReport} aria-label={`Compare ${displayText(id)}`} onChange={onToggle} />
      </td>
      <td class="verdict">
        <Chip tone={outcomeTone[outcome]}>{outcome}</Chip>
        {exitCode !== null && exitCode !== 0 && <span class="dim"> exit {exitCode}</span>}
      </td>
      <th scope="row">
        {hasReport ? (
          <a href={`#/runs/${encodeURIComponent(id)}`} title={displayText(id)}>
            {displayText(scenario, 60)}
          </a>
        ) : (
          <UntrustedText text={scenario} max={48} />
        )}
      </th>
      <td class="when nowrap">{startedWallMs === null ? NONE : new Date(startedWallMs).toLocaleString([], START_STYLE)}</td>
      <td class="length number">{durationMs === 0 ? NONE : formatElapsed(durationMs)}</td>
      <td class="reason">
        <UntrustedText text={reason} max={100} />
      </td>
      <td class="again">
        {isKept && onRerun !== null && (
          <button type="button" class="small" aria-label={`Run ${displayText(id)} again`} onClick={onRerun}>
            Again…
          </button>
        )}
      </td>
    </tr>
  );
}

const Back = () => (
  <p>
    <a href="#/runs">← All runs</a>
  </p>
);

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
      <Back />
      {error !== null && <ErrorNotice error={error} />}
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
  const { value, error } = useLoaded(`${left}/${right}`, async () => {
    const runs = olderFirst(...(await Promise.all([summaryOf(left), summaryOf(right)])));
    return { runs, comparison: await api.comparison(runs[0].id, runs[1].id) };
  });
  useViewingLabel('comparison');
  const ids = value?.runs.map(({ id }) => id) ?? [left, right];
  return (
    <>
      <Back />
      {error !== null && <ErrorNotice error={error} />}
      {value === null && error === null && <Loading what="the comparison" />}
      {value !== null && <RunComparison {...value} />}
      <CommandLine command={shellJoin('quilt-swarm', 'compare', ...ids.map((id) => `runs/${id}`))} />
    </>
  );
}
