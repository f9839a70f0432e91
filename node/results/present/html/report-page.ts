// Renders the report of a run as one HTML file. The page is a pure function of the run's analysis, with the most
// important sections first. Sections that do not apply to the run, such as media, meetings, faults or cost, are left
// out.

import { formatElapsed, plural } from '../../../stats/units.ts';
import { targetsText } from '../../measure/sections/target-addresses.ts';
import type { Analysis } from '../../schemas/analysis-types.ts';
import { backendTable } from '../view/backends.ts';
import { deliveryTable } from '../view/delivery.ts';
import { locationTable } from '../view/nodes.ts';
import { eventTable } from '../view/run.ts';
import { distinctStages, stageTable } from '../view/stages.ts';
import { code, collapsible, foldedIfFine, labeledValues, modelTable, note } from './components.ts';
import { htmlDocument } from './document.ts';
import { type HtmlContent, html } from './html.ts';
import { type ReportContext, reportContextOf } from './report-context.ts';
import { examplesSection } from './run-examples.ts';
import { failuresSection, meetingsSection } from './run-failures.ts';
import { incidentsSection } from './run-incidents.ts';
import { latencySection } from './run-latency.ts';
import { loadSection } from './run-load.ts';
import { costSection, generatorSection, hostsSection } from './run-machines.ts';
import { conversationSection, mediaSection } from './run-metrics.ts';
import { budgetsSection, changesSection, faultsSection, thresholdsSection, verdictSection } from './run-outcome.ts';
import { requestsSection } from './run-requests.ts';

function deliverySection({ summary, topics }: ReportContext): HtmlContent {
  const explanation =
    'Delivered is the fraction of the expected time in which a stream was usable. A stream has stopped if it was lost and did not recover.';
  return summary.delivery !== undefined && [foldedIfFine(deliveryTable(summary.delivery), 20, topics), note(explanation)];
}

function stagesSection({ summary }: Analysis): HtmlContent {
  const section = stageTable(summary);
  return distinctStages(summary).length > 0 && [modelTable(section, 12), section.note !== '' && note(section.note)];
}

function backendsSection({ summary }: Analysis): HtmlContent {
  const explanation = 'A response header names the backend. Latency is measured from sending, and covers the successful requests.';
  return summary.backends !== undefined && [modelTable(backendTable(summary.backends), 12), note(explanation)];
}

function locationsSection({ summary }: Analysis): HtmlContent {
  const section = locationTable(summary);
  return section.rows.length > 0 && [modelTable(section, 12), note(section.note)];
}

function timelineSection({ summary, markers }: Analysis): HtmlContent {
  const events = [...summary.events, ...markers.map((marker) => ({ ...marker, level: 'info' as const }))];
  events.sort((left, right) => left.atMs - right.atMs);
  const preLoadCount = events.filter(({ atMs }) => atMs < 0).length;
  return [
    collapsible(`${plural(preLoadCount, 'event')} before the load began`, modelTable(eventTable(events.slice(0, preLoadCount)))),
    modelTable(eventTable(events.slice(preLoadCount)), 30),
  ];
}

function reproductionSection({
  summary: { run, artifacts },
  reproduction: { command, seed, bundleHash },
  timeline,
}: Analysis): HtmlContent {
  const storedValue = (text: string | null): HtmlContent => (text === null ? 'not stored with this copy of the run' : code(text));
  return [
    command !== null && html`<pre>${command}</pre>`,
    command?.includes('...') === true && note('Each ... hides a value that may be secret. Fill it in before you run the command.'),
    labeledValues([
      ['Command', command === null && storedValue(command)],
      ['Version', code(run.version)],
      ['Random seed', storedValue(seed)],
      ['Plan hash', code(run.planHash)],
      ['Bundle hash', storedValue(bundleHash)],
      ['Artifact store', artifacts !== undefined && code(artifacts.store)],
    ]),
    note(
      `Times are relative to the start of the load, in steps of ${formatElapsed(timeline.stepMs)}. Percentiles come from merged histograms. ` +
        'Long series keep the lowest and highest value of each column (min/max downsampling). A gap in a line means that nothing was measured.',
    ),
  ];
}

export function reportPage(analysis: Analysis): string {
  const view = reportContextOf(analysis);
  const { run, nodes } = analysis.summary;
  const startText =
    run.startedWallMs === null ? 'never started' : `${new Date(run.startedWallMs).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
  const tags = Object.entries(run.tags).map(([name, value]) => `${name}=${value}`);
  return htmlDocument({
    title: run.scenario,
    target: run.targets?.length ? targetsText(run.targets) : undefined,
    subtitle: [`Run ${run.runId}`, startText, plural(nodes.filter(({ role }) => role === 'load').length, 'node'), ...tags].join(' · '),
    sections: [
      { title: 'Verdict', body: verdictSection(view) },
      { title: 'Incidents', body: incidentsSection(view) },
      { title: 'Requests', body: requestsSection(view) },
      { title: 'Stages', body: stagesSection(view) },
      { title: 'Backends', body: backendsSection(view) },
      { title: 'Thresholds', body: thresholdsSection(view) },
      { title: 'Budgets', body: budgetsSection(view) },
      { title: 'Conversation', body: conversationSection(view) },
      { title: 'Delivery', body: deliverySection(view) },
      { title: 'Load', body: loadSection(view) },
      { title: 'Biggest changes', body: changesSection(view) },
      { title: 'Impact of faults', body: faultsSection(view) },
      { title: 'Hosts', body: hostsSection(view) },
      { title: 'Latency', body: latencySection(view) },
      { title: 'Failures', body: failuresSection(view) },
      { title: 'Examples', body: examplesSection(view) },
      { title: 'Locations', body: locationsSection(view) },
      { title: 'Media quality', body: mediaSection(view) },
      { title: 'Meetings', body: meetingsSection(view) },
      { title: 'Generator health', body: generatorSection(view) },
      { title: 'Cost', body: costSection(view) },
      { title: 'Timeline', body: timelineSection(view) },
      { title: 'How to reproduce', body: reproductionSection(view) },
    ],
  });
}
