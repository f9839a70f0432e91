// `--out csv=FILE`. The columns metric_name, timestamp (Unix seconds) and metric_value match k6's CSV output. They are
// followed by the aggregates of one second (count, sum, min, max, pass, total) and by the tags as name=value pairs
// joined by &, like k6's extra tags. Fields are quoted as in RFC 4180, but lines end in LF.

import { csvField } from '../../../base/csv-field.ts';
import type { RunOutputType } from './output.ts';
import { rowsOf } from './rows.ts';

const AGGREGATES = ['count', 'sum', 'min', 'max', 'pass', 'total'] as const;
const HEADER = ['metric_name', 'timestamp', 'metric_value', ...AGGREGATES, 'tags'].join(',');

const tagText = (tags: Readonly<Record<string, string>>): string =>
  Object.entries(tags)
    .map(([name, value]) => `${encodeTag(name)}=${encodeTag(value)}`)
    .join('&');
/** Escapes only the separator characters. */
const encodeTag = (text: string): string => text.replaceAll(/[%&=]/g, (found) => encodeURIComponent(found));

export const csv: RunOutputType = {
  scope: 'run',
  about: 'FILE for metrics as CSV',
  start(write) {
    write(`${HEADER}\n`);
    return (merged) => {
      const timestamp = Math.floor(merged.startWallMs / 1000);
      for (const { metric, figures, tags } of rowsOf(merged)) {
        const parts = AGGREGATES.map((name) => figures[name] ?? '');
        write(`${[csvField(metric), timestamp, figures.value, ...parts, csvField(tagText(tags))].join(',')}\n`);
      }
    };
  },
};
