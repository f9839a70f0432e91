// The tables on the load generator: the health of each node, and the results by provider and region.

import { formatCount, formatMs, formatPercent, formatValue, plural } from '../../../stats/units.ts';
import type { LocationSummary, NodeSummary, Summary } from '../../schemas/summary-types.ts';
import { WORKER_LOOP_DELAY_MS_MAX } from '../../schemas/taint-causes.ts';
import { longTableBlocks, type SectionContent, textBlocks } from './blocks.ts';
import { buildTable, type CellTone, type ColumnDefinition, EMPTY_CELL, type TableCell, type TableSection } from './table.ts';

const MISSING: TableCell = { text: EMPTY_CELL, short: '' };

const committeeRank = ({ isCoordinator, isVoter }: NodeSummary): number => (isCoordinator ? 0 : isVoter ? 1 : 2);

const byTrouble = (left: NodeSummary, right: NodeSummary): number => (right.troubles?.length ?? 0) - (left.troubles?.length ?? 0);

/** Sorts the committee first, then lost and troubled nodes, then the most tainted ones. */
const byImportance = (left: NodeSummary, right: NodeSummary): number =>
  committeeRank(left) - committeeRank(right) ||
  Number(right.state === 'lost') - Number(left.state === 'lost') ||
  byTrouble(left, right) ||
  right.windowsTainted - left.windowsTainted;

const toneOf = ({ state }: NodeSummary, normal?: CellTone): CellTone | undefined => (state === 'lost' ? 'bad' : normal);

/** The short form includes the state, and omits the usual case of a load node that finished. */
function roleCell(node: NodeSummary): TableCell {
  const { state, role, isCoordinator, isVoter, isScout } = node;
  const committeeRole = isCoordinator ? 'coordinator' : isVoter ? 'voter' : '';
  const unusualRole = isScout ? 'scout' : role === 'load' ? '' : committeeRole === '' ? 'witness' : 'no load';
  const join = (...words: string[]): string => words.filter((word) => word !== '').join(', ');
  const short = join(committeeRole, unusualRole, state === 'finished' ? '' : state);
  return { text: join(isScout ? 'scout' : role, committeeRole), short, tone: toneOf(node, 'dim') };
}

/** The delay includes that of the node's main process, which generates no load and therefore taints no window. */
function loopDelayCell({ loopDelayMsMax, windowsTainted }: NodeSummary): TableCell {
  const isDelayedWithoutTaint = loopDelayMsMax > WORKER_LOOP_DELAY_MS_MAX && windowsTainted === 0;
  const delay = formatMs(loopDelayMsMax);
  return isDelayedWithoutTaint ? { text: `${delay} (main process)`, short: delay } : { text: delay };
}

/** A node without load records no windows. Its values are unknown, not zero. */
const ifMeasured =
  (cell: (node: NodeSummary) => TableCell | string) =>
  (node: NodeSummary): TableCell | string =>
    node.windows === 0 ? MISSING : cell(node);

/** The terminal omits a count of zero, so that the column disappears when there is no problem. */
const problemCell = (count: number, tone: CellTone, text = formatCount(count), short = text): TableCell =>
  count === 0 ? { text, short: '' } : { text, short, tone };

const taintedCell = ({ windowsTainted: tainted, windows }: NodeSummary | LocationSummary): TableCell =>
  problemCell(tainted, 'warn', `${formatCount(tainted)} of ${formatCount(windows)}`, plural(tainted, 'window'));

const NODE_COLUMNS: readonly ColumnDefinition<NodeSummary>[] = [
  {
    title: 'node',
    short: '',
    kind: 'text',
    isFlexible: true,
    widthMax: 20,
    cell: (node) => ({ text: node.name, tone: toneOf(node, 'name') }),
  },
  { title: 'role', short: '', kind: 'text', cell: roleCell },
  {
    title: 'state',
    kind: 'text',
    only: 'document',
    cell: (node) => ({ text: node.state === 'running' ? 'still running' : node.state, tone: toneOf(node) }),
  },
  { title: 'started', cell: ({ started, role }) => (started === null || role === 'witness' ? MISSING : formatCount(started)) },
  { title: 'cores avg/max', optional: 1, cell: ifMeasured((node) => `${node.cpuCoresMean.toFixed(2)}/${node.cpuCoresMax.toFixed(2)}`) },
  { title: 'cores', kind: 'text', isNote: true, only: 'document', cell: ({ windows, cores }) => (windows === 0 ? '' : `of ${cores}`) },
  { title: 'memory', optional: 3, tone: 'dim', cell: ifMeasured(({ memoryMbMax }) => `${formatCount(memoryMbMax)} MB`) },
  { title: 'loop delay', optional: 2, cell: ifMeasured(loopDelayCell) },
  { title: 'lateness p99', optional: 0, cell: ifMeasured(({ latenessMsP99Max }) => formatMs(latenessMsP99Max)) },
  { title: 'UDP drops', cell: ifMeasured(({ socketDrops }) => problemCell(socketDrops, 'warn')) },
  { title: 'tainted seconds', short: 'tainted', cell: ifMeasured(taintedCell) },
];

const TROUBLE_COLUMN: ColumnDefinition<NodeSummary> = {
  title: 'problems',
  kind: 'text',
  cell: ({ troubles = [] }) => problemCell(troubles.length, 'bad', troubles.join('; '), formatCount(troubles.length)),
};

export function nodeTable(nodes: readonly NodeSummary[]): TableSection {
  const hasTroubles = nodes.some(({ troubles }) => troubles !== undefined);
  return { title: 'Nodes', ...buildTable(nodes, hasTroubles ? [...NODE_COLUMNS, TROUBLE_COLUMN] : NODE_COLUMNS) };
}

const NODES_SHOWN = 12;

/**
 * Selects the nodes to show. The committee is always included. Lost nodes can fill only part of the table, so that the
 * most tainted or latest nodes also appear.
 */
function chooseNodes(nodes: readonly NodeSummary[]): readonly NodeSummary[] {
  if (nodes.length <= NODES_SHOWN) return nodes;
  const committee = nodes.filter(({ isCoordinator, isVoter }) => isCoordinator || isVoter);
  const others = nodes
    .filter((node) => !committee.includes(node))
    .sort(
      (left, right) =>
        byTrouble(left, right) || right.windowsTainted - left.windowsTainted || right.latenessMsP99Max - left.latenessMsP99Max,
    );
  const rows = Math.max(NODES_SHOWN - committee.length, NODES_SHOWN / 2);
  const survivors = others.filter(({ state }) => state !== 'lost');
  const reservedRows = Math.min(Math.floor(rows / 2), survivors.filter(({ windowsTainted }) => windowsTainted > 0).length);
  const lost = others.filter(({ state }) => state === 'lost').slice(0, rows - reservedRows);
  return [...committee, ...lost, ...survivors.slice(0, rows - lost.length)];
}

/** Counts the lost and tainted nodes if the table is truncated. */
function problemCountsText(nodes: readonly NodeSummary[]): string {
  if (nodes.length <= NODES_SHOWN) return '';
  const lost = nodes.filter(({ state }) => state === 'lost').length;
  const tainted = nodes.filter(({ windowsTainted }) => windowsTainted > 0).length;
  return `${lost === 0 ? '' : ` · ${formatCount(lost)} lost`}${tainted === 0 ? '' : ` · ${formatCount(tainted)} tainted`}`;
}

/** Sorts witnesses first, and then by name in numeric order (node-2 before node-10). */
const byRoleAndName = (left: NodeSummary, right: NodeSummary): number =>
  Number(left.role === 'load') - Number(right.role === 'load') || left.name.localeCompare(right.name, 'en', { numeric: true });

function integrityNotes({ integrity }: Summary): string[] {
  const notes: string[] = [];
  const locations = integrity.gaps.slice(0, 4).map(({ name, from, to, seconds }) => {
    const length = seconds === null ? 'unknown length' : `${to === null ? 'at most ' : ''}${formatCount(seconds)} s`;
    return `${name} ${to === null ? `from ${from} on` : from === to ? from : `${from} to ${to}`} (${length})`;
  });
  if (locations.length > 0)
    notes.push(
      `windows missing: ${locations.join(', ')}${integrity.gaps.length > 4 ? `, ${plural(integrity.gaps.length - 4, 'more gap')}` : ''}`,
    );
  const reasons = Object.entries(integrity.taintedReasons);
  if (reasons.length > 0)
    notes.push(
      `${formatPercent(integrity.taintedShare)} of the windows with load are tainted: ${reasons.map(([reason, count]) => `${reason} (${count})`).join(', ')}`,
    );
  if (integrity.discardedWindows > 0)
    notes.push(`${plural(integrity.discardedWindows, 'window')} not counted: another node owned the same shard`);
  const { series, errors, outOfRange } = integrity.overflow;
  if (series > 0) notes.push(`${formatCount(series)} samples are counted under {overflow:true}: too many distinct tags`);
  if (errors > 0) notes.push(`${formatCount(errors)} errors are counted under "other": too many causes`);
  if (outOfRange > 0) notes.push(`${formatCount(outOfRange)} values were negative or not numbers and are counted as 0`);
  return notes;
}

function generatorDelayText({ integrity: { generatorDelayMsP99, uncertainSamples } }: Summary): string | null {
  if (generatorDelayMsP99 === undefined) return null;
  const uncertain = uncertainSamples === undefined ? '' : `; ${plural(uncertainSamples, 'sample')} could not be timed exactly`;
  return `generator delay p99 ${formatMs(generatorDelayMsP99)}, not counted as latency${uncertain}`;
}

export function nodeSection(summary: Summary): SectionContent {
  const { nodes, integrity } = summary;
  const skew = integrity.startSkewMsP99 === null ? '' : ` · start skew p99 ${formatMs(integrity.startSkewMsP99)}`;
  return {
    title: 'Nodes',
    note: `${plural(nodes.filter(({ role }) => role === 'load').length, 'load node')}${problemCountsText(nodes)}${skew}`,
    blocks: [
      ...longTableBlocks(nodeTable(nodes.toSorted(byImportance)), nodeTable(chooseNodes(nodes).toSorted(byRoleAndName)), 'node'),
      ...textBlocks([generatorDelayText(summary)], 'dim'),
      ...textBlocks(integrityNotes(summary), 'warn'),
    ],
  };
}

/** Shows a latency as its median and 95th percentile, a score as its mean, and a rate as a percentage. */
function locationMetricCell({ metrics }: LocationSummary, name: string): TableCell | string {
  const found = metrics.find(({ metric }) => metric === name);
  if (found === undefined) return MISSING;
  const { unit, values } = found;
  if (values.kind === 'trend')
    return unit === 'mos' ? formatValue(values.avg, unit) : `${formatValue(values.p50, unit)} / ${formatValue(values.p95, unit)}`;
  return values.kind === 'rate' ? formatPercent(values.pass / Math.max(1, values.total)) : '';
}

const nodeCountCell = ({ nodes, nodesLost }: LocationSummary): TableCell =>
  nodesLost === 0 ? { text: formatCount(nodes) } : { text: `${formatCount(nodes)} (${formatCount(nodesLost)} lost)`, tone: 'bad' };

/** A summary has locations only if its nodes differ in provider or region. A stored summary may lack the field. */
export function locationTable({ places = [] }: Summary): TableSection {
  const metrics = [...new Set(places.flatMap((location) => location.metrics.map(({ metric }) => metric)))];
  return {
    title: 'Locations',
    note: 'latencies as p50 / p95',
    ...buildTable<LocationSummary>(places, [
      { title: 'label', short: '', kind: 'text', tone: 'dim', cell: ({ label }) => label },
      { title: 'value', short: '', kind: 'text', isFlexible: true, widthMax: 24, tone: 'name', cell: ({ value }) => value },
      { title: 'nodes', cell: nodeCountCell },
      { title: 'started', cell: ({ started }) => formatCount(started) },
      { title: 'failures', only: 'terminal', cell: ({ failed, errorsTarget }) => problemCell(failed + errorsTarget, 'bad') },
      { title: 'failed', only: 'document', cell: ({ failed }) => problemCell(failed, 'bad') },
      { title: 'target errors', only: 'document', cell: ({ errorsTarget }) => problemCell(errorsTarget, 'bad') },
      ...metrics.map((title, index) => ({
        title,
        optional: metrics.length - index,
        cell: (row: LocationSummary) => locationMetricCell(row, title),
      })),
      { title: 'tainted seconds', short: 'tainted', cell: taintedCell },
    ]),
  };
}
