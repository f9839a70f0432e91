// The tables of fault impact and of the hosts that scouts monitored. The cell texts come from results/present/view/fault-texts.ts.

import { formatNameList } from '../../measure/impact/fault-names.ts';
import type { HostSummary, InjectionSummary } from '../../schemas/impact-types.ts';
import { HOST_TITLES, hostRows, IMPACT_TITLES, impactCells } from './fault-texts.ts';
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

export const RECOVERY_NOTE = 'Recovery is timed from the end of the fault.';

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

export const hostTable = (hosts: readonly HostSummary[]): TableSection => ({
  title: 'Hosts',
  note: 'measured by scouts',
  columns: HOST_TITLES.map(columnOf),
  rows: hosts.flatMap(hostRows).map((texts) => texts.map(cellOf)),
});
