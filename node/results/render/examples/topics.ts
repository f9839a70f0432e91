// Groups examples into topics: those of one group that were kept for the same cause, request or medium. A number in a
// table leads to a topic.

import type { Example, ExampleReason } from '../../../stats/examples/example-types.ts';
import { formatMs } from '../../../stats/units.ts';
import type { ExampleQuery } from '../view/table.ts';

export interface ExampleTopic {
  /** The ID of the topic's panel in the page. */
  readonly id: string;
  readonly kind: ExampleReason['kind'];
  readonly title: string;
  readonly group: string;
  /** The worst comes first. */
  readonly examples: readonly Example[];
}

const KIND_ORDER = ['error', 'quality', 'slow', 'healthy'];

/** A higher severity is worse. It is comparable only within one kind. */
export function describeReason(reason: ExampleReason): { title: string; detail: string; severity: number } {
  switch (reason.kind) {
    case 'error':
      return { title: reason.side === 'target' ? reason.cause : `${reason.cause} (generator)`, detail: reason.text, severity: 0 };
    case 'slow':
      return { title: reason.request, detail: formatMs(reason.durationMs), severity: reason.durationMs };
    case 'quality':
      return { title: `${reason.media} quality`, detail: `score ${reason.score.toFixed(2)}`, severity: -reason.score };
    default:
      return { title: 'healthy session', detail: 'no errors', severity: 0 };
  }
}

export function topicsOf(examples: readonly Example[]): ExampleTopic[] {
  const sorted = examples.toSorted(
    ({ reason: left }, { reason: right }) =>
      KIND_ORDER.indexOf(left.kind) - KIND_ORDER.indexOf(right.kind) || describeReason(right).severity - describeReason(left).severity,
  );
  const byTopic = Map.groupBy(sorted, ({ group, reason }) => JSON.stringify([group, reason.kind, describeReason(reason).title]));
  return [...byTopic.values()].map((members, index) => {
    const { group, reason } = members[0]!;
    return { id: `examples-${index}`, kind: reason.kind, title: describeReason(reason).title, group, examples: members };
  });
}

/** Returns the first topic with an example that has every property of the query. */
export function findTopic(topics: readonly ExampleTopic[], query: ExampleQuery | undefined): ExampleTopic | undefined {
  if (query === undefined) return undefined;
  const wanted = Object.entries(query).filter(([, value]) => value !== undefined);
  const matches = ({ group, type, reason }: Example): boolean => {
    const actual: Readonly<Record<string, unknown>> = { group, type, ...reason };
    // As in a threshold, the cause `check-failed` matches every `check-failed:NAME`.
    return wanted.every(([key, value]) => actual[key] === value || (key === 'cause' && String(actual.cause).startsWith(`${value}:`)));
  };
  return topics.find(({ kind, examples }) => kind === query.kind && examples.some(matches));
}
