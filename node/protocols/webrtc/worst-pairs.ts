// Tracks the worst publisher-subscriber pairs of one group in one worker. A pair is reported to the node only when it
// enters the list or gets worse, so most seconds report none. The report's worst-pairs.ts defines the ranking.

import type { Series } from '../../stats/stats-types.ts';
import { type PairSummary, rankPair, seriesOfPair } from '../../stats/worst-pairs.ts';
import type { PairQuality } from './types.ts';

/** Publisher names come from the target, so their length is limited. */
const NAME_LENGTH_MAX = 80;

export function createWorstPairs(group: string) {
  const worst: PairSummary[] = [];
  let reported: readonly PairSummary[] = [];
  return {
    add({ publisher, subscriber, kind, score }: PairQuality): void {
      if (!Number.isFinite(score)) return;
      rankPair(worst, {
        group,
        publisher: publisher.slice(0, NAME_LENGTH_MAX),
        subscriber,
        media: kind,
        score: Math.round(score * 100) / 100,
      });
    },
    /** For `EndpointFactory.takeSeries`. */
    takeSeries(): Series[] {
      const changed = worst.filter((pair) => !reported.includes(pair));
      reported = [...worst];
      return changed.map(seriesOfPair);
    },
  };
}
