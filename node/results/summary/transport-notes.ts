// Builds the summary's breakdown of a group's sockets by transport, for protocols such as SockJS.

import { formatCount, formatValue, plural } from '../../stats/units.ts';
import type { Aggregate } from '../aggregate/aggregate.ts';
import { selectMetric } from '../aggregate/aggregate-query.ts';
import { tagValuesOf } from './redirect-notes.ts';
import { metricValuesOf } from './summary-metrics.ts';

const LATENCIES = { connect: 'ws_connecting', message: 'ws_rtt', step: 'ws_step_duration', delivery: 'ws_delivery' } as const;

export function transportNotes(aggregate: Aggregate, group: string): string[] {
  const transports = new Set(
    ['ws_connect_failed', 'ws_fallbacks'].flatMap((metric) => tagValuesOf(aggregate, metric, 'transport', { group })),
  );
  return [...transports].sort().map((transport) => {
    const sum = (metric: string): number => {
      const found = selectMetric(aggregate, metric, { group, transport });
      return found?.kind === 'counter' ? found.sum : 0;
    };
    const [sessions, errors, fallbacks] = [sum('ws_sessions'), sum('ws_errors'), sum('ws_fallbacks')];
    const counts = [
      plural(sessions, 'session'),
      ...(fallbacks === 0 ? [] : [`${formatCount(fallbacks)} fell back`]),
      ...(errors === 0 ? [] : [plural(errors, 'error')]),
      ...(sessions === 0 ? [] : [`${plural(sum('ws_msgs_sent'), 'message')} sent, ${formatCount(sum('ws_msgs_received'))} received`]),
    ];
    const latencies = Object.entries(LATENCIES).flatMap(([name, metric]) => {
      const values = metricValuesOf(selectMetric(aggregate, metric, { group, transport }), 0);
      return values?.kind === 'trend' && values.count > 0 ? `${name} ${formatValue(values.p95, 'ms')}` : [];
    });
    return `transport ${transport}: ${counts.join(', ')}${latencies.length === 0 ? '' : `; p95 ${latencies.join(', ')}`} (${group})`;
  });
}
