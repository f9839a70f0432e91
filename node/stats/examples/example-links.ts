// Checks and fills in the URL templates that link an example to the user's tracing or log system.

import type { Redactor } from '../../base/redactor.ts';
import { IDENTIFIER_KINDS } from '../../base/trace/session-history.ts';
import type { Example } from './example-types.ts';

/** Other braces stay as they are, because the URLs of log systems often contain JSON. */
const PLACEHOLDER = /\{(\w+)\}/g;
const PLACEHOLDER_NAMES: readonly string[] = ['id', ...IDENTIFIER_KINDS, 'from', 'to', 'fromIso', 'toIso'];
/** The time range is this much wider on both sides, because a server's clock and its log lag behind or run ahead. */
const RANGE_MARGIN_MS = 60_000;
/** Longer links would take the room of the example's messages. */
const URL_LENGTH_MAX = 2000;

const placeholdersIn = (template: string): string[] => [...template.matchAll(PLACEHOLDER)].map(([, name]) => name!);

/** Returns what is wrong with a template, or null. */
export function linkTemplateProblem(template: string): string | null {
  if (template.includes('${')) return 'cannot use the values of a session: write a placeholder without $, such as {traceId}';
  const authority = /^https?:\/\/([^/\\?#\s]+)/i.exec(template)?.[1] ?? '';
  // The target chooses some identifiers, and must not choose where a link leads.
  if (authority.includes('{')) return 'has a placeholder in its host: move it to the path or the query';
  if (authority === '' || !URL.canParse(template))
    return 'must be an http or https URL, such as https://jaeger.example.com/trace/{traceId}';
  if (authority.includes('@')) return 'has a user name or password, which every reader of the report would get: remove it';
  const unknown = placeholdersIn(template).find((name) => !PLACEHOLDER_NAMES.includes(name));
  return unknown === undefined ? null : `has the unknown placeholder {${unknown}}: use one of {${PLACEHOLDER_NAMES.join('}, {')}}`;
}

/** A template that needs an identifier which the example lacks gives no link. */
export function linksOf(example: Example, templates: Readonly<Record<string, string>>, redactor: Redactor): NonNullable<Example['links']> {
  const { identifiers, startedAtUnixMs, events, atMs } = example;
  const timesMs = [atMs, ...events.map((event) => event.atMs)];
  const from = Math.floor(startedAtUnixMs + Math.min(...timesMs) - RANGE_MARGIN_MS);
  const to = Math.ceil(startedAtUnixMs + Math.max(...timesMs) + RANGE_MARGIN_MS);
  const values: Record<string, string | number | undefined> = {
    ...Object.fromEntries(identifiers.toReversed().map(({ kind, value }) => [kind, value])),
    id: identifiers[0]?.value,
    from,
    to,
    fromIso: new Date(from).toISOString(),
    toIso: new Date(to).toISOString(),
  };
  const encoded = (_: string, name: string): string =>
    // Kibana's URLs give a meaning to the characters that encodeURIComponent leaves.
    encodeURIComponent(String(values[name]).toWellFormed()).replace(/[!'()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16)}`);
  // Written as a reference, a placeholder is not mistaken for the value of a secret parameter.
  const masked = (template: string): string => redactor.declaredName(template.replace(PLACEHOLDER, '$$$&')).replaceAll('${', '{');
  return Object.entries(templates)
    .filter(([, template]) => placeholdersIn(template).every((name) => values[name] !== undefined))
    .map(([name, template]) => ({ name, url: masked(template).replace(PLACEHOLDER, encoded) }))
    .filter(({ url }) => url.length <= URL_LENGTH_MAX && URL.canParse(url));
}
