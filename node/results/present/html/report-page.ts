// Renders the report of a run as one HTML file. The page is a pure function of the run's analysis. Its first screen has the
// story and the charts over time. The sections of the result follow, each with the charts that only this page can draw.

import { formatElapsed, truncatedList } from '../../../stats/units.ts';
import { targetsText } from '../../measure/sections/target-addresses.ts';
import type { Analysis } from '../../schemas/analysis-types.ts';
import { tableBlocks } from '../view/blocks.ts';
import { loadText, runTitle } from '../view/load-text.ts';
import { overallRequests } from '../view/requests.ts';
import { eventTable } from '../view/run.ts';
import { placedSectionsOf, type Section, type SectionId } from '../view/sections.ts';
import { blocksHtml } from './blocks.ts';
import { code, labeledValues, note, titled } from './components.ts';
import { type HtmlSection, htmlDocument } from './document.ts';
import { type HtmlContent, html } from './html.ts';
import { type ReportContext, reportContextOf } from './report-context.ts';
import { examplesSection } from './run-examples.ts';
import { failureBreakdowns, meetingsSection } from './run-failures.ts';
import { latencyCharts } from './run-latency.ts';
import { generatorCharts, hostCharts } from './run-machines.ts';
import { keyTiles, missingData, verdictBanner } from './run-outcome.ts';
import { groupLoadCharts, overviewCharts, qualityCharts } from './run-overview.ts';
import { requestPanels } from './run-requests.ts';

const REQUESTS_NAMED = 3;

function reproduction({ summary: { run }, reproduction: { command, seed, bundleHash }, timeline }: Analysis): HtmlContent {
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
    ]),
    note(
      `Times are relative to the start of the load, in steps of ${formatElapsed(timeline.stepMs)}. Percentiles come from merged histograms. ` +
        'Long series keep the lowest and highest value of each column (min/max downsampling). A gap in a line means that nothing was measured.',
    ),
  ];
}

const markerTable = ({ markers }: Analysis): HtmlContent =>
  titled('Annotations', blocksHtml(tableBlocks(eventTable(markers.map((marker) => ({ ...marker, level: 'info' }))))));

/** What follows the blocks of a section. */
const ADDITIONS: Readonly<Partial<Record<SectionId, (view: ReportContext) => HtmlContent>>> = {
  errors: failureBreakdowns,
  quality: qualityCharts,
  meetings: meetingsSection,
  latency: latencyCharts,
  hosts: hostCharts,
  examples: examplesSection,
  load: groupLoadCharts,
  nodes: generatorCharts,
  events: markerTable,
  reproduction,
};

export function reportPage(analysis: Analysis): string {
  const view = reportContextOf(analysis);
  const { summary } = analysis;
  const { run } = summary;
  const requests = requestPanels(view);
  const draw = ({ id, title, note, blocks, place }: Section): HtmlSection => ({
    title,
    note,
    isFolded: place === 'detail',
    body: [blocksHtml(blocks, view.topics), ADDITIONS[id]?.(view), id === 'requests' && requests.panels],
  });
  const { lead, body, detail } = placedSectionsOf(summary, requests.ids);
  const facts = [
    run.source === 'url' &&
      summary.load.groups[0]?.type === 'http' &&
      truncatedList(
        overallRequests(summary).map(({ name }) => name),
        REQUESTS_NAMED,
      ),
    loadText(summary),
    run.startedWallMs !== null && `${new Date(run.startedWallMs).toISOString().slice(0, 19).replace('T', ' ')} UTC`,
    `run ${run.runId}`,
    ...Object.entries(run.tags).map(([name, value]) => `${name}=${value}`),
  ];
  return htmlDocument({
    title: runTitle(run),
    target: run.source !== 'url' && run.targets?.length ? targetsText(run.targets) : undefined,
    subtitle: facts.filter(Boolean).join(' · '),
    lead: [verdictBanner(summary), missingData(view)],
    sections: [
      ...lead.map(draw),
      { title: 'Overview', body: [overviewCharts(view), keyTiles(summary)] },
      ...[...body, ...detail].map(draw),
    ],
  });
}
