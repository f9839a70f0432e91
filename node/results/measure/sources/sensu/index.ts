// Metric source `sensu`: reads Sensu Go's `core/v2/events`. Sensu keeps one event per entity and check, with the
// statuses of the last 21 executions and the metrics of the latest one. Statuses become series, and status changes
// become chart markers.

import * as z from 'zod';
import type { PullContext, PulledSource, SourceContext, SourceResponse } from '../metric.ts';
import { serverTimeMsOf, urlBelow, validateSourceAddress } from '../shared/source-request.ts';
import { type CheckMetric, parseCheckOutput } from './check-output.ts';
import { parseFieldSelector } from './field-selector.ts';

const PAGE_EVENTS = 200;
const PAGES_MAX = 50;
const HISTORY_LENGTH = 21;
const STATUS_NAMES = ['ok', 'warning', 'critical'];

const NAME = z.object({ name: z.string() });
const POINT = z.object({
  name: z.string(),
  value: z.number(),
  timestamp: z.number(),
  tags: z.array(z.object({ name: z.string(), value: z.string() })).nullish(),
});
const CHECK = z.object({
  metadata: NAME,
  history: z.array(z.object({ status: z.number(), executed: z.number() })).nullish(),
  executed: z.number().default(0),
  output: z.string().default(''),
  output_metric_format: z.string().default(''),
});
const EVENT = z.object({
  entity: z.object({ metadata: NAME }),
  check: CHECK.nullish(),
  metrics: z.object({ points: z.array(POINT).nullish() }).nullish(),
});
const EVENTS = z.array(EVENT);
type SensuEvent = z.infer<typeof EVENT>;

function requestPage({ settings: { from, where }, env, request }: SourceContext, limit: number, token = ''): Promise<SourceResponse> {
  const namespace = new URL(from).hash.slice(1) || env('SENSU_NAMESPACE') || 'default';
  const search = [`limit=${limit}`];
  if (token !== '') search.push(`continue=${encodeURIComponent(token)}`);
  if (where !== undefined) search.push(`fieldSelector=${encodeURIComponent(where)}`);
  const url = urlBelow(from, `/api/core/v2/namespaces/${encodeURIComponent(namespace)}/events?${search.join('&')}`);
  return request({ url, headers: { authorization: `Key ${env('SENSU_API_KEY')}` } });
}

/** Timestamps use whichever unit the check printed, from seconds to nanoseconds. */
function timestampToMs(timestamp: number): number {
  if (timestamp < 1e11) return timestamp * 1000;
  if (timestamp < 1e14) return timestamp;
  return timestamp / (timestamp < 1e17 ? 1e3 : 1e6);
}

function readHistory({ entity, check }: SensuEvent, { findings, span }: PullContext): void {
  if (!check?.history) return;
  const tags = { host: entity.metadata.name, check: check.metadata.name };
  const history = check.history.toSorted((left, right) => left.executed - right.executed);
  const add = findings.addSeries({ name: 'check_status', unit: 'count', tags });
  for (const [index, { status, executed }] of history.entries()) {
    add(executed * 1000, status);
    if (status === (history[index - 1]?.status ?? status)) continue;
    findings.annotate(executed * 1000, 'alert', `${tags.check} on ${tags.host} is ${STATUS_NAMES[status] ?? `unknown (${status})`}`);
  }
  const oldestMs = (history[0]?.executed ?? 0) * 1000;
  if (history.length >= HISTORY_LENGTH && oldestMs > span.fromMs)
    findings.reportGap(`${tags.check} on ${tags.host}: Sensu keeps only the last ${HISTORY_LENGTH} results`, {
      fromMs: span.fromMs,
      toMs: oldestMs,
    });
}

function pointsOf({ check, metrics }: SensuEvent): (CheckMetric & { atMs: number })[] {
  const points = metrics?.points ?? [];
  if (points.length === 0 && check)
    return parseCheckOutput(check.output_metric_format, check.output).map((point) => ({ ...point, atMs: check.executed * 1000 }));
  return points.map(({ name, value, timestamp, tags }) => ({
    name,
    value,
    atMs: timestampToMs(timestamp),
    tags: Object.fromEntries((tags ?? []).map((tag) => [tag.name, tag.value])),
  }));
}

/** Returns whether any points are from after the run. */
function readPoints(event: SensuEvent, { findings, span }: PullContext): boolean {
  const points = pointsOf(event);
  for (const { name, value, atMs, tags } of points)
    findings.addSeries({ name, unit: 'count', tags: { host: event.entity.metadata.name, ...tags } })(atMs, value);
  return points.some(({ atMs }) => atMs > span.toMs);
}

export const metricSource: PulledSource = {
  kind: 'pulled',
  name: 'sensu',
  details:
    'Reads the status of each check, its changes, and metric points. Set `SENSU_API_KEY`, and optionally `SENSU_NAMESPACE`. ' +
    'Sensu keeps the last 21 results of a check and the metrics of only the last, so make the report right after the run. At ' +
    'most 10,000 events are read. With the open-source backend, that limit applies before `where`.',
  example: 'https://sensu.example:8080#NAMESPACE',
  fromVariable: 'SENSU_API_URL',
  secrets: ['SENSU_API_KEY'],
  supportedKeys: ['where'],
  validate: ({ settings, env }) => [...validateSourceAddress(settings.from), ...(env('SENSU_API_KEY') ? [] : ['SENSU_API_KEY is not set'])],
  async check(context) {
    const response = await requestPage(context, 1);
    EVENTS.parse(response.json);
    return serverTimeMsOf(response);
  },
  async pull(context) {
    const { where } = context.settings;
    const isSelected = where === undefined ? null : parseFieldSelector(where);
    if (where !== undefined && isSelected === null)
      context.findings.reportGap('"where" could not be checked here, and an open-source backend ignores it: other hosts may be included');
    let token = '';
    let pages = 0;
    let hasLaterPoints = false;
    do {
      const { json, headers } = await requestPage(context, PAGE_EVENTS, token);
      for (const [index, event] of EVENTS.parse(json).entries()) {
        if (isSelected?.((json as unknown[])[index]) === false) continue;
        readHistory(event, context);
        if (readPoints(event, context)) hasLaterPoints = true;
      }
      token = headers.get('sensu-continue') ?? '';
    } while (token !== '' && ++pages < PAGES_MAX);
    if (hasLaterPoints)
      context.findings.reportGap('newer metric points have replaced those of the run: query the database to which Sensu forwards them');
    if (token !== '')
      throw new Error(
        `there are more than ${PAGES_MAX * PAGE_EVENTS} events: use a smaller namespace, or "where" with a commercial backend`,
      );
  },
};
