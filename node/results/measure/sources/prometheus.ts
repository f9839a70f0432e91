// Metric source `prometheus`: queries Prometheus or any server with its HTTP API (`/api/v1/query_range`). By default it
// reads node exporter metrics, under the same names that scouts use. Prometheus timestamps the samples itself, so only
// its clock matters. A rate describes an earlier interval, so the default rate queries are shifted back; user queries
// are not, because their ranges are unknown.

import * as z from 'zod';
import { median } from '../../../stats/numbers.ts';
import { type PullContext, type PulledSource, queriesOf, type SourceContext, type SourceQuery } from './metric.ts';
import { NO_DATA_MESSAGE } from './shared/reading-builder.ts';
import { urlBelow, validateSourceAddress } from './shared/source-request.ts';

/** At about 35 bytes per point, the response for 400 hosts stays within the size limit. */
const POINTS_MAX = 1000;
/** Covers two scrapes at Prometheus's default interval of one minute. */
const LOOK_BACK_S = 150;
const USUAL_SCRAPE_S = 15;
/** Number of points in a run at which the hosts' scrape intervals are sampled. */
const INTERVAL_PROBES = 10;

const SAMPLE = z.tuple([z.number(), z.string()]);
const VECTOR = z.object({ data: z.object({ result: z.tuple([z.object({ value: SAMPLE })]) }) });
const MATRIX = z.object({
  data: z.object({ result: z.array(z.object({ metric: z.record(z.string(), z.string()), values: z.array(SAMPLE).optional() })) }),
  warnings: z.array(z.string()).default([]),
});

type Matrix = z.infer<typeof MATRIX>;

/** The lag of a query's values, and the end time of the query that compensates for it. */
interface Lag {
  readonly secondsOf: (instance: string | undefined) => number;
  readonly endS: number;
}

const selector = (metric: string, ...matchers: (string | undefined)[]): string => `node_${metric}{${matchers.filter(Boolean).join(',')}}`;
/** irate has the resolution of the scrapes, but would skip scrapes between wide steps. */
const usesIrate = (stepS: number): boolean => stepS <= USUAL_SCRAPE_S;
const lookBackS = (stepS: number): number => Math.max(LOOK_BACK_S, stepS);

function nodeExporterQueries(where: string | undefined, stepS: number): SourceQuery[] {
  const metricSelector = (metric: string, matcher?: string): string => selector(metric, matcher, where);
  const rate = (metric: string, matcher?: string): string =>
    `${usesIrate(stepS) ? 'irate' : 'rate'}(${metricSelector(metric, matcher)}[${lookBackS(stepS)}s])`;
  const mode = (name: string): string => `avg by (instance) (${rate('cpu_seconds_total', `mode="${name}"`)})`;
  const bits = (direction: string): string =>
    `8 * sum by (instance) (${rate(`network_${direction}_bytes_total`, 'device!~"lo|veth.*|docker.*|br-.*"')})`;
  const queries: SourceQuery[] = [
    { name: 'host_cpu', unit: 'percent', query: `clamp_min(1 - ${mode('idle')} - ${mode('iowait')} - ${mode('steal')}, 0)` },
    { name: 'host_cpu_steal', unit: 'percent', query: mode('steal') },
    { name: 'host_load', unit: 'count', query: metricSelector('load1') },
    {
      name: 'host_memory',
      unit: 'percent',
      query: `1 - ${metricSelector('memory_MemAvailable_bytes')} / ${metricSelector('memory_MemTotal_bytes')}`,
    },
    { name: 'host_disk_busy', unit: 'percent', query: rate('disk_io_time_seconds_total') },
    { name: 'host_net_in', unit: 'bps', query: bits('receive') },
    { name: 'host_net_out', unit: 'bps', query: bits('transmit') },
    { name: 'host_tcp_retransmits_per_second', unit: 'count', query: rate('netstat_Tcp_RetransSegs') },
  ];
  // Exclude hosts that are down. A rate continues for its look-back range and would show a dead host as steady.
  return queries.map((entry) => ({
    ...entry,
    query: `max by (instance) (${entry.query}) unless on (instance) max by (instance) (up) == 0`,
  }));
}

function headersOf({ env }: SourceContext): Record<string, string> {
  const token = env('PROMETHEUS_TOKEN');
  const login = env('PROMETHEUS_BASIC_AUTH');
  const tenant = env('PROMETHEUS_TENANT');
  const headers: Record<string, string> = tenant === undefined ? {} : { 'x-scope-orgid': tenant };
  if (token !== undefined) headers.authorization = `Bearer ${token}`;
  else if (login !== undefined) headers.authorization = `Basic ${Buffer.from(login).toString('base64')}`;
  return headers;
}

async function callApi(context: SourceContext, route: string, form: Record<string, string>): Promise<unknown> {
  const url = urlBelow(context.settings.from, `/api/v1/${route}`);
  return (await context.request({ url, headers: headersOf(context), body: new URLSearchParams(form) })).json;
}

async function fetchServerTimeS(context: SourceContext): Promise<number> {
  return VECTOR.parse(await callApi(context, 'query', { query: 'vector(1)' })).data.result[0].value[0];
}

async function queryRange(context: PullContext, query: string, stepS: number, endS = context.span.toMs / 1000): Promise<Matrix> {
  const form = { query, start: String(context.span.fromMs / 1000), end: String(endS), step: String(stepS) };
  return MATRIX.parse(await callApi(context, 'query_range', form));
}

/** Returns the scrape interval of each instance in seconds: a counter's increase between two scrapes, divided by its rate. */
async function scrapeIntervals(context: PullContext): Promise<Map<string | undefined, number>> {
  const { span, settings } = context;
  const counters = `${selector('cpu_seconds_total', 'cpu="0"', settings.where)}[${LOOK_BACK_S}s]`;
  const query = `max by (instance) (idelta(${counters}) / irate(${counters}) > 0)`;
  const { data } = await queryRange(context, query, Math.ceil((span.toMs - span.fromMs) / 1000 / INTERVAL_PROBES));
  return new Map(
    data.result.map(({ metric, values = [] }) => [metric.instance, Math.round(median(values.map(([, entry]) => Number(entry))))]),
  );
}

/** irate reports a scrape interval during the following one. rate is the mean over its whole look-back range. */
async function lagOfRates(context: PullContext, stepS: number): Promise<Lag> {
  const intervals = usesIrate(stepS) ? await scrapeIntervals(context) : null;
  const toS = context.span.toMs / 1000;
  return {
    secondsOf: (instance) => (intervals === null ? lookBackS(stepS) / 2 : (intervals.get(instance) ?? 0)),
    // For future times, Prometheus repeats the last rate.
    endS: Math.max(toS, Math.min(toS + lookBackS(stepS), await fetchServerTimeS(context))),
  };
}

async function pullQuery(context: PullContext, { name, query, unit }: SourceQuery, stepS: number, lag?: Lag): Promise<void> {
  const { findings } = context;
  const { data, warnings } = await queryRange(context, query, stepS, lag?.endS);
  if (warnings.length > 0) findings.reportGap(`${name}: ${warnings.join('; ')}`);
  const hasOneName = new Set(data.result.map(({ metric }) => metric.__name__)).size === 1;
  for (const { metric, values } of data.result) {
    if (values === undefined) throw new Error('a histogram cannot be plotted as a series: use histogram_quantile');
    const { __name__, ...labels } = metric;
    const add = findings.addSeries({ name, unit, tags: hasOneName ? labels : metric });
    const lagS = lag?.secondsOf(metric.instance) ?? 0;
    for (const [atS, value] of values) add(Math.round((atS - lagS) * 1000), Number(value));
  }
  const hasNumbers = data.result.some(({ values }) => values?.some(([, value]) => Number.isFinite(Number(value))));
  if (!hasNumbers) throw new Error(NO_DATA_MESSAGE);
}

export const metricSource: PulledSource = {
  kind: 'pulled',
  name: 'prometheus',
  details:
    'The default queries read CPU, steal time, load, memory, the busiest disk, network and retransmits from node ' +
    'exporters. Set `PROMETHEUS_TOKEN`, or `PROMETHEUS_BASIC_AUTH` as `user:password`, and if needed `PROMETHEUS_TENANT`. ' +
    'A report made right after the run lacks up to one scrape interval of the default rates.',
  example: 'http://prometheus.example:9090',
  fromVariable: 'PROMETHEUS_URL',
  secrets: ['PROMETHEUS_TOKEN', 'PROMETHEUS_BASIC_AUTH'],
  supportedKeys: ['queries', 'where'],
  validate: ({ settings }) => validateSourceAddress(settings.from),
  check: async (context) => (await fetchServerTimeS(context)) * 1000,
  async pull(context) {
    const { span, settings, runStep } = context;
    const stepS = Math.max(1, Math.ceil((span.toMs - span.fromMs) / 1000 / POINTS_MAX));
    const defaultQueries = nodeExporterQueries(settings.where, stepS);
    let lag: Lag | undefined;
    for (const query of queriesOf(settings, defaultQueries)) {
      const isDefaultRate = defaultQueries.includes(query) && query.query.includes('rate(');
      await runStep(query.name, async () => {
        if (isDefaultRate) lag ??= await lagOfRates(context, stepS);
        await pullQuery(context, query, stepS, isDefaultRate ? lag : undefined);
      });
    }
  },
};
