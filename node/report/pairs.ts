// The ten pairs of publisher and subscriber that fared worst, each by its worst interval. The worst ten of the swarm are
// among the worst ten of its workers, in whatever order they come, so nobody keeps more than ten. They travel as rows among
// a window's series, and are taken out before anything keeps a series for each: aggregate, outputs.

import type { Infer } from './schemas/builders.ts';
import type { webrtcPairSchema } from './schemas/summary-sections.ts';
import type { Series } from './stats-types.ts';

export type PairSummary = Infer<typeof webrtcPairSchema>;

const PAIRS_MAX = 10;
const PAIR_METRIC = 'webrtc_worst_pair';

const keyOf = ({ group, subscriber, publisher, media }: PairSummary): string => [group, subscriber, publisher, media].join('\u001f');
const worstFirst = (left: PairSummary, right: PairSummary): number => left.score - right.score || (keyOf(left) < keyOf(right) ? -1 : 1);

/** Puts `pair` in its place among `worst`, if it has one. */
export function rankPair(worst: PairSummary[], pair: PairSummary): void {
  const last = worst[PAIRS_MAX - 1];
  if (last !== undefined && worstFirst(pair, last) > 0) return;
  const key = keyOf(pair);
  const known = worst.find((each) => keyOf(each) === key);
  if (known === undefined) worst.push(pair);
  else if (pair.score < known.score) worst[worst.indexOf(known)] = pair;
  worst.sort(worstFirst).splice(PAIRS_MAX);
}

export const isPair = ({ metric }: Series): boolean => metric === PAIR_METRIC;

/** The score is a tag: rows with equal tags are added up on their way. */
export const seriesOfPair = (pair: PairSummary): Series => ({
  metric: PAIR_METRIC,
  tags: { ...pair, score: String(pair.score) },
  data: { kind: 'counter', sum: 1 },
});

export function absorbPair(worst: PairSummary[], { tags }: Series): void {
  const { group = '', publisher = '', subscriber = '', media } = tags;
  const score = Number(tags.score);
  if (Number.isFinite(score) && (media === 'audio' || media === 'video')) rankPair(worst, { group, publisher, subscriber, media, score });
}
