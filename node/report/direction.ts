// Whether more or less of a metric is better, for comparisons and for which end of a distribution is shown. By unit and name,
// because stored summaries and the metrics of people's own programs have nothing else.

import type { MetricDeclaration } from './stats-types.ts';

/** Null: nobody can say. */
export type Better = 'less' | 'more' | null;

const BAD = /fail|error|lost|loss|blocked|drop|stalled|frozen|unrepaired|load_share/;
const GOOD = /^checks$|_(answered|delivery_ratio|audience|cache_hits|bitrate|frame_rate|frame_height|granted)$/;

export function betterOf(metric: string, { kind, unit }: Pick<MetricDeclaration, 'kind' | 'unit'>): Better {
  if (kind === 'gauge') return null;
  if (BAD.test(metric) || (kind === 'trend' && unit === 'ms')) return 'less';
  return kind !== 'counter' && (unit === 'mos' || GOOD.test(metric)) ? 'more' : null;
}
