// `--out csv=FILE`: columns metric_name, timestamp (Unix seconds), metric_value as k6's csv output has them, then what
// a second consists of (count, sum, min, max, pass, total), and the tags as one column, name=value joined by &, as k6
// joins its extra tags. RFC 4180: quoted where needed, CRLF not, since no tool of today wants it.

import { csvField } from '../base/csv-field.ts';
import type { RunOutputType } from './output.ts';
import { rowsOf } from './rows.ts';

const FIGURES = ['count', 'sum', 'min', 'max', 'pass', 'total'] as const;
const HEADER = ['metric_name', 'timestamp', 'metric_value', ...FIGURES, 'tags'].join(',');

const tagText = (tags: Readonly<Record<string, string>>): string =>
  Object.entries(tags)
    .map(([name, value]) => `${encodeTag(name)}=${encodeTag(value)}`)
    .join('&');
/** Only what separates. */
const encodeTag = (text: string): string => text.replaceAll(/[%&=]/g, (found) => encodeURIComponent(found));

export const csv: RunOutputType = {
  scope: 'run',
  about: 'FILE for metrics as CSV',
  start(write) {
    write(`${HEADER}\n`);
    return (merged) => {
      const timestamp = Math.floor(merged.startWallMs / 1000);
      for (const { metric, value, figures, tags } of rowsOf(merged)) {
        const parts = FIGURES.map((name) => figures[name] ?? '');
        write(`${[csvField(metric), timestamp, value, ...parts, csvField(tagText(tags))].join(',')}\n`);
      }
    };
  },
};
