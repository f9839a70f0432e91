// Determines whether a higher or a lower value of a metric is better, for comparisons and for choosing which tail of a
// distribution to show. It uses the unit and name, because stored summaries and user-defined metrics have no other
// information.

import type { MetricDeclaration } from './stats-types.ts';

/** Null if neither direction is known to be better. */
export type BetterDirection = 'less' | 'more' | null;

const BAD = /fail|error|lost|loss|blocked|drop|stalled|frozen|unrepaired|load_share|^meeting_(crosstalk|echo|noise|foreign_video)$/;
const GOOD =
  /^(checks|ep_journeys_completed)$|^meeting_(heard|seen)$|_(answered|delivered|delivery_ratio|audience|cache_hits|bitrate|frame_rate|frame_height|granted)$/;

export function betterDirectionOf(metric: string, { kind, unit }: Pick<MetricDeclaration, 'kind' | 'unit'>): BetterDirection {
  if (kind === 'gauge') return null;
  if (BAD.test(metric) || (kind === 'trend' && unit === 'ms')) return 'less';
  return kind !== 'counter' && (unit === 'mos' || GOOD.test(metric)) ? 'more' : null;
}
