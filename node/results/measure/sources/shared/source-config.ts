// Resolves `--source NAME=FROM` flags and a sources file to the list of sources to query, or to all errors in them. No
// source is contacted. Error messages never repeat an address or a line of the file, which might contain a password.

import type { YAMLError } from 'yaml';
import * as z from 'zod';
import { parseDuration } from '../../../../base/duration.ts';
import { fail, ok, type Problem, type Result } from '../../../../base/errors.ts';
import { suggestion } from '../../../../base/suggest.ts';
import { AliasError, parseYaml } from '../../../../base/yaml/aliases.ts';
import type { PulledSource, SourceContext } from '../metric.ts';
import { type ChosenSource, sourceTitleOf } from './pull.ts';

/** Each source can add two megabytes to a report. */
const SOURCES_MAX = 20;
const QUERIES_MAX = 30;
const TIMEOUT_MS = 60_000;

export const queryUnitSchema = z.enum(['ms', 'bytes', 'count', 'percent', 'bps', 'mos', 'usd']);

const DURATION_MESSAGE = 'must be a duration such as 90s, and at most 7 days';
const DURATION = z
  .string(DURATION_MESSAGE)
  .transform((text) => (parseDuration(text.replace(/^-/, '')) ?? Number.NaN) * (text.startsWith('-') ? -1 : 1))
  .pipe(z.number(DURATION_MESSAGE));
const QUERY = z.strictObject({
  name: z.string().min(1).describe('Name of the chart. A query with the name of a default query replaces it.'),
  query: z
    .string()
    .min(1)
    .describe('PromQL, or NRQL without `SINCE`, `UNTIL` and `TIMESERIES`. NRQL with `FACET` and without `LIMIT` gets `LIMIT 100`.'),
  unit: queryUnitSchema.default('count').describe('Unit of the values. `percent` is a ratio from 0 to 1.'),
});
const ENTRY = z.strictObject({
  source: z.string().describe('Name of the source, such as `prometheus`.'),
  from: z
    .union([z.string(), z.number().transform(String)])
    .optional()
    .describe('The value that follows `NAME=` in `--source`. A path is relative to the current folder.'),
  where: z
    .string()
    .min(1)
    .optional()
    .describe('A filter for the default queries: Prometheus label matchers, an NRQL condition or a Sensu field selector.'),
  defaults: z
    .boolean()
    .optional()
    .describe('`false` runs only your queries. New Relic deployments, which belong to the whole account, are still fetched.'),
  queries: z.array(QUERY).max(QUERIES_MAX).optional().describe('Queries to run in addition to the default ones.'),
  timeout: DURATION.pipe(z.number().positive())
    .optional()
    .describe('Time limit for all queries to this source together. The default is 1m.'),
  clockAhead: DURATION.optional().describe(
    "How far the source's clock was ahead of the coordinator's, such as `-90s`. By default, a " +
      "server's timestamps are shifted if its clock differs from that of the reporting machine by " +
      'more than 1.5 s plus half a round trip. `0s` turns that off.',
  ),
});
export const sourcesFileSchema = z.strictObject({
  sources: z
    .array(ENTRY)
    .min(1)
    .describe(
      'The sources, which are queried concurrently. A busy or rate-limited source is ' +
        'tried three times, honoring `Retry-After` up to 20 s.',
    ),
});

export type SourceEntry = z.infer<typeof ENTRY>;

const problem = (message: string, hint: string): Problem => ({ code: 'QUILT_SOURCE', message, hint });

export function entryOfFlag(text: string): SourceEntry {
  const [source = '', ...rest] = text.split('=');
  return { source, from: rest.join('=') };
}

export function entriesOfFile(text: string, path: string): Result<SourceEntry[]> {
  const hint = `the file must contain a list "sources:" whose entries have the keys ${Object.keys(ENTRY.shape).join(', ')}; pass secrets in environment variables`;
  try {
    const file = sourcesFileSchema.safeParse(parseYaml(text));
    if (file.success) return ok(file.data.sources);
    return fail(...file.error.issues.map((issue) => problem(`${path}: ${issue.path.join('.') || 'top level'}: ${issue.message}`, hint)));
  } catch (error) {
    if (error instanceof AliasError) return fail(problem(`${path}: ${error.message}`, error.hint));
    const line = (error as YAMLError).linePos?.[0].line ?? 1;
    return fail(problem(`${path} is not valid YAML at line ${line}`, 'indent with plain spaces, and put queries in quotes'));
  }
}

function resolveSource(entry: SourceEntry, known: readonly PulledSource[], env: SourceContext['env']): Result<ChosenSource> {
  const source = known.find(({ name }) => name === entry.source);
  if (source === undefined) {
    const sourceName = entry.source.replace(/[^\w-].*/s, '');
    const names = known.map(({ name }) => name);
    return fail(problem(`unknown metric source "${sourceName}"`, `use NAME=FROM; ${suggestion(sourceName, names)}`));
  }
  const { name, fromVariable, example, supportedKeys, secrets } = source;
  const from = entry.from || (fromVariable === undefined ? '' : (env(fromVariable) ?? ''));
  const settings = { from, queries: entry.queries ?? [], defaults: entry.defaults ?? true, where: entry.where };
  const errors = from === '' ? ['no address is given'] : source.validate({ settings, env });
  for (const key of ['queries', 'where'] as const)
    if (entry[key] !== undefined && !supportedKeys.includes(key)) errors.push(`this source does not support ${key}`);
  if (!settings.defaults && settings.queries.length === 0) errors.push('nothing to query: defaults is false and there are no queries');
  if (new Set(settings.queries.map((query) => query.name)).size < settings.queries.length) errors.push('two queries have the same name');
  const hint = `for example --source ${name}=${example}${secrets.length === 0 ? '' : `; set the credentials in ${secrets.join(' or ')}`}`;
  if (errors.length > 0) return fail(...errors.map((text) => problem(`source ${name}: ${text}`, hint)));
  return ok({ source, settings, timeoutMs: entry.timeout ?? TIMEOUT_MS, clockAheadMs: entry.clockAhead ?? null });
}

export function chooseSources(
  entries: readonly SourceEntry[],
  known: readonly PulledSource[],
  env: SourceContext['env'],
): Result<ChosenSource[]> {
  if (entries.length > SOURCES_MAX)
    return fail(problem(`${entries.length} metric sources are specified`, `specify at most ${SOURCES_MAX}`));
  const results = entries.map((entry) => resolveSource(entry, known, env));
  const chosen = results.flatMap((result) => (result.ok ? result.value : []));
  const problems = results.flatMap((result) => (result.ok ? [] : result.problems));
  const duplicates = chosen.map(sourceTitleOf).filter((title, index, titles) => titles.indexOf(title) < index);
  problems.push(...duplicates.map((title) => problem(`source ${title} is specified twice`, 'specify it once, with all its queries')));
  return problems.length > 0 ? fail(...problems) : ok(chosen);
}
