// The report of a run as a page to read: verdict and reasons first, then thresholds, load, metrics, errors, nodes and
// what happened. Everything is from summary.json.

import type { ComponentChildren } from 'preact';
import { exitWords } from '../../../../node/base/errors.ts';
import { firstReason } from '../../../../node/report/first-reason.ts';
import { keyMetrics } from '../../../../node/report/key-metrics.ts';
import type { MetricSummary, NodeSummary, Summary, WebrtcSummary } from '../../../../node/report/summary-types.ts';
import { BYTES_PER_MB, formatDuration } from '../../../../node/report/units.ts';
import { isCutShort, outcomeOf } from '../../../scoreboard/outcome.ts';
import type { RunRow } from '../../protocol.ts';
import { Grid } from './grid.tsx';
import { ImpactOfRun, StillBroken } from './impact.tsx';
import { KeyMetrics, Target } from './key-metrics.tsx';
import { committeeRank, roleText } from './node-rows.ts';
import { Card, Chip, Text, type Tone } from './parts.tsx';
import { RequestsOfRun } from './requests.tsx';
import { SmallCurve } from './small-curve.tsx';
import { formatBytes, formatClock, formatCount, formatMs, formatShare, formatUnit, formatUsd, NONE, shown } from './text.ts';
import { Thresholds } from './thresholds.tsx';

export const outcomeTone: Readonly<Record<ReturnType<typeof outcomeOf<RunRow['verdict']>>, Tone>> = {
  pass: 'good',
  fail: 'bad',
  tainted: 'warn',
  stopped: 'warn',
  running: 'accent',
  unknown: 'calm',
};

/** `children` stand between what decided the verdict and all that was measured. */
export function ReportView({
  summary,
  download,
  children,
}: {
  summary: Summary;
  download: ComponentChildren;
  children?: ComponentChildren;
}) {
  const { run, verdict, load, errors, integrity, spending } = summary;
  const outcome = outcomeOf(verdict);
  const first = firstReason(summary);
  return (
    <article class="report" aria-label={`Report of run ${shown(run.runId)}`}>
      <StillBroken summary={summary} />
      <section class="card overview">
        <div class="clock">
          <div class="clock-head">
            <Chip tone={outcomeTone[outcome]}>{outcome}</Chip>
            {run.madeAloneBy !== undefined && (
              <strong class="warn">
                as <Text text={run.madeAloneBy} max={40} /> alone saw it
              </strong>
            )}
            <span class="dim">
              {verdict.exit === verdict.verdict ? '' : `${exitWords(verdict.exit)}, `}exit code {verdict.exitCode}
            </span>
          </div>
          <p class="time">
            {formatDuration(run.durationMs)}
            {isCutShort(run) && <small> of {formatDuration(run.plannedDurationMs)}</small>}
          </p>
          <p class="dim scenario">
            <Text text={run.scenario} max={60} /> · run <Text text={run.runId} max={24} />
            {run.startedWallMs === null ? '' : ` · ${new Date(run.startedWallMs).toLocaleString()}`}
          </p>
          {download}
        </div>
        <div class="results">
          <Target addresses={run.targets} />
          <KeyMetrics metrics={keyMetrics(summary)} />
          <dl class="figures secondary">
            {[
              ['Peak virtual users', formatCount(load.total.activePeak), `of ${formatCount(load.total.activePeakPlanned)} planned`],
              ['Started', formatCount(load.total.started), `${formatCount(load.total.failed)} failed`],
              ['Target errors', formatCount(errors.targetTotal), `${formatCount(errors.generatorTotal)} generator errors`],
              ['Tainted', formatShare(integrity.taintedShare), 'of windows'],
              ['Start skew', formatMs(integrity.startSkewMsP99), 'p99'],
              ...(spending === null ? [] : [['Cost', formatUsd(spending.usd), '']]),
            ].map(([name, value, of]) => (
              <div class="figure" key={name}>
                <dt>{name}</dt>
                <dd>
                  {value} <small>{of}</small>
                </dd>
              </div>
            ))}
          </dl>
        </div>
      </section>
      {verdict.reasons.length > 0 && (
        <ul class="troubles" aria-label="Reasons">
          {verdict.reasons.map(({ code, message, level }) => (
            <li key={code} class={level === 'fail' ? 'bad' : level === 'taint' ? 'warn' : 'note'}>
              <Text text={message} max={300} />
            </li>
          ))}
        </ul>
      )}
      {first.remedy !== null && (
        <p class="notice calm">
          <Text text={`${first.text}. What to do: ${first.remedy}`} max={600} />
        </p>
      )}
      <ImpactOfRun summary={summary} />
      <RequestsOfRun requests={summary.requests} />
      <div class="columns">
        <Card title="Load delivered">
          <SmallCurve
            label="Endpoints over the run"
            stepMs={load.curve.stepMs}
            main={load.curve.active}
            other={load.curve.planned}
            mainName="active"
            otherName="planned"
          />
          <Grid
            caption="Load by group"
            head={['Group', 'Type', 'Scheduled', 'Started', 'Finished', 'Failed', 'Planned', 'Assigned', 'Active']}
            texts={2}
            rows={[...load.groups, load.total].map((group) => [
              ...[group.group, group.type],
              ...[
                group.livesDue,
                group.started,
                group.finished,
                group.failed,
                group.activePeakPlanned,
                group.ownedPeak,
                group.activePeak,
              ].map(formatCount),
            ])}
          />
        </Card>
        <Thresholds thresholds={summary.thresholds} when="measured" isCompleted={run.end === 'completed'} />
      </div>
      {children}
      {summary.categories.map(({ category, metrics }) => (
        <Category key={category} category={category} metrics={metrics} />
      ))}
      {summary.webrtc !== undefined && <Webrtc {...summary.webrtc} />}
      <Rest summary={summary} />
    </article>
  );
}

function Category({ category, metrics }: { category: string; metrics: readonly MetricSummary[] }) {
  const nameOf = ({ metric, tags }: MetricSummary): string => {
    const pairs = Object.entries(tags).map(([name, value]) => `${name}:${value}`);
    return pairs.length === 0 ? metric : `${metric}{${pairs.join(',')}}`;
  };
  const trends = metrics.flatMap((metric) => {
    const { values, unit } = metric;
    if (values.kind !== 'trend') return [];
    const figures = [values.avg, values.min, values.p50, values.p90, values.p95, values.p99, values.max].map((value) =>
      formatUnit(value, unit),
    );
    return [[nameOf(metric), formatCount(values.count), ...figures]];
  });
  const others = metrics.flatMap((metric) => {
    const { values, unit, help } = metric;
    if (values.kind === 'trend') return [];
    if (values.kind === 'rate')
      return [
        [nameOf(metric), help, formatShare(values.total === 0 ? null : values.pass / values.total), `of ${formatCount(values.total)}`],
      ];
    if (values.kind === 'counter') return [[nameOf(metric), help, formatUnit(values.sum, unit), `${formatUnit(values.ratePerS, unit)}/s`]];
    return [[nameOf(metric), help, formatUnit(values.value, unit), `${formatUnit(values.min, unit)} to ${formatUnit(values.max, unit)}`]];
  });
  return (
    <Card title={`Metrics: ${shown(category)}`} id={`metrics-${category.replace(/\W+/g, '-')}`}>
      {trends.length > 0 && (
        <Grid caption="Latencies" head={['Metric', 'Count', 'Mean', 'Min', 'p50', 'p90', 'p95', 'p99', 'Max']} rows={trends} />
      )}
      {others.length > 0 && (
        <Grid caption="Counters and rates" head={['Metric', 'Description', 'Value', 'Detail']} texts={2} rows={others} />
      )}
    </Card>
  );
}

function Webrtc({ besideBrowsers, worstPairs }: WebrtcSummary) {
  return (
    <>
      {besideBrowsers.length > 0 && (
        <Card title="Beside browsers" id="run-browsers">
          {besideBrowsers.some(({ isAlike }) => !isAlike) && (
            <p class="warn">The light participants are not to be believed: real browsers measured something else.</p>
          )}
          <Grid
            caption="Medians and shares of browsers and light participants"
            head={['Metric', 'Browsers', 'Light', 'May differ by', 'Result']}
            rows={besideBrowsers.map(({ metric, unit, browsers, light, differenceMax, isAlike }) => [
              metric,
              ...[browsers, light, differenceMax].map((value) => formatUnit(value, unit)),
              isAlike ? 'alike' : '✗ differ',
            ])}
          />
        </Card>
      )}
      {worstPairs.length > 0 && (
        <Card title="Worst pairs" id="run-pairs">
          <Grid
            caption="Who got the worst of whom"
            head={['Publisher', 'Subscriber', 'Media', 'Worst five seconds, 1 to 5']}
            texts={3}
            rows={worstPairs.map(({ publisher, subscriber, media, score }) => [publisher, subscriber, media, formatUnit(score, 'mos')])}
          />
        </Card>
      )}
    </>
  );
}

/** The table opens with its first rows only: the committee, then lost and tainted nodes. */
const byImportance = (left: Summary['nodes'][number], right: Summary['nodes'][number]): number =>
  committeeRank(left) - committeeRank(right) ||
  Number(right.state === 'lost') - Number(left.state === 'lost') ||
  right.windowsTainted - left.windowsTainted;

/** Who carries no load measures nothing, and that is not 0. */
function measuredOf(node: NodeSummary): string[] {
  if (node.windows === 0) return new Array<string>(6).fill(NONE);
  return [
    ...[`${node.cpuCoresMean.toFixed(2)} cores`, `${node.cpuCoresMax.toFixed(2)} cores`, formatBytes(node.memoryMbMax * BYTES_PER_MB)],
    ...[formatMs(node.loopDelayMsMax), formatMs(node.latenessMsP99Max), `${node.windowsTainted} of ${node.windows}`],
  ];
}

function Rest({ summary }: { summary: Summary }) {
  const { errors, nodes, places, events, files, artifacts } = summary;
  return (
    <>
      {errors.causes.length > 0 && (
        <Card title="Errors">
          <Grid
            caption="Errors by cause"
            head={['Side', 'Group', 'Cause', 'Example', 'Count']}
            texts={4}
            rows={errors.causes.map(({ side, group, cause, example, count }) => [side, group, cause, example, formatCount(count)])}
          />
        </Card>
      )}
      <Card title="Nodes of the run" id="run-nodes">
        <Grid
          caption="Nodes"
          head={['Node', 'Role', 'State', 'Started', 'CPU mean', 'CPU max', 'Memory', 'Loop delay', 'Lateness', 'Tainted']}
          texts={3}
          rows={nodes
            .toSorted(byImportance)
            .map((node) => [...[node.name, roleText(node), node.state, formatCount(node.started)], ...measuredOf(node)])}
        />
      </Card>
      {places.length > 0 && (
        <Card title="By place" id="run-places">
          <Grid
            caption="By vendor and region"
            head={['Label', 'Value', 'Nodes', 'Lost', 'Started', 'Failed', 'Errors']}
            texts={2}
            rows={places.map(({ label, value, nodes: count, nodesLost, started, failed, errorsTarget }) => [
              label,
              value,
              ...[count, nodesLost, started, failed, errorsTarget].map(formatCount),
            ])}
          />
        </Card>
      )}
      {events.length > 0 && (
        <Card title="Run events" id="run-events">
          <Grid
            caption="Events"
            head={['Time', 'Level', 'Event']}
            texts={3}
            rows={events.map(({ atMs, level, text }) => [formatClock(atMs), level, text])}
          />
        </Card>
      )}
      <Card title="Files" id="run-files">
        <Grid caption="Files" head={['What', 'Where']} texts={2} rows={files.map(({ what, path }) => [what, path])} />
        {artifacts !== undefined && (
          <p class="dim">
            <Text text={artifacts.store} />: {artifacts.files} files, {formatBytes(artifacts.bytes)},{' '}
            {artifacts.gaps.length + artifacts.gapsLeftOut} gaps
          </p>
        )}
      </Card>
    </>
  );
}
