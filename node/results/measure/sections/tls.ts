// Summarizes what each group's TLS handshakes negotiated, and finds the nodes that negotiated something else than the
// others. Those reach other servers or a proxy that inspects TLS, and thus load the target differently.

import type { NodeId } from '../../../core/messages.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { negotiatedOf, negotiatedText } from '../../../stats/metrics/tls-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { plural, truncatedList } from '../../../stats/units.ts';
import type { TlsSummary } from '../../schemas/summary-types.ts';
import type { Aggregate, SeriesTotals } from '../aggregate.ts';
import type { NodeFacts } from '../summary-facts.ts';

type Counter = Extract<SeriesTotals, { kind: 'counter' }>;
type Nodes = readonly Pick<NodeFacts, 'node' | 'name'>[];

const NAMES_MAX = 3;
/** The chance of naming any node if all draw from the same mix of servers. */
const SIGNIFICANCE = 0.001;

function sumsByNodeOf(counters: readonly Counter[]): Map<NodeId, number> {
  const sums = new Map<NodeId, number>();
  for (const { sumsByNode = [] } of counters) for (const [node, count] of sumsByNode) sums.set(node, (sums.get(node) ?? 0) + count);
  return sums;
}

function groupRows(group: string, counters: readonly Counter[], names: ReadonlyMap<NodeId, string>): TlsSummary[] {
  const totals = sumsByNodeOf(counters);
  const total = sum([...totals.values()]);
  const variants = Map.groupBy(counters, ({ tags }) => negotiatedText(negotiatedOf(tags)));
  return [...variants.values()].map((variant) => {
    const countOf = (handshake: string): number => sum(variant.filter(({ tags }) => tags.handshake === handshake).map((each) => each.sum));
    const [full, resumed] = [countOf('full'), countOf('resumed')];
    const counts = sumsByNodeOf(variant);
    const otherShare = 1 - (full + resumed) / total;
    const lacking = [...totals]
      .filter(([node, handshakes]) => !counts.has(node) && otherShare ** handshakes < SIGNIFICANCE / totals.size)
      .map(([node]) => names.get(node) ?? node)
      .sort();
    const absentFrom = { nodes: lacking.length, names: lacking.slice(0, NAMES_MAX) };
    const negotiated = negotiatedOf(variant[0]!.tags);
    const fallbacks = sum(variant.filter(({ tags }) => tags.fallback !== undefined).map((each) => each.sum));
    return {
      group,
      ...negotiated,
      full,
      resumed,
      nodes: counts.size,
      nodesTotal: totals.size,
      ...(lacking.length > 0 && { absentFrom }),
      ...(fallbacks > 0 && { fallbacks }),
    };
  });
}

export function tlsSummary({ series }: Aggregate, nodes: Nodes): TlsSummary[] {
  const names = new Map(nodes.map(({ node, name }) => [node, name]));
  // A series beyond the limit has lost its tags.
  const counters = [...series.values()].filter(
    (each): each is Counter => each.metric === METRIC.handshakes && each.kind === 'counter' && each.tags.overflow === undefined,
  );
  return [...Map.groupBy(counters, ({ tags }) => tags.group ?? '')]
    .flatMap(([group, ofGroup]) => groupRows(group, ofGroup, names))
    .sort(
      (left, right) =>
        left.group.localeCompare(right.group, 'en') ||
        right.full + right.resumed - left.full - left.resumed ||
        negotiatedText(left).localeCompare(negotiatedText(right), 'en'),
    );
}

export function tlsNotes(rows: readonly TlsSummary[]): string[] {
  const fallbacks = sum(rows.map((row) => row.fallbacks ?? 0));
  const fallbackNote = `${plural(fallbacks, 'TLS handshake')} used node:tls, which needs more CPU than the fast path; \`quilt-swarm doctor\` shows why`;
  return [...differenceNotes(rows), ...(fallbacks > 0 ? [fallbackNote] : [])];
}

/** Returns one note for each group whose nodes differ. */
function differenceNotes(rows: readonly TlsSummary[]): string[] {
  return [...Map.groupBy(rows, ({ group }) => group)].flatMap(([group, ofGroup]) => {
    const row = ofGroup.find(({ absentFrom }) => absentFrom !== undefined);
    if (row?.absentFrom === undefined) return [];
    const names = truncatedList(row.absentFrom.names, NAMES_MAX, (rest) => ` and ${rest} more`, row.absentFrom.nodes);
    return `the nodes differ in TLS: ${plural(row.nodes, 'node')} negotiated ${negotiatedText(row)}, but ${names} never did (${group})`;
  });
}
