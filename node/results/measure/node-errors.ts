// Finds errors that only some nodes see. Each node is compared with the nodes that ran the same group while the errors
// occurred, in proportion to their endpoints, so that neither a group's placement nor a late join makes a node stand out.

import type { NodeId } from '../../core/messages.ts';
import { concentratedKeys, type ExposedCount } from '../../stats/concentration.ts';
import { FAILING_ROWS_MAX, METRIC } from '../../stats/metrics/builtin-metrics.ts';
import type { Window } from '../../stats/stats-types.ts';
import type { TroubledNode } from '../../stats/trouble-sentences.ts';

/** A sum over the windows between two swarm times. */
interface Tally {
  sum: number;
  fromMs: number;
  toMs: number;
  /** For errors of endpoints that keep one data row: how many of those endpoints had them. */
  failingRows?: number;
}

interface GroupErrors {
  readonly endpointMs: Map<NodeId, Tally>;
  readonly byCause: Map<string, Map<NodeId, Tally>>;
}

/** By group name. */
export type NodeErrors = Map<string, GroupErrors>;

/** Each cause costs a tally per node and a test per second. Further groups and causes are still counted in the run's errors. */
const CAUSES_MAX = 64;
const GROUPS_MAX = 256;
/** The windows of different nodes are not aligned, so an outage of the target can appear this much later in some. */
const ONSET_MS = 2000;
/** A node reports the death of a worker itself, and rows run out on whichever node has the shard. */
const IGNORED_CAUSES: ReadonlySet<string> = new Set(['worker-died', 'data-exhausted']);

function addTo(tallies: Map<NodeId, Tally>, node: NodeId, { startMs, durationMs }: Window, amount: number): void {
  const tally = tallies.get(node) ?? { sum: 0, fromMs: startMs, toMs: startMs };
  tally.sum += amount;
  tally.fromMs = Math.min(tally.fromMs, startMs);
  tally.toMs = Math.max(tally.toMs, startMs + durationMs);
  tallies.set(node, tally);
}

function groupOf(groups: NodeErrors, name: string): GroupErrors | undefined {
  if (!groups.has(name) && groups.size < GROUPS_MAX) groups.set(name, { endpointMs: new Map(), byCause: new Map() });
  return groups.get(name);
}

export function addNodeErrors(groups: NodeErrors, node: NodeId, window: Window): void {
  for (const { group, owned, started } of window.load) {
    // A short session can begin and end within one window.
    const endpointMs = Math.round(Math.max(owned, started) * window.durationMs);
    const tallies = endpointMs > 0 ? groupOf(groups, group)?.endpointMs : undefined;
    if (tallies !== undefined) addTo(tallies, node, window, endpointMs);
  }
  for (const { group, cause, count } of window.errors) {
    const byCause = IGNORED_CAUSES.has(cause) ? undefined : groupOf(groups, group)?.byCause;
    if (byCause?.has(cause) === false && byCause.size < CAUSES_MAX) byCause.set(cause, new Map());
    const tallies = byCause?.get(cause);
    if (tallies !== undefined) addTo(tallies, node, window, count);
  }
  if (window.errors.length > 0) addFailingRows(groups, node, window);
}

/** Only windows that have the error count, so that the result does not depend on their order. */
function addFailingRows(groups: NodeErrors, node: NodeId, { series, errors }: Window): void {
  for (const { metric, tags, data } of series) {
    if (metric !== METRIC.failingRows || data.kind !== 'gauge') continue;
    const error = errors.find(({ group, cause }) => group === tags.group && cause === tags.cause);
    const tally = error && groups.get(error.group)?.byCause.get(error.cause)?.get(node);
    if (tally !== undefined) tally.failingRows = Math.max(tally.failingRows ?? 0, data.last);
  }
}

/** A bad data row fails again and again on its node, whereas a problem of the node affects most of its endpoints. */
function isExplainedByRows(errors: Tally | undefined, load: Tally | undefined): boolean {
  if (errors?.failingRows === undefined || load === undefined || errors.failingRows >= FAILING_ROWS_MAX) return false;
  const meanEndpoints = load.sum / (load.toMs - load.fromMs);
  return errors.failingRows <= Math.max(1, meanEndpoints / 2);
}

/** A node without errors counts only if its windows reach well past the first error, because later ones may be in transit. */
function exposedCounts(errors: ReadonlyMap<NodeId, Tally>, endpointMs: ReadonlyMap<NodeId, Tally>): Map<NodeId, ExposedCount> {
  const fromMs = Math.min(...errors.values().map((tally) => tally.fromMs));
  const toMs = Math.max(...errors.values().map((tally) => tally.toMs));
  const counts = new Map<NodeId, ExposedCount>();
  for (const [node, load] of endpointMs) {
    const count = errors.get(node)?.sum ?? 0;
    if (count === 0 && load.toMs < fromMs + ONSET_MS) continue;
    const overlapMs = Math.min(toMs, load.toMs) - Math.max(fromMs, load.fromMs);
    counts.set(node, { count, exposure: (load.sum * overlapMs) / (load.toMs - load.fromMs) });
  }
  return counts;
}

/** Returns messages by node, each of which completes a sentence that begins with the node's name. */
function errorTroubles(groups: NodeErrors): Map<NodeId, string[]> {
  const troubles = new Map<NodeId, string[]>();
  for (const [group, { endpointMs, byCause }] of groups) {
    for (const [cause, errors] of byCause) {
      const nodes = concentratedKeys(exposedCounts(errors, endpointMs)).filter(
        (node) => !isExplainedByRows(errors.get(node), endpointMs.get(node)),
      );
      const message = `had ${nodes.length === errors.size ? 'all' : 'most'} of the '${cause}' errors of group ${group}, which other nodes also ran`;
      for (const node of nodes) troubles.set(node, [...(troubles.get(node) ?? []), message].sort());
    }
  }
  return troubles;
}

/** Returns the nodes whose troubles include errors of this group. */
export const nodesWithOwnErrors = (groups: NodeErrors, group: string): Set<NodeId> =>
  new Set(errorTroubles(new Map([...groups].filter(([name]) => name === group))).keys());

/** Adds to each node's troubles the errors that the other nodes do not share. */
export function withErrorTroubles<Node extends TroubledNode & { readonly node: NodeId }>(
  nodes: readonly Node[],
  groups: NodeErrors,
): Node[] {
  const troublesByNode = errorTroubles(groups);
  return nodes.map((each) => {
    const added = troublesByNode.get(each.node);
    return added === undefined ? each : { ...each, troubles: [...(each.troubles ?? []), ...added] };
  });
}
