// Metric source `newrelic`: runs NRQL queries through NerdGraph. By default it queries the data of the infrastructure
// and APM agents, and deployments, which become chart markers. This source sets the time range and buckets of every
// query. The NRQL is sent as a GraphQL variable, so it needs no escaping.

import * as z from 'zod';
import { type PullContext, type PulledSource, queriesOf, type SourceContext, type SourceQuery } from './metric.ts';
import { NO_DATA_MESSAGE } from './shared/reading-builder.ts';
import { serverTimeMsOf, validateSourceAddress } from './shared/source-request.ts';

const REGIONS = new Map([
  ['us', 'https://api.newrelic.com/graphql'],
  ['eu', 'https://api.eu.newrelic.com/graphql'],
  ['jp', 'https://api.jp.newrelic.com/graphql'],
]);
/** NRQL allows at most 366. */
const BUCKETS_MAX = 360;
/** The infrastructure agent's shortest sample interval. */
const BUCKET_S_MIN = 5;
/** The limit for a query that has none. NRQL's own default is 10 facets. */
const FACETS_MAX = 100;
/** The value of NRQL's `LIMIT MAX`. */
const LIMIT_MAX = 5000;
const GRAPHQL = 'query($account: Int!, $nrql: Nrql!) { actor { account(id: $account) { nrql(query: $nrql, timeout: 30) { results } } } }';
const DEPLOYMENTS = "SELECT * FROM ChangeTrackingEvent, Deployment WHERE eventType() = 'Deployment' OR category = 'Deployment' LIMIT 1000";

const ERRORS = z.object({ errors: z.array(z.object({ message: z.string() })).nullish() });
const ROWS = z.object({ results: z.array(z.record(z.string(), z.unknown())) });
const DATA = z.object({ data: z.object({ actor: z.object({ account: z.object({ nrql: ROWS }) }) }) });
const BUCKET = z.looseObject({ beginTimeSeconds: z.number(), endTimeSeconds: z.number() });

function agentQueries(where: string | undefined): SourceQuery[] {
  const select = (expression: string, from: string, facet: string): string =>
    `SELECT ${expression} FROM ${from}${where === undefined ? '' : ` WHERE ${where}`} FACET ${facet}`;
  const hostQuery = (expression: string): string => select(expression, 'SystemSample', 'hostname');
  const appQuery = (expression: string): string => select(expression, 'Transaction', 'appName');
  return [
    { name: 'host_cpu', unit: 'percent', query: hostQuery('average(cpuPercent) / 100') },
    { name: 'host_memory', unit: 'percent', query: hostQuery('average(memoryUsedPercent) / 100') },
    { name: 'host_load', unit: 'count', query: hostQuery('average(loadAverageOneMinute)') },
    { name: 'app_duration_p95', unit: 'ms', query: appQuery('percentile(duration * 1000, 95)') },
    { name: 'app_failed', unit: 'percent', query: appQuery('filter(count(*), WHERE error IS true) / count(*)') },
  ];
}

const addressOf = (env: SourceContext['env']): string | undefined =>
  env('NEW_RELIC_NERDGRAPH_URL') ?? REGIONS.get(env('NEW_RELIC_REGION')?.toLowerCase() ?? 'us');

async function runNrql(
  { settings, env, request }: SourceContext,
  nrql: string,
): Promise<{ rows: Record<string, unknown>[]; nowMs: number }> {
  const response = await request({
    url: addressOf(env)!,
    headers: { 'content-type': 'application/json', 'api-key': env('NEW_RELIC_API_KEY')! },
    body: JSON.stringify({ query: GRAPHQL, variables: { account: Number(settings.from), nrql } }),
  });
  // GraphQL reports errors with status 200.
  const graphqlError = ERRORS.parse(response.json).errors?.[0];
  if (graphqlError !== undefined) throw new Error(`the query was rejected: ${graphqlError.message}`);
  return { rows: DATA.parse(response.json).data.actor.account.nrql.results, nowMs: serverTimeMsOf(response) };
}

/** A column is a number, or an object of numbers as returned by `percentile`. */
function numericColumnsOf(columns: object): [column: string, value: number][] {
  return Object.entries(columns)
    .flatMap(([column, value]): [string, unknown][] =>
      typeof value === 'object' ? Object.entries(value ?? {}).map(([key, inner]) => [`${column} ${key}`, inner]) : [[column, value]],
    )
    .filter((pair): pair is [string, number] => typeof pair[1] === 'number');
}

/** Returns the clauses of a query without its strings, quoted names and comments. */
const clausesOf = (query: string): string => query.replace(/'(?:\\.|[^'\\])*'|"[^"]*"|`[^`]*`|(?:--|\/\/).*|\/\*[\s\S]*?\*\//g, ' ');

/** Returns the number of facets at which the result is cut off, and the clause to append. Subqueries have their own limits. */
function facetLimitOf(query: string): { facetsMax: number; clause: string } {
  let outer = clausesOf(query);
  while (/\([^()]*\)/.test(outer)) outer = outer.replace(/\([^()]*\)/g, ' ');
  if (!/\sFACET\b/i.test(outer)) return { facetsMax: Number.POSITIVE_INFINITY, clause: '' };
  const limit = /\sLIMIT\s+(\d+|MAX)\b/i.exec(outer)?.[1];
  if (limit === undefined) return { facetsMax: FACETS_MAX, clause: `LIMIT ${FACETS_MAX} ` };
  return { facetsMax: Number(limit) || LIMIT_MAX, clause: '' };
}

async function pullQuery(context: PullContext, { name, query, unit }: SourceQuery): Promise<void> {
  const { fromMs, toMs } = context.span;
  const durationS = (toMs - fromMs) / 1000;
  const bucketS = Math.max(Math.min(BUCKET_S_MIN, Math.floor(durationS)), Math.ceil(durationS / BUCKETS_MAX));
  const { facetsMax, clause } = facetLimitOf(query);
  // The added clauses go on a new line, in case the query ends in a comment.
  const { rows } = await runNrql(context, `${query}\n${clause}SINCE ${fromMs} UNTIL ${toMs} TIMESERIES ${bucketS} seconds`);
  const samples = rows.flatMap((row) => {
    const { beginTimeSeconds, endTimeSeconds, facet, inspectedCount, ...columns } = BUCKET.parse(row);
    const atMs = (Math.max(fromMs, beginTimeSeconds * 1000) + Math.min(toMs, endTimeSeconds * 1000)) / 2;
    return numericColumnsOf(columns).map(([column, value]) => ({ atMs, facet: [facet].flat().join(', '), column, value }));
  });
  if (samples.length === 0) throw new Error(NO_DATA_MESSAGE);
  if (new Set(samples.map(({ facet }) => facet)).size >= facetsMax)
    context.findings.reportGap(`${name}: only ${facetsMax} facets were read, which is the LIMIT of the query`);
  const hasColumns = new Set(samples.map(({ column }) => column)).size > 1;
  for (const { atMs, facet, column, value } of samples)
    context.findings.addSeries({ name, unit, tags: { ...(facet === '' ? {} : { facet }), ...(hasColumns ? { column } : {}) } })(
      atMs,
      value,
    );
}

async function pullDeployments(context: PullContext): Promise<void> {
  const { rows } = await runNrql(context, `${DEPLOYMENTS} SINCE ${context.span.fromMs} UNTIL ${context.span.toMs}`);
  for (const row of rows) {
    const expression = ['deployment', row['entity.name'], row.version].filter(Boolean).join(' ');
    context.findings.annotate(Number(row.timestamp), 'deployment', row.description ? `${expression}: ${row.description}` : expression);
  }
}

const hasTimeClause = ({ query }: SourceQuery): boolean => /\s(SINCE|UNTIL|TIMESERIES|COMPARE\s+WITH)\b/i.test(clausesOf(query));

export const metricSource: PulledSource = {
  kind: 'pulled',
  name: 'newrelic',
  details:
    'The default queries read the CPU, memory and load of hosts, the p95 and failures of ' +
    'applications, and deployments. Set `NEW_RELIC_API_KEY` to a user key. `NEW_RELIC_REGION` ' +
    '(US, EU or JP) or `NEW_RELIC_NERDGRAPH_URL` selects the API.',
  example: 'ACCOUNT_ID',
  fromVariable: 'NEW_RELIC_ACCOUNT_ID',
  secrets: ['NEW_RELIC_API_KEY'],
  supportedKeys: ['queries', 'where'],
  validate({ settings, env }) {
    const address = addressOf(env);
    const errors = address === undefined ? ['NEW_RELIC_REGION must be US, EU or JP'] : validateSourceAddress(address);
    if (!/^\d{1,10}$/.test(settings.from)) errors.push('the account ID must be a number');
    if (env('NEW_RELIC_API_KEY') === undefined) errors.push('NEW_RELIC_API_KEY is not set: set it to a user key');
    for (const { name } of settings.queries.filter(hasTimeClause))
      errors.push(`query ${name}: remove SINCE, UNTIL, TIMESERIES and COMPARE WITH; the time range of the run is used`);
    return errors;
  },
  check: async (context) => (await runNrql(context, 'SELECT count(*) FROM SystemSample SINCE 1 minute ago')).nowMs,
  async pull(context) {
    const { settings, runStep } = context;
    await runStep('deployments', () => pullDeployments(context));
    for (const query of queriesOf(settings, agentQueries(settings.where))) await runStep(query.name, () => pullQuery(context, query));
  },
};
