// Reads from the speaker marks of a verified run which groups heard which. Unlike the stream `speakers`, the marks are
// counted whatever `streams` declares.

import { MEETING_METRIC } from '../../../stats/metrics/meeting-metrics.ts';
import { EVIDENCE } from '../../../stats/outage-evidence.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { selectMetric } from '../../measure/aggregate-query.ts';

export const AUDIO_STREAM = 'audio-in';

export interface Marks {
  readonly heard: number;
  /** The marks that were heard or missed. Listeners that cannot be verified miss none. */
  readonly total: number;
}

export function marksOf(aggregate: Aggregate, tags: Tags): Marks {
  const found = selectMetric(aggregate, MEETING_METRIC.heard, tags);
  return found?.kind === 'rate' ? { heard: found.pass, total: found.total } : { heard: 0, total: 0 };
}

export function isNobodyHeard(aggregate: Aggregate): boolean {
  const { heard, total } = marksOf(aggregate, {});
  return heard === 0 && total >= EVIDENCE.failuresMin;
}
