// Parses the metrics in the output of a Sensu check, in the five formats of `output_metric_format`. Sensu passes the
// extracted points to its handlers and stores only the text. Lines that are not metrics, or that contain escaped
// spaces, are skipped.

import type { Tags } from '../../../../stats/stats-types.ts';

/** Longer lines are skipped, because the search for pairs is quadratic in the worst case. */
const LINE_LENGTH_MAX = 2000;

export interface CheckMetric {
  readonly name: string;
  readonly tags: Tags;
  readonly value: number;
}

const parsePairs = (text: string): [string, string][] =>
  [...text.matchAll(/(?:'([^']+)'|([^\s,;={]+))=(?:"([^"]*)"|([^\s,;]*))/g)].map(([, quotedKey, key, quoted, value]) => [
    quotedKey ?? key ?? '',
    quoted ?? value ?? '',
  ]);

/** A unit suffix (`12ms`, `3i`) is ignored. */
const checkMetric = (name = '', value = '', tags = ''): CheckMetric => ({
  name,
  value: Number.parseFloat(value),
  tags: Object.fromEntries(parsePairs(tags)),
});

function parseLine(format: string, line: string): CheckMetric[] {
  const tokens = line.trim().split(/\s+/);
  switch (format) {
    case 'graphite_plaintext': {
      const [name, value] = tokens;
      return [checkMetric(name, value)];
    }
    case 'opentsdb_line': {
      const [name, , value] = tokens;
      return [checkMetric(name, value, line)];
    }
    case 'influxdb_line': {
      const [series = '', fields = ''] = tokens;
      return parsePairs(fields).map(([field, value]) => checkMetric(`${series.split(',')[0]}.${field}`, value, series));
    }
    case 'nagios_perfdata':
      return parsePairs(line.split('|')[1] ?? '').map(([name, value]) => checkMetric(name, value));
    case 'prometheus_text': {
      const [, name, labels, value] = /^([\w:]+)(\{.*\})?\s+(\S+)/.exec(line) ?? [];
      return [checkMetric(name, value, labels)];
    }
    default:
      return [];
  }
}

export const parseCheckOutput = (format: string, output: string): CheckMetric[] =>
  output
    .split('\n')
    .flatMap((line) => (line.length > LINE_LENGTH_MAX ? [] : parseLine(format, line)))
    .filter(({ value }) => Number.isFinite(value));
