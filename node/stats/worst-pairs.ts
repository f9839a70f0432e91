// Tracks the ten WebRTC publisher-subscriber pairs with the lowest score in any interval. The swarm's worst ten are
// always among its workers' worst ten, so no process keeps more. Pairs are transported as series in a window, and are
// removed before the aggregate or the outputs would store one series for each.

import type { Series } from './stats-types.ts';

export interface PairSummary {
  /** Group of the subscriber. */
  readonly group: string;
  readonly publisher: string;
  readonly subscriber: string;
  readonly media: 'audio' | 'video';
  /** MOS or video score of the worst interval. */
  readonly score: number;
}

const PAIRS_MAX = 10;
const PAIR_METRIC = 'webrtc_worst_pair';

const keyOf = ({ group, subscriber, publisher, media }: PairSummary): string => [group, subscriber, publisher, media].join('\u001f');
const worstFirst = (left: PairSummary, right: PairSummary): number => left.score - right.score || (keyOf(left) < keyOf(right) ? -1 : 1);

/** Inserts `pair` into the ranking `worst` if its score is low enough. */
export function rankPair(worst: PairSummary[], pair: PairSummary): void {
  const last = worst[PAIRS_MAX - 1];
  if (last !== undefined && worstFirst(pair, last) > 0) return;
  const key = keyOf(pair);
  const existing = worst.find((ranked) => keyOf(ranked) === key);
  if (existing === undefined) worst.push(pair);
  else if (pair.score < existing.score) worst[worst.indexOf(existing)] = pair;
  worst.sort(worstFirst).splice(PAIRS_MAX);
}

export const isPairSeries = ({ metric }: Series): boolean => metric === PAIR_METRIC;

/** Encodes a pair as a series. The score is a tag, because the values of series with equal tags are summed in transit. */
export const seriesOfPair = (pair: PairSummary): Series => ({
  metric: PAIR_METRIC,
  tags: { ...pair, score: String(pair.score) },
  data: { kind: 'counter', sum: 1 },
});

export function rankPairSeries(worst: PairSummary[], { tags }: Series): void {
  const { group = '', publisher = '', subscriber = '', media } = tags;
  const score = Number(tags.score);
  if (Number.isFinite(score) && (media === 'audio' || media === 'video')) rankPair(worst, { group, publisher, subscriber, media, score });
}
