// The tables of fault impact and of the hosts that scouts monitored.

import { formatClock, formatCount, formatElapsed, formatValue, plural } from '../../../stats/units.ts';
import { formatNameList, formatSeconds, injectionName, searchFindingText } from '../../measure/impact/fault-names.ts';
import { hitsText } from '../../measure/impact/hits.ts';
import type { HostSummary, Impact, InjectionSummary } from '../../schemas/impact-types.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { groupBlocks, labeledBlocks, longTableBlocks, omittedText, type SectionContent, textBlocks } from './blocks.ts';
import { injectionDetails, injectionText, partOfTotal } from './fault-texts.ts';
import type { TableSection } from './table.ts';
import { buildTable, type ColumnDefinition } from './table.ts';

const RECOVERY_TONES = { unfelt: 'good', recovered: 'good', unknown: 'warn', 'not-recovered': 'bad' } as const;

function recoveryText({ impact, atMs }: InjectionSummary): string {
  if (impact === null) return atMs === null ? 'not injected' : 'not applied';
  if (impact.outcome === 'recovered') return impact.recoveryMs === 0 ? 'immediate' : formatSeconds(impact.recoveryMs ?? 0);
  return { unfelt: 'no effect', unknown: 'unknown', 'not-recovered': 'never' }[impact.outcome];
}

const lengthText = ({ forMs, isLengthUnknown }: InjectionSummary): string =>
  isLengthUnknown ? 'unknown' : forMs < 100 ? '' : formatSeconds(Math.round(forMs / 200) * 200);

/** A fault that was not applied has no impact, and leaves the column empty. */
const impactColumn = (
  title: string,
  optional: number | undefined,
  textOf: (impact: Impact) => string,
): ColumnDefinition<InjectionSummary> => ({
  title,
  optional,
  cell: ({ impact }) => (impact === null ? '' : textOf(impact)),
});

const IMPACT_COLUMNS: readonly ColumnDefinition<InjectionSummary>[] = [
  { title: 'fault', short: '', kind: 'text', isFlexible: true, tone: 'name', cell: injectionName },
  { title: 'at', cell: ({ atMs }) => (atMs === null ? '' : formatClock(atMs + 500)) },
  { title: 'for', optional: 2, cell: lengthText },
  { title: 'hit', optional: 3, cell: ({ hits }) => (hits === undefined ? '' : hitsText(hits)) },
  impactColumn('first effect', 1, ({ firstEffectMs }) => (firstEffectMs === null ? '' : formatSeconds(firstEffectMs))),
  impactColumn('dropped', undefined, ({ sessions }) => partOfTotal(sessions.dropped, sessions.up)),
  impactColumn('reconnected', 5, ({ sessions }) => (sessions.dropped === 0 ? '' : formatCount(sessions.reconnected))),
  impactColumn('failed starts', 0, ({ sessions }) => partOfTotal(sessions.failedStarts, sessions.attempts)),
  impactColumn('errors', 4, ({ errors }) => formatCount(errors)),
  { title: 'recovery', cell: (row) => ({ text: recoveryText(row), tone: RECOVERY_TONES[row.impact?.outcome ?? 'unknown'] }) },
  { title: 'overlaps', kind: 'text', isFlexible: true, cell: ({ impact }) => formatNameList(impact?.overlaps ?? []) },
];

/**
 * A run without counts of hits has no column for them. If faults overlapped, a last column says
 * whose effects the figures of a row include.
 */
export function impactTable(injections: readonly InjectionSummary[]): TableSection {
  const hasHits = injections.some(({ hits }) => hits !== undefined);
  const hasOverlaps = injections.some(({ impact }) => impact?.overlaps.length);
  const columns = IMPACT_COLUMNS.filter(({ title }) => (hasHits || title !== 'hit') && (hasOverlaps || title !== 'overlaps'));
  return { title: 'Fault impact', ...buildTable(injections, columns) };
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

const COUNTER_LABELS: Readonly<Record<string, string>> = {
  host_oom_kills: 'OOM kill',
  host_tcp_retransmits: 'retransmit',
  host_tcp_listen_drops: 'listen drop',
  host_udp_drops: 'UDP drop',
  host_log_lines: 'log line',
  process_restarts: 'restart',
};

/** The figures of a host, or of one of its processes or logs. */
interface HostRow extends HostSummary {
  readonly service: string;
}

function figureText({ figures }: HostRow, metricSuffix: string, field: 'mean' | 'max'): string {
  const found = figures.find(({ metric }) => metric === `host_${metricSuffix}` || metric === `process_${metricSuffix}`);
  if (found === undefined) return '';
  return found.metric === 'process_cpu' ? `${found[field].toFixed(2)} cores` : formatValue(found[field], found.unit);
}

function countedText({ figures, seconds }: HostRow): string {
  const counted = figures.filter(({ metric, mean }) => metric in COUNTER_LABELS && mean > 0);
  return counted.map(({ metric, mean }) => plural(Math.round(mean * seconds), COUNTER_LABELS[metric]!)).join(', ');
}

const FIGURE_COLUMNS: readonly ColumnDefinition<HostRow>[] = [
  { title: 'cpu avg', cell: (row) => figureText(row, 'cpu', 'mean') },
  { title: 'cpu max', cell: (row) => figureText(row, 'cpu', 'max') },
  { title: 'memory max', cell: (row) => figureText(row, 'memory', 'max') },
  { title: 'in max', optional: 2, cell: (row) => figureText(row, 'net_in', 'max') },
  { title: 'out max', optional: 3, cell: (row) => figureText(row, 'net_out', 'max') },
  { title: 'counted', kind: 'text', optional: 1, cell: countedText },
];

const rowName = ({ host, service, isLost }: HostRow): string => (service !== '' ? `${host} ${service}` : isLost ? `${host} (lost)` : host);

export function hostTable(hosts: readonly HostSummary[]): TableSection {
  const rows = hosts.flatMap((host) =>
    [...Map.groupBy(host.figures, ({ service }) => service)].map(([service, figures]) => ({ ...host, service, figures })),
  );
  const shown = rows.filter((row) => row.service === '' || FIGURE_COLUMNS.some(({ cell }) => cell(row) !== ''));
  return {
    title: 'Hosts',
    note: 'measured by scouts',
    ...buildTable(shown, [{ title: 'host', short: '', kind: 'text', isFlexible: true, tone: 'name', cell: rowName }, ...FIGURE_COLUMNS]),
  };
}
