// Renders the nodes for `quilt-swarm status`. A small swarm is listed in full. A large one is summarized by provider and region,
// and only its committee and the nodes that need attention get a row.

import { sanitizeLine } from '../../base/sanitize-text.ts';
import type { Style } from '../../results/present/terminal/style.ts';
import { renderTable, type TerminalCell } from '../../results/present/terminal/table.ts';
import type { StatusNode, StatusView } from '../../runtime/control-handler.ts';
import { formatCount, plural } from '../../stats/units.ts';

const NODES_LISTED_IN_FULL = 20;
const UNHEALTHY_SHOWN = 8;
const REGIONS_SHOWN = 12;

const collator = new Intl.Collator('en', { numeric: true });
const regionOf = ({ labels }: StatusNode): string => sanitizeLine([labels.vendor, labels.region].filter(Boolean).join(' '));
const isTainted = ({ state, health }: StatusNode): boolean => state === 'live' && (health?.tainted.length ?? 0) > 0;

function nodeRow(node: StatusNode, coordinator: string | null, style: Style): TerminalCell[] {
  const committeeRole = node.node === coordinator ? 'coordinator' : node.voter ? 'voter' : '';
  return [
    { text: sanitizeLine(node.name), paint: style.name },
    { text: node.state, paint: node.state === 'lost' ? style.bad : String },
    { text: node.load ? plural(node.shards, 'shard') : node.role },
    { text: committeeRole },
    { text: isTainted(node) ? 'tainted' : '', paint: style.warn },
    { text: regionOf(node), paint: style.dim },
  ];
}

function regionLines(nodes: readonly StatusNode[], width: number, style: Style): string[] {
  const regions = [...Map.groupBy(nodes, regionOf)].sort(([a, left], [b, right]) => right.length - left.length || collator.compare(a, b));
  const others = regions.slice(REGIONS_SHOWN);
  const shown = regions.slice(0, REGIONS_SHOWN);
  if (others.length > 0) shown.push([plural(others.length, 'more region'), others.flatMap(([, members]) => members)]);
  const rows = shown.map(([region, members]): TerminalCell[] => {
    const count = (isCounted: (node: StatusNode) => boolean, paint: (text: string) => string = String): TerminalCell => {
      const counted = members.filter(isCounted).length;
      return { text: counted === 0 ? '' : formatCount(counted), paint };
    };
    return [
      { text: region || (regions.length === 1 ? 'all' : 'no label'), paint: style.name },
      count(({ state }) => state === 'live'),
      count(({ state }) => state === 'candidate'),
      count(({ state }) => state === 'lost', style.bad),
      count(({ state }) => state === 'left'),
      count(isTainted, style.warn),
      { text: formatCount(members.reduce((sum, { shards }) => sum + shards, 0)) },
    ];
  });
  const countColumns = ['live', 'candidate', 'lost', 'left', 'tainted', 'shards'].map((title) => ({ title, align: 'right' as const }));
  const columns = [{ title: 'nodes', align: 'left' as const, isFlexible: true }, ...countColumns];
  return renderTable({ columns, width, indent: 1, paintTitle: style.dim, hasTitles: true }, rows);
}

export function statusNodeLines({ nodes, coordinator }: Pick<StatusView, 'nodes' | 'coordinator'>, width: number, style: Style): string[] {
  const rank = (node: StatusNode): number => (node.node === coordinator ? 0 : node.voter ? 1 : 2);
  const sorted = nodes.toSorted((left, right) => rank(left) - rank(right) || collator.compare(left.name, right.name));
  const table = (shown: readonly StatusNode[]): string[] => {
    const column = { title: '', align: 'left' as const };
    const columns = [{ ...column, widthMax: 24 }, column, column, column, column, { ...column, widthMax: 32, isFlexible: true }];
    const rows = shown.map((node) => nodeRow(node, coordinator, style));
    return renderTable({ columns, width, indent: 1, paintTitle: style.dim, hasTitles: false }, rows);
  };
  if (nodes.length <= NODES_LISTED_IN_FULL) return table(sorted);

  const others = sorted.filter((node) => rank(node) === 2);
  const lost = others.filter(({ state }) => state === 'lost');
  const tainted = others.filter(isTainted).slice(0, Math.max(UNHEALTHY_SHOWN / 2, UNHEALTHY_SHOWN - lost.length));
  const shown = [...sorted.filter((node) => rank(node) < 2), ...lost.slice(0, UNHEALTHY_SHOWN - tainted.length), ...tainted];
  return [
    ...regionLines(nodes, width, style),
    '',
    ...table(shown),
    style.dim(` ${plural(nodes.length - shown.length, 'more node')}; --json lists all`),
  ];
}
