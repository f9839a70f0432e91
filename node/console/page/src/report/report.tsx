// The report of a run, built from summary.json: the verdict, its reasons and the findings, followed by charts, incidents, requests,
// errors, load, thresholds, metrics, nodes and events.

import type { ComponentChildren } from 'preact';
import { describeExit } from '../../../../base/errors.ts';
import { keyMetrics } from '../../../../results/measure/sections/key-metrics.ts';
import { backendTable } from '../../../../results/present/view/backends.ts';
import { conversationProblemTable, conversationTable, conversationVideoTable } from '../../../../results/present/view/conversation.ts';
import { declarationBlocks } from '../../../../results/present/view/declarations.ts';
import { deliveryTable } from '../../../../results/present/view/delivery.ts';
import { disclosuresOf } from '../../../../results/present/view/disclosures.ts';
import { foldLabel } from '../../../../results/present/view/folding.ts';
import { gateTable } from '../../../../results/present/view/gate.ts';
import { findingTexts } from '../../../../results/present/view/incidents.ts';
import { leadingReasonsOf, mainReasonOf, otherNotesOf } from '../../../../results/present/view/main-reason.ts';
import { browserTable, metricTables, transportTable, worstStreamTable } from '../../../../results/present/view/metrics.ts';
import { byImportance, locationTable, nodeTable } from '../../../../results/present/view/nodes.ts';
import { isCutShort, outcomeOf } from '../../../../results/present/view/outcome.ts';
import { pictureTable } from '../../../../results/present/view/pictures.ts';
import {
  artifactStateText,
  errorTable,
  eventTable,
  fileTable,
  generatorMetrics,
  loadTable,
  secondaryMetrics,
} from '../../../../results/present/view/run.ts';
import { distinctStages, stageTable } from '../../../../results/present/view/stages.ts';
import { tlsTable } from '../../../../results/present/view/tls.ts';
import type { CategorySummary, Summary } from '../../../../results/schemas/summary-types.ts';
import { formatElapsed } from '../../../../stats/units.ts';
import type { RunRow } from '../../../protocol.ts';
import { Charts } from '../charts/charts.tsx';
import { Card, Chip, Folded, type Tone, UntrustedText } from '../components/components.tsx';
import { ExamplesCard } from '../components/examples.tsx';
import { TableCard, TableView } from '../components/grid.tsx';
import { SmallCurve } from '../components/load-curve.tsx';
import { tagTexts } from '../state/run-rows.ts';
import { displayText } from '../state/text.ts';
import { RunImpact, UnhealedFaults } from './impact.tsx';
import { Incidents } from './incidents.tsx';
import { KeyMetrics, TargetAddressList } from './key-metrics.tsx';
import { ReportRequests } from './requests.tsx';
import { Thresholds } from './thresholds.tsx';

export const outcomeTone: Readonly<Record<ReturnType<typeof outcomeOf<RunRow['verdict']>>, Tone>> = {
  pass: 'good',
  fail: 'bad',
  tainted: 'warn',
  stopped: 'warn',
  partial: 'warn',
  inconclusive: 'warn',
  running: 'accent',
  unknown: 'calm',
};

const REASON_CLASSES = { fail: 'bad', taint: 'warn', note: undefined } as const;

function Findings({ summary }: { summary: Summary }) {
  const findings = findingTexts(summary);
  if (findings.length === 0) return null;
  return (
    <ul class="troubles" aria-label="Findings">
      {findings.map((text) => (
        <li key={text}>
          <strong>Finding:</strong> <UntrustedText text={text} max={600} />
        </li>
      ))}
    </ul>
  );
}

/** The remarks that do not decide the verdict. They follow the stacked charts, which they would push off the first screen. */
function Notes({ verdict }: Pick<Summary, 'verdict'>) {
  const notes = otherNotesOf(verdict).map(({ message }) => message);
  const declarations = declarationBlocks(verdict);
  if (notes.length + declarations.length === 0) return null;
  return (
    <ul class="troubles" aria-label="Notes">
      {notes.map((text) => (
        <li key={text} class="note">
          <UntrustedText text={text} max={600} />
        </li>
      ))}
      {declarations.map(({ heading, lines }) => (
        <li key={heading} class="note">
          <UntrustedText text={heading} max={600} />
          <pre>{lines.map((line) => displayText(line, 600)).join('\n')}</pre>
        </li>
      ))}
    </ul>
  );
}

export function ReportView({ summary, download, hasCharts }: { summary: Summary; download: ComponentChildren; hasCharts: boolean }) {
  const { run, verdict, load, errors, events, artifacts } = summary;
  const loadSection = loadTable(summary);
  const outcome = outcomeOf(verdict);
  // Built-in rules share the exit code of thresholds, so its name would mislead.
  const isOrdinaryExit = verdict.exit === verdict.verdict || verdict.exit === 'thresholdFailed';
  const disclosures = disclosuresOf(summary).map((message) => ({ code: message, message, level: 'note' as const }));
  const reasons = [...leadingReasonsOf(verdict), ...disclosures];
  const mainReason = mainReasonOf(summary);
  return (
    <article class="report" aria-label={`Report of run ${displayText(run.runId)}`}>
      <UnhealedFaults summary={summary} />
      <section class="card overview">
        <div class="clock">
          <div class="clock-head">
            <Chip tone={outcomeTone[outcome]}>{outcome}</Chip>
            {run.madeAloneBy !== undefined && (
              <strong class="warn">
                measured by <UntrustedText text={run.madeAloneBy} max={40} /> only
              </strong>
            )}
            <span class="dim">
              {isOrdinaryExit ? '' : `${describeExit(verdict.exit)}, `}exit code {verdict.exitCode}
            </span>
          </div>
          <p class="time">
            {formatElapsed(run.durationMs)}
            {isCutShort(summary) && <small> of {formatElapsed(run.plannedDurationMs)}</small>}
          </p>
          <p class="dim scenario">
            <UntrustedText text={run.scenario} max={60} /> · run <UntrustedText text={run.runId} max={24} />
            {run.startedWallMs === null ? '' : ` · ${new Date(run.startedWallMs).toLocaleString()}`}
          </p>
          {tagTexts(run).length > 0 && (
            <p class="dim scenario">
              <UntrustedText text={tagTexts(run).join(', ')} max={120} />
            </p>
          )}
          {download}
        </div>
        <div class="results">
          <TargetAddressList addresses={run.targets} />
          <KeyMetrics metrics={keyMetrics(summary)} />
        </div>
      </section>
      {reasons.length > 0 && (
        <ul class="troubles" aria-label="Reasons">
          {reasons.map(({ code, message, level }) => (
            <li key={code} class={REASON_CLASSES[level]}>
              <UntrustedText text={message} max={300} />
            </li>
          ))}
        </ul>
      )}
      <Findings summary={summary} />
      <Charts thresholds={summary.thresholds} hasData={hasCharts}>
        {mainReason.hint !== null && (
          <p class="notice calm">
            <UntrustedText text={`${mainReason.text}. What to do: ${mainReason.hint}`} max={600} />
          </p>
        )}
        <div class="card">
          <KeyMetrics metrics={secondaryMetrics(summary)} isSecondary />
        </div>
        <Notes verdict={verdict} />
        <TableCard section={gateTable(summary)} id="run-budgets" foldsIfFine />
        <Incidents summary={summary} />
        <RunImpact summary={summary} />
        <ReportRequests requests={summary.requests} />
        <TableCard section={errorTable(errors)} id="errors" />
        <TableCard section={backendTable(summary.backends)} id="run-backends" />
        <TableCard section={stageTable(summary, distinctStages(summary))} id="run-stages" />
        <TableCard section={conversationTable(summary)} id="run-conversation" foldsIfFine />
        <TableCard section={conversationVideoTable(summary)} id="run-conversation-video" foldsIfFine />
        <TableCard section={conversationProblemTable(summary)} id="run-conversation-problems" />
        <TableCard section={pictureTable(summary.pictures)} id="run-pictures" foldsIfFine />
        <TableCard section={deliveryTable(summary.delivery)} id="run-delivery" foldsIfFine />
        <div class="columns">
          <Card title="Load delivered" aside={<span class="dim">{loadSection.note}</span>}>
            {!hasCharts && (
              <SmallCurve
                label="Virtual users over the run"
                stepMs={load.curve.stepMs}
                main={load.curve.active}
                other={load.curve.planned}
                mainName="active"
                otherName="planned"
              />
            )}
            <Folded label={foldLabel(loadSection)}>
              <TableView caption="Load by group" table={loadSection} />
            </Folded>
          </Card>
          <Thresholds thresholds={summary.thresholds} when="measured" isCompleted={run.end === 'completed'} />
        </div>
      </Charts>
      {!hasCharts && <p class="dim">No charts: this console cannot read the per-second metrics of this run.</p>}
      {summary.categories.map(({ category, metrics }) => (
        <Category key={category} category={category} metrics={metrics} />
      ))}
      <TableCard section={transportTable(summary)} id="run-transports" />
      <TableCard section={tlsTable(summary)} id="run-tls" />
      <TableCard section={browserTable(summary)} id="run-browsers" foldsIfFine />
      <TableCard section={worstStreamTable(summary)} id="run-pairs" />
      <ExamplesCard summary={summary} />
      {/* After a run, the live cards with the plain titles are on the same page, and titles must be unique. */}
      <Generator summary={summary} />
      <TableCard section={locationTable(summary)} id="run-places" title="Locations of the run" />
      <TableCard section={eventTable(events)} id="run-events" title="Run events" />
      <Card title="Files" id="run-files">
        <TableView caption="Files" table={fileTable(summary)} />
        {artifacts !== undefined && (
          <p class="dim">
            <UntrustedText text={artifacts.store} />: {artifactStateText(artifacts)}
          </p>
        )}
      </Card>
    </article>
  );
}

/** The nodes of the run, folded if the generator was healthy. */
function Generator({ summary }: { summary: Summary }) {
  const nodes = nodeTable(summary.nodes.toSorted(byImportance));
  if (nodes.rows.length === 0) return null;
  const isHealthy = summary.integrity.windowsTainted === 0 && foldLabel(nodes) !== null;
  return (
    <Card title="Nodes of the run" id="run-nodes">
      <Folded label={isHealthy ? 'The load generator was healthy' : null}>
        <KeyMetrics metrics={generatorMetrics(summary)} isSecondary />
        <TableView caption="Nodes of the run" table={nodes} />
      </Folded>
    </Card>
  );
}

function Category({ category, metrics }: CategorySummary) {
  const { trends, scores, scalars } = metricTables(metrics);
  return (
    <Card title={`Metrics: ${displayText(category)}`} id={`metrics-${category.replace(/\W+/g, '-')}`}>
      {trends.rows.length > 0 && <TableView caption="Latencies" table={trends} />}
      {scores.rows.length > 0 && <TableView caption="Scores" table={scores} />}
      {scalars.rows.length > 0 && <TableView caption="Counters and rates" table={scalars} />}
    </Card>
  );
}
