// `--out json=FILE`: JSON Lines in the format of k6's JSON output. A Metric line precedes the first use of each metric,
// and there is one Point per node, second and series. In addition to k6's single value, a point has the aggregates of
// that second for a trend, rate or gauge.

import type { RunOutputType } from './output.ts';
import { rowsOf } from './rows.ts';

export const json: RunOutputType = {
  scope: 'run',
  about: 'FILE for metrics as JSON Lines',
  start(write) {
    const announced = new Set<string>();
    const line = (value: object): void => write(`${JSON.stringify(value)}\n`);
    return (merged) => {
      const time = new Date(merged.startWallMs).toISOString();
      for (const { metric, kind, tags, figures } of rowsOf(merged)) {
        const declared = merged.declarations.get(metric);
        if (!announced.has(metric))
          line({ type: 'Metric', metric, data: { name: metric, type: kind, contains: declared?.unit ?? 'count' } });
        announced.add(metric);
        line({ type: 'Point', metric, data: { time, ...figures, tags } });
      }
    };
  },
};
