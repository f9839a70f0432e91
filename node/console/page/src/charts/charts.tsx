// The charts of a run with their toolbar: time range, group, metric and annotation legend. Load, throughput, latency, errors and
// media quality are stacked on one time axis, followed by the curves of a ramp. The other charts are further down the page.

import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Summary, ThresholdResult } from '../../../../results/schemas/summary-types.ts';
import { optionsOf, SelectField } from '../components/fields.tsx';
import { ALL_GROUPS_KEY } from '../state/history.ts';
import { chartedSummary, chartWindow, history } from '../state/model.ts';
import { displayOffset } from '../state/text.ts';
import { AnnotationLegend } from './annotation-legend.tsx';
import { Chart } from './chart.tsx';
import { chartedLatencyMetrics, commonCauses, latencyChart, loadCharts, mediaCharts } from './chart-list.ts';
import type { ChartSpec } from './chart-spec.ts';
import { HeatChart } from './heat-map.tsx';
import { hostCharts, hostNames } from './host-charts.ts';
import { rampCharts, rateChart } from './throughput-chart.ts';

const spans: ReadonlyArray<readonly [name: string, ms: number | null]> = [
  ['2 min', 120_000],
  ['10 min', 600_000],
  ['1 h', 3_600_000],
  ['All', null],
];

/** Caches a key of the available choices and lines, recomputed only when the history changes. */
const choicesKeyCache = new WeakMap<object, { readonly version: number; readonly names: string }>();
function choicesKey(): string {
  const cached = choicesKeyCache.get(history);
  if (cached?.version === history.version) return cached.names;
  const causes = history.groups.map((group) => commonCauses(history, group).map(({ label }) => label));
  const names = `${history.metrics.length} ${history.groups.length} ${history.heatMetrics.length} ${causes.join()}`;
  choicesKeyCache.set(history, { version: history.version, names });
  return names;
}

/** Re-renders when the visible range or the available choices change. */
function useChartWindow(): void {
  const [, setRenderKey] = useState('');
  useEffect(() => {
    const listener = (): void => {
      const { spanMs, isFollowing } = chartWindow;
      const names = `${choicesKey()} ${hostsKey()}`;
      // The displayed time changes while the user pans, but not while the chart follows the run.
      setRenderKey(`${spanMs} ${isFollowing} ${names} ${isFollowing ? '' : Math.round(chartWindow.range.toMs / 1000)}`);
    };
    listener();
    return chartWindow.listen(listener);
  }, []);
}

function Choice(props: { label: string; value: string; all?: string; names: readonly string[]; onChoose: (name: string) => void }) {
  return (
    <SelectField class="choice" label={props.label} value={props.value} onValue={props.onChoose}>
      {props.all !== undefined && <option value={ALL_GROUPS_KEY}>{props.all}</option>}
      {optionsOf(props.names)}
    </SelectField>
  );
}

/** Returns the lowest limit of the percentile thresholds on this metric. */
function limitOf(thresholds: readonly ThresholdResult[], metric: string, group: string): number | undefined {
  const limits = thresholds
    .filter(({ selector, unit, expression }) => unit === 'ms' && /^p\(|^max|^med/.test(expression) && selector.split('{')[0] === metric)
    .filter(({ selector }) => group === ALL_GROUPS_KEY || !selector.includes('{') || selector.includes(`group:${group}`))
    .map(({ limit }) => limit);
  return limits.length === 0 ? undefined : Math.min(...limits);
}

/**
 * Returns the candidates for the default latency metric: those with a threshold, then the main latencies of the
 * endpoint types, then the join duration.
 */
const preferredMetrics = (thresholds: readonly ThresholdResult[]): string[] => [
  ...thresholds.filter(({ unit }) => unit === 'ms').map(({ selector }) => selector.split('{')[0] ?? ''),
  ...history.heatMetrics.filter((name) => !name.startsWith('ep_')),
  ...history.heatMetrics,
];

/** Host lines are reselected only every this many updates, because selection reads every column and frequent changes would distract. */
const HOST_CHOICE_VERSIONS = 5;
const hostsKey = (): string =>
  history.hosts.length === 0 ? '' : `${history.hosts.length} ${Math.floor(history.version / HOST_CHOICE_VERSIONS)}`;

function HostCharts() {
  const [selected, setSelected] = useState<string>(ALL_GROUPS_KEY);
  const names = hostNames(history);
  const host = names.includes(selected) ? selected : ALL_GROUPS_KEY;
  const charts = useMemo(() => hostCharts(history, host), [history, host, hostsKey()]);
  if (names.length === 0) return null;
  return (
    <>
      <div class="toolbar">
        <Choice label="Hosts under test" value={host} all="all hosts" names={names} onChoose={setSelected} />
      </div>
      <div class="chart-grid">
        {charts.map((chart) => (
          <Chart key={`${host}${chart.title}`} {...chart} />
        ))}
      </div>
    </>
  );
}

function chartLists(group: string, metric: string, limit: number | undefined, summary: Summary | null) {
  const { users, arrivals, failures } = loadCharts(history, group);
  const media = mediaCharts(history, group);
  const quality = media.find(({ range }) => range !== undefined) ?? media[0];
  const latency = metric === '' ? undefined : latencyChart(history, metric, group, limit);
  const [requests, received] = [false, true].map((isReceived) => rateChart(history, group, isReceived, summary?.run.durationMs));
  // A live run keeps the empty chart, so that its first error does not move the page.
  const hasErrors = summary === null || failures.lines.some(({ read }) => read()?.some(Boolean));
  return {
    stack: [users, requests, latency, hasErrors ? failures : undefined, quality].filter((chart) => chart !== undefined),
    ramps: summary === null ? [] : rampCharts(history, summary),
    rates: [received, arrivals].filter((chart) => chart !== undefined),
    media: media.filter((chart) => chart !== quality),
  };
}

interface ChartsProps {
  readonly thresholds: readonly ThresholdResult[];
  /** Without data, only the children are shown. They keep their state, such as an open dialog, when data arrives. */
  readonly hasData: boolean;
  /** Placed between the stack and the other charts. */
  readonly children: ComponentChildren;
}

export function Charts({ thresholds, hasData, children }: ChartsProps) {
  useChartWindow();
  const [chosenGroup, setGroup] = useState<string>(ALL_GROUPS_KEY);
  const group = history.groups.includes(chosenGroup) ? chosenGroup : ALL_GROUPS_KEY;
  const [metric, setMetric] = useState('');
  const names = chartedLatencyMetrics(history);
  const selected = [metric, ...preferredMetrics(thresholds)].find((name) => names.includes(name)) ?? names[0] ?? '';
  const limit = limitOf(thresholds, selected, group);
  const summary = chartedSummary();
  const chartsKey = `${group}|${selected}|${limit}|${choicesKey()}`;
  // `chartsKey` covers everything that determines the set of charts.
  const lists = useMemo(() => chartLists(group, selected, limit, summary), [history, hasData, chartsKey, summary]);
  const cards = (charts: readonly ChartSpec[]) =>
    charts.map((chart) => <Chart key={`${group}${chart.title}${chart.ramp?.label}`} {...chart} />);
  const heatMetric = history.heatMetrics.includes(selected) ? selected : undefined;
  const { isFollowing, spanMs } = chartWindow;
  const stack = (
    <section class="charts" aria-labelledby="charts-title">
      <h2 class="hidden" id="charts-title">
        Charts over time
      </h2>
      <div class="toolbar">
        <fieldset class="segments">
          <legend class="hidden">Time range</legend>
          {spans.map(([name, ms]) => (
            <button type="button" key={name} aria-pressed={isFollowing && spanMs === ms} onClick={() => chartWindow.show(ms)}>
              {name}
            </button>
          ))}
        </fieldset>
        <button type="button" disabled={isFollowing} onClick={() => chartWindow.follow()}>
          {isFollowing ? 'Following' : `Follow (now at ${displayOffset(chartWindow.range.toMs)})`}
        </button>
        <Choice label="Group" value={group} all="all groups" names={history.groups} onChoose={setGroup} />
        {names.length > 0 && <Choice label="Latency" value={selected} names={names} onChoose={setMetric} />}
        <AnnotationLegend />
      </div>
      <div class="stack card">
        {lists.stack.map((chart) => (
          <Chart
            key={`${group}${chart.title}`}
            {...chart}
            stacked={chart === lists.stack.at(-1) ? 'bottom' : 'upper'}
            stackSize={lists.stack.length}
          />
        ))}
      </div>
      {lists.ramps.length > 0 && <div class="chart-grid">{cards(lists.ramps)}</div>}
    </section>
  );
  const others = (
    <section class="charts" aria-labelledby="more-charts-title">
      <h2 class="hidden" id="more-charts-title">
        More charts
      </h2>
      <div class="chart-grid">
        {cards(lists.rates)}
        {heatMetric !== undefined && <HeatChart metric={heatMetric} group={group} title={`${heatMetric}, heat map`} />}
        {cards(lists.media)}
      </div>
      <HostCharts />
    </section>
  );
  return (
    <>
      {hasData && stack}
      {children}
      {hasData && others}
    </>
  );
}
