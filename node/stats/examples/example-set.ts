// Keeps a bounded sample of examples. Workers and nodes merge their samples, and the result depends neither on the order
// of arrival nor on repetition. Groups take turns, and every subject has one example before any subject has a second.

import { errorPeriodOf, spreadOverTime } from './error-periods.ts';
import type { Example, ExampleReason } from './example-types.ts';

/** The limits on the JSON of one example. Together with the counts below, they keep a run's examples under 5 MB. */
export const EXAMPLE_BYTES_MAX = 24_000;
export const MEDIA_EXAMPLE_BYTES_MAX = 170_000;
const PLAIN_EXAMPLES_MAX = 128;
const MEDIA_EXAMPLES_MAX = 10;
export const EXAMPLES_MAX = PLAIN_EXAMPLES_MAX + MEDIA_EXAMPLES_MAX;

/** The most important kind is first. An error that occurs in several periods can have more (error-periods.ts). */
export const EXAMPLES_PER_SUBJECT = { error: 3, quality: 3, healthy: 1, slow: 2 } as const;
const KINDS = Object.keys(EXAMPLES_PER_SUBJECT);

/** What decides whether an example is kept. Of its media, only their presence matters. */
export interface ExampleHead extends Pick<Example, 'id' | 'reason' | 'group' | 'startedAtUnixMs' | 'atMs' | 'sinceT0Ms'> {
  readonly audio?: unknown;
  readonly picture?: unknown;
}

export const headOf = ({ id, reason, group, startedAtUnixMs, atMs, sinceT0Ms, audio, picture }: Example): ExampleHead => ({
  id,
  reason: reason.kind === 'error' ? { ...reason, text: '' } : reason,
  group,
  startedAtUnixMs,
  atMs,
  sinceT0Ms,
  audio: audio && true,
  picture: picture && true,
});

export const jsonBytes = (data: unknown): number => Buffer.byteLength(JSON.stringify(data));
const hasMedia = ({ audio, picture }: ExampleHead): boolean => audio !== undefined || picture !== undefined;
const withoutMedia = ({ audio: _audio, picture: _picture, ...example }: Example): Example => example;
const isWithinLimit = (example: Example): boolean =>
  jsonBytes(withoutMedia(example)) <= EXAMPLE_BYTES_MAX && (!hasMedia(example) || jsonBytes(example) <= MEDIA_EXAMPLE_BYTES_MAX);

/** Within a group, examples of the same subject compete with each other. */
export function subjectOf(reason: ExampleReason): string {
  if (reason.kind === 'error') return `error ${reason.side} ${reason.cause}\n${reason.request ?? ''}`;
  if (reason.kind === 'slow') return `slow ${reason.request}`;
  return reason.kind === 'quality' ? `quality ${reason.isSilent ? 'silence' : reason.media}` : reason.kind;
}

/** Lower is better. */
function sortKeyOf({ reason, startedAtUnixMs, atMs }: ExampleHead): number {
  if (reason.kind === 'slow') return -reason.durationMs;
  return reason.kind === 'quality' ? reason.score : startedAtUnixMs + atMs;
}

const showsMore = ({ reason }: ExampleHead): boolean => 'isTraced' in reason || 'hasSampledVideo' in reason;
const compareText = (left: string, right: string): number => Number(left > right) - Number(left < right);
const compareExamples = (left: ExampleHead, right: ExampleHead): number =>
  compareText(left.group, right.group) ||
  KINDS.indexOf(left.reason.kind) - KINDS.indexOf(right.reason.kind) ||
  Number(showsMore(right)) - Number(showsMore(left)) ||
  sortKeyOf(left) - sortKeyOf(right) ||
  compareText(left.id, right.id);

/** Takes the first item of each list, then the second of each, and so on. */
const interleave = <T>(lists: Iterable<readonly T[]>): T[] =>
  [...lists]
    .flatMap((list) => list.map((item, turn) => ({ item, turn })))
    .sort((left, right) => left.turn - right.turn)
    .map(({ item }) => item);

/** The periods of an example without `sinceT0Ms` were counted in Unix time. */
const periodOf = ({ sinceT0Ms, startedAtUnixMs, atMs }: ExampleHead): number => errorPeriodOf(sinceT0Ms ?? startedAtUnixMs + atMs);

/** Takes the examples of one subject, the best first, and returns those that are worth keeping. */
function keptOf<T extends ExampleHead>(same: readonly T[]): T[] {
  const { kind } = same[0]!.reason;
  const spread = kind === 'error' ? spreadOverTime(same, periodOf) : [];
  const sizeMax = Math.max(spread.length, EXAMPLES_PER_SUBJECT[kind]);
  return [...new Set([...spread, ...same])].slice(0, sizeMax);
}

/** Moves the further requests of a cause back to just before the slow ones, so that they cannot displace a rare cause. */
function causesFirst<T extends ExampleHead>(best: readonly T[]): T[] {
  const byCause = Map.groupBy(best, ({ id, reason }) => (reason.kind === 'error' ? `${reason.side} ${reason.cause}` : id));
  const further = new Set([...byCause.values()].flatMap((same) => same.slice(1)));
  const placeOf = (example: T): number => (example.reason.kind === 'slow' ? 2 : Number(further.has(example)));
  return best.toSorted((left, right) => placeOf(left) - placeOf(right));
}

/** More examples can only move an example back in this order, so one that was dropped is never needed again. */
function byPriority<T extends ExampleHead>(examples: readonly T[]): T[] {
  const subjects = [...Map.groupBy(examples.toSorted(compareExamples), ({ group, reason }) => `${subjectOf(reason)}\n${group}`)];
  const best = subjects.map(([, same]) => same[0]!);
  const others = subjects.sort(([left], [right]) => compareText(left, right)).map(([, same]) => keptOf(same).slice(1));
  return [
    ...interleave(
      Map.groupBy(best, ({ group }) => group)
        .values()
        .map(causesFirst),
    ),
    ...interleave(others),
  ];
}

/** The others lose only their media, so that asking for audio never costs a cause its example. */
const selectMedia = <T extends ExampleHead>(all: readonly T[]): T[] => byPriority(all.filter(hasMedia)).slice(0, MEDIA_EXAMPLES_MAX);

/** Returns those that a sample keeps. */
export const selectExamples = <T extends ExampleHead>(all: readonly T[]): T[] =>
  [...new Set([...byPriority(all).slice(0, PLAIN_EXAMPLES_MAX), ...selectMedia(all)])].sort(compareExamples);

export class ExampleSet {
  #examples: readonly Example[] = [];

  constructor(examples: Iterable<Example> = []) {
    this.add(examples);
  }

  /** By group and kind, with the earliest, slowest or worst first. */
  get examples(): readonly Example[] {
    return this.#examples;
  }

  /** Returns the examples that are new and were kept. An ID always stands for the same session and reason. Oversized examples are ignored. */
  add(examples: Iterable<Example>): Example[] {
    const offered = new Map([...examples].map((example) => [example.id, example]));
    for (const { id } of this.#examples) offered.delete(id);
    if (offered.size === 0) return [];
    const all = [...this.#examples, ...offered.values().filter(isWithinLimit)];
    const withMedia = selectMedia(all);
    this.#examples = selectExamples(all).map((example) =>
      hasMedia(example) && !withMedia.includes(example) ? withoutMedia(example) : example,
    );
    return this.#examples.filter(({ id }) => offered.has(id));
  }
}
