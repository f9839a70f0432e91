// The one list of a result's sections. Every output draws it in this order, and leaves out a section without content. A
// section has a full form, and may have a brief one for the default summary. The HTML report and the console add their
// charts and panels by a section's ID.

import type { RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { backendTable, differingBackends } from './backends.ts';
import { longTableBlocks, type SectionContent, tableBlocks, textBlocks } from './blocks.ts';
import { conversationProblemTable, conversationTable, conversationVideoTable } from './conversation.ts';
import { advisableDeclarations, declarationBlocks } from './declarations.ts';
import { defaultThresholdTable } from './default-thresholds.ts';
import { deliveryTable } from './delivery.ts';
import { errorSection } from './errors.ts';
import { briefFaultSection, faultSection, hostTable } from './faults.ts';
import { gateTable } from './gate.ts';
import { findingTexts, incidentSection } from './incidents.ts';
import { browserTable, metricSection, programMetricSection, qualitySection, transportTable, worstStreamTable } from './metrics.ts';
import { locationTable, nodeSection } from './nodes.ts';
import { pictureTable } from './pictures.ts';
import { briefRequestSection, requestSection } from './request-rows.ts';
import { artifactSection, costSection, eventSection, fileTable, loadTable, thresholdSection } from './run.ts';
import { serverLogsText } from './server-logs.ts';
import { distinctStages, stageTable } from './stages.ts';
import type { TableSection } from './table.ts';
import { tlsTable } from './tls.ts';

/** By request, the ID of the panel in which a page shows its charts. */
export type RequestPanelIds = ReadonlyMap<RequestSummary, string>;

/** A page shows `lead` before its charts and `body` after them. It folds a `detail` at its end, unless a cell shows a problem. */
type Place = 'lead' | 'body' | 'detail';

interface SectionDefinition {
  readonly place: Place;
  readonly full: (summary: Summary, panelIds?: RequestPanelIds) => SectionContent;
  readonly brief?: (summary: Summary) => SectionContent | null;
}

const BRIEF_ROWS = 8;
const FULL_ROWS = 16;

const whole = (section: TableSection): SectionContent => ({ ...section, blocks: tableBlocks(section) });
const long = (section: TableSection, noun: string): SectionContent => ({ ...section, blocks: longTableBlocks(section, FULL_ROWS, noun) });

/** Puts the rows with a bad value first. */
function briefly(section: TableSection, noun: string): SectionContent {
  const { bad = [], other = [] } = Object.groupBy(section.rows, (row) => (row.some(({ tone }) => tone === 'bad') ? 'bad' : 'other'));
  return { ...section, blocks: longTableBlocks({ ...section, rows: [...bad, ...other] }, BRIEF_ROWS, noun) };
}

const byGroup = (place: Place, tableOf: (summary: Summary) => TableSection): SectionDefinition => ({
  place,
  full: (summary) => whole(tableOf(summary)),
  brief: (summary) => briefly(tableOf(summary), 'group'),
});

/** The content of such a section is not in the summary, so only pages have it. */
const ofPages = (place: Place, title: string): SectionDefinition => ({ place, full: () => ({ title, blocks: [] }) });

const REASON_TONES = { fail: 'bad', taint: 'warn', note: 'dim' } as const;

const reasonSection = (summary: Summary): SectionContent => ({
  title: 'All reasons and findings',
  blocks: [
    ...summary.verdict.reasons.flatMap(({ level, message }) => textBlocks([message], REASON_TONES[level])),
    ...textBlocks(findingTexts(summary)),
    ...declarationBlocks(advisableDeclarations(summary.verdict)),
  ],
});

/** A stage without a name is only a part of a shape, and one without requests has no figures besides its load. */
function namedStageSection(summary: Summary): SectionContent | null {
  const stages = distinctStages(summary).filter(({ count }) => count > 0);
  return stages.some(({ name, kind }) => name !== kind) ? long(stageTable(summary, stages), 'stage') : null;
}

const serverLogSection = (summary: Summary): SectionContent => ({ title: 'Server logs', blocks: textBlocks([serverLogsText(summary)]) });

function missingArtifactSection(summary: Summary): SectionContent | null {
  const section = artifactSection(summary);
  return section.blocks.some((block) => block.kind === 'text') ? section : null;
}

const SECTIONS = {
  reasons: { place: 'detail', full: reasonSection },
  conversation: byGroup('lead', conversationTable),
  'conversation-video': byGroup('lead', conversationVideoTable),
  'conversation-problems': { place: 'body', full: (summary) => long(conversationProblemTable(summary), 'problem') },
  requests: { place: 'body', full: requestSection, brief: briefRequestSection },
  thresholds: { place: 'body', full: thresholdSection },
  'default-thresholds': { place: 'detail', full: ({ defaultThresholds }) => whole(defaultThresholdTable(defaultThresholds)) },
  budgets: { place: 'body', full: (summary) => whole(gateTable(summary)) },
  faults: { place: 'body', full: faultSection, brief: briefFaultSection },
  incidents: { place: 'body', full: incidentSection },
  errors: { place: 'body', full: errorSection },
  stages: { place: 'body', full: (summary) => whole(stageTable(summary, distinctStages(summary))), brief: namedStageSection },
  backends: {
    place: 'body',
    full: ({ backends }) => whole(backendTable(backends)),
    brief: (summary) => briefly(backendTable(differingBackends(summary)), 'backend'),
  },
  quality: { place: 'body', full: qualitySection, brief: qualitySection },
  transports: byGroup('body', transportTable),
  pictures: {
    place: 'detail',
    full: ({ pictures }) => whole(pictureTable(pictures)),
    // The generator's own gray image says nothing about the target.
    brief: ({ pictures }) => briefly(pictureTable(pictures?.filter(({ excerpts, gray }) => gray < excerpts)), 'group'),
  },
  meetings: ofPages('body', 'Meetings'),
  latency: ofPages('body', 'Latency'),
  hosts: { place: 'body', full: ({ hosts = [] }) => long(hostTable(hosts), 'line') },
  locations: { place: 'body', full: (summary) => long(locationTable(summary), 'location') },
  examples: ofPages('body', 'Examples'),
  cost: { place: 'body', full: costSection, brief: costSection },
  delivery: { place: 'detail', full: ({ delivery }) => whole(deliveryTable(delivery)) },
  load: { place: 'detail', full: (summary) => whole(loadTable(summary)) },
  metrics: { place: 'detail', full: metricSection, brief: programMetricSection },
  tls: {
    place: 'detail',
    full: (summary) => whole(tlsTable(summary)),
    brief: (summary) => (summary.tls?.some(({ absentFrom }) => absentFrom) ? briefly(tlsTable(summary), 'group') : null),
  },
  browsers: { place: 'detail', full: (summary) => whole(browserTable(summary)) },
  'worst-streams': { place: 'detail', full: (summary) => whole(worstStreamTable(summary)) },
  nodes: { place: 'detail', full: nodeSection },
  events: { place: 'detail', full: eventSection },
  'server-logs': {
    place: 'detail',
    full: serverLogSection,
    brief: (summary) => (summary.serverLogs?.some(({ problems }) => problems.length > 0) ? serverLogSection(summary) : null),
  },
  artifacts: { place: 'detail', full: artifactSection, brief: missingArtifactSection },
  files: { place: 'detail', full: (summary) => ({ title: 'Files', blocks: tableBlocks(fileTable(summary), { overflow: 'keep' }) }) },
  reproduction: ofPages('detail', 'How to reproduce'),
} satisfies Record<string, SectionDefinition>;

export type SectionId = keyof typeof SECTIONS;

export interface Section extends SectionContent {
  readonly id: SectionId;
  readonly place: Place;
}

const DEFINITIONS = Object.entries(SECTIONS) as [SectionId, SectionDefinition][];

/** The verdict already states the failures that these sections count. */
const REPEATING: readonly SectionId[] = ['default-thresholds', 'delivery', 'load', 'metrics', 'events'];

const showsProblem = ({ blocks }: SectionContent): boolean =>
  blocks.some((block) => block.kind === 'table' && block.table.rows.flat().some(({ tone }) => tone === 'bad' || tone === 'warn'));

/** Includes the sections without blocks, because a page may have charts for them. */
export const sectionsOf = (summary: Summary, panelIds?: RequestPanelIds): Section[] =>
  DEFINITIONS.map(([id, { place, full }]) => {
    const content = full(summary, panelIds);
    const isRaised = place === 'detail' && !REPEATING.includes(id) && showsProblem(content);
    return { ...content, id, place: isRaised ? 'body' : place };
  });

/** Returns the sections in the order of a page. */
export function placedSectionsOf(summary: Summary, panelIds?: RequestPanelIds): Record<Place, Section[]> {
  const { lead = [], body = [], detail = [] } = Object.groupBy(sectionsOf(summary, panelIds), ({ place }) => place);
  return { lead, body, detail };
}

export const briefSectionsOf = (summary: Summary): SectionContent[] => DEFINITIONS.flatMap(([, { brief }]) => brief?.(summary) ?? []);
