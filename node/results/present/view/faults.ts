// The tables of fault impact and of the hosts that scouts monitored. The cell texts come from results/present/view/fault-texts.ts.

import { formatElapsed } from '../../../stats/units.ts';
import { formatNameList, injectionName, searchFindingText } from '../../measure/impact/fault-names.ts';
import type { HostSummary, InjectionSummary } from '../../schemas/impact-types.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { groupBlocks, labeledBlocks, longTableBlocks, omittedText, type SectionContent, textBlocks } from './blocks.ts';
import { HOST_TITLES, hostRows, IMPACT_TITLES, impactCells, injectionDetails, injectionText } from './fault-texts.ts';
import type { TableCell, TableColumn, TableSection } from './table.ts';

/** A narrow terminal drops these columns, starting with the last. */
const OPTIONAL_COLUMNS: readonly string[] = [
  'failed starts',
  'first effect',
  'for',
  'hit',
  'errors',
  'reconnected',
  'counted',
  'in max',
  'out max',
];
const RECOVERY_TONES = { unfelt: 'good', recovered: 'good', unknown: 'warn', 'not-recovered': 'bad' } as const;

function columnOf(title: string, index: number): TableColumn {
  if (index === 0) return { title, short: '', kind: 'text', isFlexible: true };
  return {
    title,
    kind: title === 'counted' ? 'text' : 'number',
    optional: OPTIONAL_COLUMNS.includes(title) ? OPTIONAL_COLUMNS.indexOf(title) : undefined,
  };
}

const cellOf = (text: string, index: number): TableCell => ({ text, tone: index === 0 ? 'name' : undefined });

const impactRow = (injection: InjectionSummary): TableCell[] =>
  impactCells(injection).map((text, index) =>
    IMPACT_TITLES[index] === 'recovery' ? { text, tone: RECOVERY_TONES[injection.impact?.outcome ?? 'unknown'] } : cellOf(text, index),
  );

/**
 * The runs of earlier releases have no counts of hits, and no column for them. If faults overlapped, a last column says
 * whose effects the figures of a row include.
 */
export function impactTable(injections: readonly InjectionSummary[]): TableSection {
  const hasHits = injections.some(({ hits }) => hits !== undefined);
  const isShown = (_: unknown, index: number): boolean => hasHits || IMPACT_TITLES[index] !== 'hit';
  const overlapsOf = ({ impact }: InjectionSummary): readonly string[] => impact?.overlaps ?? [];
  const hasOverlaps = injections.some((injection) => overlapsOf(injection).length > 0);
  const overlapColumns: TableColumn[] = hasOverlaps ? [{ title: 'overlaps', kind: 'text', isFlexible: true }] : [];
  return {
    title: 'Fault impact',
    columns: [...IMPACT_TITLES.map(columnOf).filter(isShown), ...overlapColumns],
    rows: injections.map((injection) => [
      ...impactRow(injection).filter(isShown),
      ...overlapColumns.map(() => ({ text: formatNameList(overlapsOf(injection)) })),
    ]),
  };
}

const INJECTIONS_SHOWN = 40;
const BRIEF_INJECTIONS_SHOWN = 6;

const impactHeading = ({ faults }: Summary): Pick<SectionContent, 'title' | 'note'> => ({
  title: 'Fault impact',
  note: faults && `recovery is timed from the end of the fault · ±${formatElapsed(faults.stepMs + 1000)}`,
});

export function faultSection(summary: Summary): SectionContent {
  const { plays = [], searches = [], method = '' } = summary.faults ?? {};
  const details = plays.flatMap((injection) => {
    const title = `${injectionName(injection)}: ${injectionText(injection)}`;
    const blocks = labeledBlocks(injectionDetails(injection));
    return blocks.length === 0 ? textBlocks([title], 'dim') : groupBlocks(title, blocks);
  });
  return {
    ...impactHeading(summary),
    blocks: [
      ...longTableBlocks(impactTable(plays), INJECTIONS_SHOWN, 'fault'),
      ...textBlocks(searches.map(searchFindingText)),
      ...details,
      ...textBlocks([plays.some(({ impact }) => impact !== null) && method], 'dim'),
    ],
  };
}

const isUnhealed = ({ hosts }: InjectionSummary): boolean => hosts.some(({ state }) => state === 'stuck' || state === 'unconfirmed');

/** Ranks a fault by severity: not healed, then not recovered, then unknown, then by recovery time. */
function severityOf(injection: InjectionSummary): number {
  const { impact } = injection;
  if (isUnhealed(injection)) return Number.MAX_SAFE_INTEGER;
  if (impact?.outcome === 'not-recovered') return Number.MAX_SAFE_INTEGER - 1;
  return impact === null || impact.outcome === 'unknown' ? Number.MAX_SAFE_INTEGER - 2 : (impact.recoveryMs ?? -1);
}

/** With many faults, the table has the most severe ones and all that were not healed, in time order. */
export function briefFaultSection(summary: Summary): SectionContent {
  const plays = summary.faults?.plays ?? [];
  const worst = new Set(plays.toSorted((left, right) => severityOf(right) - severityOf(left)).slice(0, BRIEF_INJECTIONS_SHOWN));
  const shown = plays.filter((injection) => worst.has(injection) || isUnhealed(injection));
  // The table does not show that a fault ended early, or what became of its service.
  const remarks = plays
    .filter(({ miss }) => miss === undefined)
    .flatMap((play) =>
      play.hosts.flatMap(({ name, state, why }) => (state === 'healed' && why !== '' ? `${injectionName(play)} on ${name}: ${why}` : [])),
    );
  return {
    ...impactHeading(summary),
    blocks: [
      ...longTableBlocks(impactTable(plays), impactTable(shown), 'fault'),
      ...textBlocks([...remarks.slice(0, BRIEF_INJECTIONS_SHOWN), omittedText(remarks.length - BRIEF_INJECTIONS_SHOWN, 'remark')]),
    ],
  };
}

export const hostTable = (hosts: readonly HostSummary[]): TableSection => ({
  title: 'Hosts',
  note: 'measured by scouts',
  columns: HOST_TITLES.map(columnOf),
  rows: hosts.flatMap(hostRows).map((texts) => texts.map(cellOf)),
});
