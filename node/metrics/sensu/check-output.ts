// The metrics in what a Sensu check printed, in the five formats of `output_metric_format`. Sensu hands the points that
// it extracts to its handlers, and stores only the text. Lines that are no metric, or that escape blanks, are passed over.

import type { Tags } from '../../report/stats-types.ts';

/** Beyond it the search for pairs, which is quadratic at worst, would be felt. */
const LINE_LENGTH_MAX = 2000;

export interface Printed {
  readonly name: string;
  readonly tags: Tags;
  readonly value: number;
}

const pairsIn = (text: string): [string, string][] =>
  [...text.matchAll(/(?:'([^']+)'|([^\s,;={]+))=(?:"([^"]*)"|([^\s,;]*))/g)].map(([, quotedKey, key, quoted, value]) => [
    quotedKey ?? key ?? '',
    quoted ?? value ?? '',
  ]);

/** Units behind a number (`12ms`, `3i`) are left out. */
const printed = (name = '', value = '', tags = ''): Printed => ({
  name,
  value: Number.parseFloat(value),
  tags: Object.fromEntries(pairsIn(tags)),
});

function metricsInLine(format: string, line: string): Printed[] {
  const words = line.trim().split(/\s+/);
  switch (format) {
    case 'graphite_plaintext': {
      const [name, value] = words;
      return [printed(name, value)];
    }
    case 'opentsdb_line': {
      const [name, , value] = words;
      return [printed(name, value, line)];
    }
    case 'influxdb_line': {
      const [series = '', fields = ''] = words;
      return pairsIn(fields).map(([field, value]) => printed(`${series.split(',')[0]}.${field}`, value, series));
    }
    case 'nagios_perfdata':
      return pairsIn(line.split('|')[1] ?? '').map(([name, value]) => printed(name, value));
    case 'prometheus_text': {
      const [, name, labels, value] = /^([\w:]+)(\{.*\})?\s+(\S+)/.exec(line) ?? [];
      return [printed(name, value, labels)];
    }
    default:
      return [];
  }
}

export const metricsIn = (format: string, output: string): Printed[] =>
  output
    .split('\n')
    .flatMap((line) => (line.length > LINE_LENGTH_MAX ? [] : metricsInLine(format, line)))
    .filter(({ value }) => Number.isFinite(value));
