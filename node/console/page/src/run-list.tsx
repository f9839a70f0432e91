// The list of stored runs, with their tags, load and latency. It can be searched, and leads to the report of a run, to
// the comparison of two, and to the trend of a scenario.

import { useEffect, useState } from 'preact/hooks';
import { outcomeOf } from '../../../results/present/view/outcome.ts';
import { formatCount, formatElapsed, plural } from '../../../stats/units.ts';
import { LISTED_RUNS_MAX } from '../../limits.ts';
import type { RunRow } from '../../protocol.ts';
import { Card, Chip, ErrorNotice, Loading, UntrustedText } from './components/components.tsx';
import { InputField } from './components/fields.tsx';
import { outcomeTone } from './report/report.tsx';
import { RerunDialog } from './rerun-dialog.tsx';
import { api } from './state/api.ts';
import { useAction, useLoaded } from './state/loaded.ts';
import { useModel } from './state/model.ts';
import { goTo, hashOf } from './state/route.ts';
import { baselineFor, findRuns, hasReport, tagTexts } from './state/run-rows.ts';
import { displayCount, displayMs, displayText, NONE } from './state/text.ts';

/** Outlives the list, so that the search is still there after a visit to a report. */
let lastSearch = '';

/** Returns a key that changes when the watched run changes, starts or ends, or when the page becomes visible again. */
function useRefreshKey(): string {
  const { live, report } = useModel();
  const [visits, setVisits] = useState(0);
  useEffect(() => {
    const listener = (): void => {
      if (document.visibilityState === 'visible') setVisits((count) => count + 1);
    };
    document.addEventListener('visibilitychange', listener);
    return () => document.removeEventListener('visibilitychange', listener);
  }, []);
  return [live?.runId, live?.board.phase, report?.run.runId, report?.verdict.verdict, report?.verdict.isInconclusive, visits].join(' ');
}

export function RunList() {
  const { value: runs, error } = useLoaded('runs', api.runs, useRefreshKey());
  const { session } = useModel();
  const [search, setSearch] = useState(lastSearch);
  lastSearch = search;
  const [selected, setSelected] = useState<readonly string[]>([]);
  const [rerunId, setRerunId] = useState<string | null>(null);
  const { run: runAction, error: startError } = useAction();
  const start = (id: string, agreedUsd: number | null): void => runAction(() => api.rerun(id, agreedUsd).then(() => goTo('live')));
  const toggle = (id: string): void =>
    setSelected(selected.includes(id) ? selected.filter((selectedId) => selectedId !== id) : [...selected, id].slice(-2));
  const found = findRuns(runs ?? [], search);
  const aside = (
    <div class="buttons">
      <InputField class="choice" label="Search" type="search" value={search} placeholder="tag, scenario, verdict" onValue={setSearch} />
      <CompareButton runs={runs ?? []} selected={selected} />
    </div>
  );
  return (
    <Card title="Runs" aside={aside}>
      {runs === null && error === null && <Loading what="runs" />}
      <ErrorNotice error={error} />
      <ErrorNotice error={startError} />
      {runs !== null && found.length === 0 && <p class="dim">{runs.length === 0 ? 'No runs yet.' : 'No run matches the search.'}</p>}
      <TrendLinks runs={found} />
      {found.length > 0 && (
        <div class="scroll">
          <table aria-label="Runs" class="runs">
            <Head />
            <tbody>
              {found.map((run) => (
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
      {runs?.length === LISTED_RUNS_MAX && <p class="dim">The list and the search cover the newest {LISTED_RUNS_MAX} runs.</p>}
      {rerunId !== null && <RerunDialog id={rerunId} onStart={(agreedUsd) => start(rerunId, agreedUsd)} onClose={() => setRerunId(null)} />}
    </Card>
  );
}

/** Compares two selected runs, or a single one with the baseline of its scenario. */
function CompareButton({ runs, selected }: { runs: readonly RunRow[]; selected: readonly string[] }) {
  const single = selected.length === 1 ? runs.find(({ id }) => id === selected[0]) : undefined;
  const baseline = single && baselineFor(runs, single);
  const pair = baseline === undefined ? selected : [baseline.id, ...selected];
  const label = baseline === undefined ? 'Compare selected' : `Compare with baseline ${displayText(baseline.baselines?.[0] ?? '', 24)}`;
  return (
    <button type="button" disabled={pair.length !== 2} onClick={() => goTo('runs', ...pair)}>
      {pair.length === 2 ? label : `Choose ${2 - pair.length} to compare`}
    </button>
  );
}

function TrendLinks({ runs }: { runs: readonly RunRow[] }) {
  const measured = runs.filter((run) => hasReport(run) && run.capacity === undefined).map(({ scenario }) => scenario);
  const repeated = [...new Set(measured.filter((scenario, index) => measured.indexOf(scenario) < index))];
  if (repeated.length === 0) return null;
  return (
    <p class="result-links trends">
      {repeated.map((scenario) => (
        <a key={scenario} href={hashOf('trend', scenario)}>
          Trend of {displayText(scenario, 40)}
        </a>
      ))}
    </p>
  );
}

const Head = () => (
  <thead>
    <tr>
      <th scope="col">
        <span class="hidden">Compare</span>
      </th>
      {['Verdict', 'Scenario', 'Tags', 'Started'].map((title) => (
        <th scope="col" key={title}>
          {title}
        </th>
      ))}
      {['Duration', 'Load', 'p95'].map((title) => (
        <th scope="col" class="number" key={title}>
          {title}
        </th>
      ))}
      <th scope="col" class="reason">
        Reason
      </th>
      <th scope="col">
        <span class="hidden">Again</span>
      </th>
    </tr>
  </thead>
);

interface RunProps {
  readonly run: RunRow;
  readonly isSelected: boolean;
  readonly onToggle: () => void;
  /** Null if the session may not start runs. */
  readonly onRerun: (() => void) | null;
}

/** A short format leaves room for the verdict on narrow screens. */
const START_STYLE = { dateStyle: 'short', timeStyle: 'short' } as const;
const TAGS_SHOWN = 6;

/** The peak of a capacity search is an overload, so its row has the load that held. */
function loadText({ capacity, usersPeak }: RunRow): string {
  if (capacity === undefined) return usersPeak === undefined ? NONE : plural(usersPeak, 'user');
  if (capacity.load === null) return 'none held';
  if (capacity.meetings !== undefined) return plural(capacity.meetings, 'meeting');
  return capacity.unit === 'rate' ? `${displayCount(capacity.load)} arrivals/s` : plural(capacity.load, 'user');
}

function Labels({ run }: { run: RunRow }) {
  const tags = tagTexts(run);
  return (
    <>
      {run.capacity !== undefined && <Chip tone="accent">capacity</Chip>}
      {run.baselines !== undefined && <Chip tone="accent">baseline {displayText(run.baselines.join(', '), 60)}</Chip>}
      {tags.slice(0, TAGS_SHOWN).map((text) => (
        <code key={text} class="tag">
          <UntrustedText text={text} max={48} />
        </code>
      ))}
      {tags.length > TAGS_SHOWN && <span class="dim">{formatCount(tags.length - TAGS_SHOWN)} more</span>}
    </>
  );
}

function Run({ run, isSelected, onToggle, onRerun }: RunProps) {
  const { id, scenario, startedWallMs, durationMs, exitCode, reason, isKept, capacity, p95Ms } = run;
  const outcome = outcomeOf(run);
  return (
    <tr>
      <td>
        <input
          type="checkbox"
          checked={isSelected}
          disabled={!hasReport(run)}
          aria-label={`Compare ${displayText(id)}`}
          onChange={onToggle}
        />
      </td>
      <td class="verdict nowrap">
        <Chip tone={outcomeTone[outcome]}>{outcome}</Chip>
        {exitCode !== null && exitCode !== 0 && <span class="dim"> exit {exitCode}</span>}
      </td>
      <th scope="row">
        {hasReport(run) ? (
          <a href={hashOf(capacity === undefined ? 'runs' : 'capacity', id)} title={displayText(id)}>
            {displayText(scenario, 60)}
          </a>
        ) : (
          <UntrustedText text={scenario} max={48} />
        )}
      </th>
      <td class="labels">
        <Labels run={run} />
      </td>
      <td class="when nowrap">{startedWallMs === null ? NONE : new Date(startedWallMs).toLocaleString([], START_STYLE)}</td>
      <td class="length number">{durationMs === 0 ? NONE : formatElapsed(durationMs)}</td>
      <td class="load number">{loadText(run)}</td>
      <td class="p95 number">{displayMs(capacity === undefined ? p95Ms : null)}</td>
      <td class="reason">
        <UntrustedText text={reason} max={100} isSentence />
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
