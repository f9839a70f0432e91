// Sorting, searching and grouping for the node table. Unknown values always sort last.

import { sumOf } from '../../../../stats/numbers.ts';
import type { NodeRow } from '../../../protocol.ts';

export type NodeColumn =
  | 'name'
  | 'role'
  | 'state'
  | 'cpu'
  | 'memoryMb'
  | 'latenessMs'
  | 'loopDelayMs'
  | 'shards'
  | 'active'
  | 'failed'
  | 'errors'
  | 'tainted'
  | 'ageMs';

const stateOrder: Readonly<Record<NodeRow['state'], number>> = { lost: 0, left: 1, candidate: 2, live: 3 };

export function cellOf(row: NodeRow, column: NodeColumn): string | number | null {
  if (column === 'state') return stateOrder[row.state];
  if (column === 'role') return `${committeeRank(row)} ${roleOf(row)}`;
  if (column === 'cpu') return nodeCpuUsage(row);
  if (column === 'tainted') return row.tainted.length;
  return row[column];
}

/** Returns CPU usage as a fraction of the node's cores, which can exceed 1, or null if unknown. */
export const nodeCpuUsage = ({ cpuCores, cores }: NodeRow): number | null => (cpuCores === null || cores <= 0 ? null : cpuCores / cores);

const collator = new Intl.Collator('en', { numeric: true });

export function sortNodes(rows: readonly NodeRow[], column: NodeColumn, isDescending: boolean): NodeRow[] {
  const sign = isDescending ? -1 : 1;
  return [...rows].sort((left, right) => {
    const leftValue = cellOf(left, column);
    const rightValue = cellOf(right, column);
    if (leftValue === null || rightValue === null)
      return leftValue === rightValue ? collator.compare(left.name, right.name) : leftValue === null ? 1 : -1;
    const order =
      typeof leftValue === 'number' && typeof rightValue === 'number'
        ? leftValue - rightValue
        : collator.compare(String(leftValue), String(rightValue));
    return order === 0 ? collator.compare(left.name, right.name) : order * sign;
  });
}

export const roleOf = ({ role, isScout }: Pick<NodeRow, 'role' | 'isScout'>): string => (isScout ? 'scout' : role);

type Member = Pick<NodeRow, 'role' | 'isScout' | 'isCoordinator' | 'isVoter'>;

/** The coordinator sorts first, then the other voters. */
export const committeeRank = ({ isCoordinator, isVoter }: Member): number => (isCoordinator ? 0 : isVoter ? 1 : 2);

export const roleText = (node: Member): string => (node.isCoordinator ? 'coordinator' : `${roleOf(node)}${node.isVoter ? ', voter' : ''}`);

/** Returns the nodes that match every search word in their name, ID, role, state or labels. */
export function findNodes(rows: readonly NodeRow[], search: string): readonly NodeRow[] {
  const searchWords = search.toLowerCase().split(/\s+/).filter(Boolean);
  if (searchWords.length === 0) return rows;
  return rows.filter(({ name, node, role, isScout, state, labels, tainted, isCoordinator, isVoter }) => {
    const fields = [
      name,
      node,
      roleOf({ role, isScout }),
      state,
      isCoordinator ? 'coordinator' : '',
      isVoter ? 'voter' : '',
      tainted.length > 0 ? 'tainted' : '',
      ...Object.values(labels),
    ];
    const text = fields.join('\n').toLowerCase();
    return searchWords.every((word) => text.includes(word));
  });
}

export interface LabelSum {
  readonly value: string;
  readonly nodes: number;
  readonly lost: number;
  readonly active: number;
  readonly started: number;
  readonly failed: number;
  readonly errors: number;
  readonly cores: number;
  readonly cpuCores: number;
  readonly tainted: number;
}

/** Sums the load nodes by label value, most endpoints first. Empty if no node has the label. */
export function sumsByLabel(rows: readonly NodeRow[], label: string): LabelSum[] {
  const loadNodes = rows.filter(({ role }) => role === 'load');
  const byValue = Map.groupBy(loadNodes, ({ labels }) => labels[label] ?? '');
  if (byValue.size === 1 && byValue.has('')) return [];
  const sums = [...byValue].map(([value, nodes]) => ({
    value,
    nodes: nodes.length,
    lost: nodes.filter(({ state }) => state === 'lost').length,
    active: sumOf(nodes, ({ active }) => active ?? 0),
    started: sumOf(nodes, ({ started }) => started ?? 0),
    failed: sumOf(nodes, ({ failed }) => failed ?? 0),
    errors: sumOf(nodes, ({ errors }) => errors ?? 0),
    cores: sumOf(nodes, ({ cores }) => cores),
    cpuCores: sumOf(nodes, ({ cpuCores }) => cpuCores ?? 0),
    tainted: nodes.filter(({ tainted }) => tainted.length > 0).length,
  }));
  return sums.sort((left, right) => right.active - left.active || collator.compare(left.value, right.value));
}
