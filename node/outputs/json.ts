// `--out json=FILE`: lines of JSON in the form of k6's json output: a Metric line before the first use of each metric,
// and Points with time, value and tags, one for each node, second and series. Beside k6's one value a point has what a
// second of a trend, rate or gauge consists of.

import type { RunOutputType } from './output.ts';
import { rowsOf } from './rows.ts';

export const json: RunOutputType = {
  scope: 'run',
  about: 'FILE for metrics as JSON Lines',
  start(write) {
    const told = new Set<string>();
    const line = (value: object): void => write(`${JSON.stringify(value)}\n`);
    return (merged) => {
      const time = new Date(merged.startWallMs).toISOString();
      for (const { metric, kind, tags, figures } of rowsOf(merged)) {
        const declared = merged.declarations.get(metric);
        if (!told.has(metric)) line({ type: 'Metric', metric, data: { name: metric, type: kind, contains: declared?.unit ?? 'count' } });
        told.add(metric);
        line({ type: 'Point', metric, data: { time, ...figures, tags } });
      }
    };
  },
};
