// Converts the URLs of a recording to scenario syntax: hosts become targets, paths become relative, and values from
// earlier responses become references. URLs are split by hand, because the URL parser would normalize some of them.

import { decodeOrKeep } from '../../base/percent-decode.ts';
import { URL_FILTER, type ValueCorrelator } from './value-correlator.ts';
import type { ValueLocation } from './value-shapes.ts';

export interface RecordedUrl {
  /** https://host:port, or ''. */
  readonly origin: string;
  /** Path and query, as they were sent. */
  readonly rest: string;
}

export function splitRecordedUrl(url: string): RecordedUrl {
  const [, origin = '', rest = ''] = /^(https?:\/\/[^/?#\\]+)([^#]*)/i.exec(url) ?? [];
  const written = origin.replace(/^[^:]+:\/\/(?:[^@]*@)?/, (start) => start.slice(0, start.indexOf('//') + 2).toLowerCase());
  // A target cannot have an international host name or an empty port.
  const needsParser = /[^ -~]|:$/.test(written);
  return { origin: (needsParser && URL.parse(written)?.origin) || written, rest };
}

/** Removes the query parameters whose NAME=VALUE matches the pattern. */
export function withoutParameters(url: string, pattern: RegExp): string {
  const [, base = '', query = ''] = /^([^?]*)\??(.*)$/s.exec(url) ?? [];
  const kept = query.split('&').filter((field) => field !== '' && !pattern.test(field));
  return kept.length === 0 ? base : `${base}?${kept.join('&')}`;
}

const LOOPBACK = /^(127(?:\.\d+){3}|\[::1\])(?=:|$)/;

/** Returns the base of a target name: the first label of a host name, or `host_` and an IP address. */
function baseNameOf(host: string): string {
  const normalized = host.replace(LOOPBACK, 'localhost');
  return /^[a-z][\w-]*(?=\.)/i.exec(normalized)?.[0] ?? (/^[\d[]/.test(normalized) ? `host_${normalized}` : normalized);
}

/** Maps origins to target names. A single origin is named `service`; with several, each is named after the first label of its host. */
export function targetNames(origins: readonly string[]): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  const uniqueOrigins = [...new Set(origins)];
  for (const origin of uniqueOrigins) {
    const host = origin.slice(origin.indexOf('//') + 2);
    const base =
      uniqueOrigins.length === 1
        ? 'service'
        : baseNameOf(host)
            .replace(/[^\w-]+/g, '_')
            .replace(/_$/, '')
            .replace(/^(?=[^A-Za-z_])/, '_')
            .slice(0, 40);
    let name = base;
    // Separate the counter from a trailing port number.
    for (let count = 2; [...names.values()].includes(name); count++) name = `${base}${/\d$/.test(base) ? '_' : ''}${count}`;
    names.set(origin, name);
  }
  return names;
}

/** `prefixOf` returns the text that precedes the path. */
export function urlText(url: string, values: ValueCorrelator, prefixOf: (address: RecordedUrl) => string): string {
  const address = splitRecordedUrl(url);
  const rest = address.rest.startsWith('/') ? address.rest : `/${address.rest}`;
  for (const link of [url, rest]) {
    const captured = values.capturedLink(link);
    if (captured !== undefined) return captured;
  }
  /** A part keeps its original encoding unless it becomes a reference. */
  const part = (raw: string, location: ValueLocation): string => {
    const plain = location.in === 'query' ? decodeOrKeep(raw.replaceAll('+', ' ')) : decodeOrKeep(raw);
    const rendered = values.write(
      plain,
      location,
      location.in === 'path' && encodeURIComponent(plain.toWellFormed()) !== plain ? URL_FILTER : '',
    );
    return rendered === values.literal(plain) ? values.literal(raw) : rendered;
  };
  const [path = '', ...queries] = rest.split('?');
  const segments = path.split('/');
  // A segment can have parameters, such as ;jsessionid=.
  const segmentText = (word: string, name: string): string => {
    const [, plain = '', parameters = ''] = /^([^;]*)(.*)$/s.exec(word) ?? [];
    return part(plain, { in: 'path', name }) + values.withoutCredentials(parameters);
  };
  const renderedPath = segments.map((word, index) => segmentText(word, segments[index - 1] ?? '')).join('/');
  if (queries.length === 0) return prefixOf(address) + renderedPath;
  const fields = queries.join('?').split('&');
  const query = fields.map((field) => {
    const equals = field.indexOf('=');
    if (equals < 0) return values.literal(field);
    const name = field.slice(0, equals);
    return `${values.literal(name)}=${part(field.slice(equals + 1), { in: 'query', name: decodeOrKeep(name) })}`;
  });
  return `${prefixOf(address)}${renderedPath}?${query.join('&')}`;
}

/** Returns the first of the texts that occur most often, or '' if there are none. */
export function mostFrequent(texts: readonly string[]): string {
  const counted = [...Map.groupBy(texts, (text) => text)].map(([text, occurrences]) => ({ text, count: occurrences.length }));
  return counted.reduce((best, entry) => (entry.count > best.count ? entry : best), { text: '', count: 0 }).text;
}
