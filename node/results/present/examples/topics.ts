// Groups examples into topics: those of one group that were kept for the same cause and request, or medium. A number in a
// table leads to a topic.

import type { Example, ExampleReason } from '../../../stats/examples/example-types.ts';
import { formatMs, truncatedList } from '../../../stats/units.ts';
import type { Summary } from '../../schemas/summary-types.ts';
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

const NAMES_SHOWN = 5;
/** Below that of every score, so that the lowest score of a table leads to its own call. */
const SILENCE_SEVERITY = -6;
const KIND_ORDER = ['error', 'quality', 'slow', 'healthy'];

/** A higher severity is worse. It is comparable only within one kind. */
export function describeReason(reason: ExampleReason): { title: string; detail: string; severity: number } {
  switch (reason.kind) {
    case 'error':
      return { title: reason.side === 'target' ? reason.cause : `${reason.cause} (generator)`, detail: reason.text, severity: 0 };
    case 'slow':
      return { title: reason.request, detail: formatMs(reason.durationMs), severity: reason.durationMs };
    case 'quality':
      if (reason.isSilent) return { title: 'silent audio', detail: 'packets arrived, but no sound', severity: SILENCE_SEVERITY };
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
  return [...byTopic.values()].flatMap(splitByRequest).map((topic, index) => ({ id: `examples-${index}`, ...topic }));
}

/** A cause that several requests had gets a topic for each, so that the failures of a request open its own examples. */
function splitByRequest(members: readonly Example[]): Omit<ExampleTopic, 'id'>[] {
  const byRequest = Map.groupBy(members, ({ reason }) => (reason.kind === 'error' ? reason.request : undefined));
  return [...byRequest].map(([request, examples]) => {
    const { group, reason } = examples[0]!;
    const { title } = describeReason(reason);
    return { kind: reason.kind, title: byRequest.size > 1 && request !== undefined ? `${title} of ${request}` : title, group, examples };
  });
}

/** Returns the topics with an example that has every property of the query. */
function matchingTopics(topics: readonly ExampleTopic[], query: ExampleQuery | undefined): ExampleTopic[] {
  if (query === undefined) return [];
  const { otherwise, ...properties } = query;
  const wanted = Object.entries(properties).filter(([, value]) => value !== undefined);
  const matches = (example: Example): boolean => wanted.every(([key, value]) => valuesOf(example, key).includes(value));
  const matching = topics.filter(({ kind, examples }) => kind === query.kind && examples.some(matches));
  return matching.length > 0 ? matching : matchingTopics(topics, otherwise);
}

/** Returns the values that select an example. As in a threshold, the cause `check-failed` selects every `check-failed:NAME`. */
function valuesOf(example: Example, key: string): unknown[] {
  const value: unknown = Reflect.get(key === 'group' || key === 'type' ? example : example.reason, key) ?? '';
  return key === 'cause' ? [value, String(value).split(':')[0]] : [value];
}

export const findTopic = (topics: readonly ExampleTopic[], query: ExampleQuery | undefined): ExampleTopic | undefined =>
  matchingTopics(topics, query)[0];

/** The ID for a single topic is that of its own panel. */
const choiceIdOf = (topics: readonly ExampleTopic[]): string =>
  topics
    .map(({ id }) => id)
    .join('')
    .replaceAll(/(?!^)examples/g, '');

/** Returns the panel that a number opens. A count of errors offers all its causes, whereas an extreme value has only one topic. */
export function panelIdOf(topics: readonly ExampleTopic[], query: ExampleQuery | undefined): string | undefined {
  const matching = matchingTopics(topics, query);
  return query?.kind === 'error' && matching.length > 1 ? choiceIdOf(matching) : matching[0]?.id;
}

/** Returns, by the ID of its panel, every set of several error topics that some query selects. */
export function choicesOf(topics: readonly ExampleTopic[]): Map<string, ExampleTopic[]> {
  const queriesOf = (example: Example): string[] =>
    ['group', 'type', 'side', 'cause', 'request'].reduce(
      (queries, key) => [undefined, ...valuesOf(example, key)].flatMap((value) => queries.map((query) => query + JSON.stringify([value]))),
      [''],
    );
  const selections = topics
    .filter(({ kind }) => kind === 'error')
    .flatMap((topic) => [...new Set(topic.examples.flatMap(queriesOf))].map((query) => ({ query, topic })));
  const sets = [...Map.groupBy(selections, ({ query }) => query).values()].map((same) => same.map(({ topic }) => topic));
  return new Map(sets.filter((set) => set.length > 1).map((set) => [choiceIdOf(set), set]));
}

/** Names the error causes that have no example, and the likely reason. */
export function missingExamplesText(topics: readonly ExampleTopic[], { errors, nodes }: Summary): string | undefined {
  const missing = errors.causes.filter(({ side, group, cause }) => !findTopic(topics, { kind: 'error', side, group, cause }));
  if (errors.keepsExamples !== true || missing.length === 0) return undefined;
  const listOf = (names: readonly string[]): string => truncatedList(names, NAMES_SHOWN);
  const lostNodes = nodes.filter(({ state, isScout }) => state === 'lost' && !isScout).map(({ name }) => name);
  const lost = [...lostNodes, ...(errors.causes.some(({ cause }) => cause === 'worker-died') ? ['a worker'] : [])];
  const reason =
    lost.length > 0
      ? `The run lost ${listOf(lost)}, and any examples that had not been sent from there.`
      : 'Their examples did not arrive or did not fit the sample, or the errors occurred outside a session.';
  return `These errors were counted but have no example: ${listOf(missing.map(({ cause, group }) => (group ? `${cause} (${group})` : cause)))}. ${reason}`;
}
