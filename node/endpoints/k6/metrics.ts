// The metrics of k6, under k6's names, and the tags that each keeps. k6 gives every sample all of its tags, which would
// multiply the series of each request by nine.

import { BUILTIN_METRICS, HOOK_DURATION, METRIC, SEGMENT_DURATION } from '../../stats/metrics/builtin-metrics.ts';
import { asOwnMetric, CLIENT_ERRORS, HTTP_FAILURE_ROLE, INTENDED_REQUESTS } from '../../stats/metrics/excused-requests.ts';
import { SOURCE_TAG } from '../../stats/series.ts';
import type { MetricDeclaration, MetricKind, MetricUnit } from '../../stats/stats-types.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';
import type { K6Options } from './options.ts';

/** The tag `group` names the scenario's group here. */
export const tagNameOf = (k6Tag: string): string => (k6Tag === 'group' ? 'k6_group' : k6Tag);

const SHARED_NAMES: readonly string[] = [METRIC.checks, METRIC.dataSent, METRIC.dataReceived];

/** A script's metric gets a prefix if every run has a metric of that name, such as `errors`. */
export const metricNameOf = (name: string): string =>
  !SHARED_NAMES.includes(name) && BUILTIN_METRICS.some((metric) => metric.name === name) ? `k6_${name}` : name;

/** The inverse of `metricNameOf`. */
export function k6NameOf(name: string): string {
  const unprefixed = name.replace(/^k6_/, '');
  return metricNameOf(unprefixed) === name ? unprefixed : name;
}

const unquoted = (text: string): string => text.trim().replace(/^['"]+|['"]+$/g, '');

/** k6's selectors differ from a scenario's: a value ends only at a comma, and may contain braces. */
export function selectorOf(text: string): Pick<Threshold, 'metric' | 'tags'> {
  const [, name = '', inner] = /^([^{]*)(?:\{(.*)\})?/s.exec(text) ?? [];
  const tags = (inner?.split(',') ?? []).map((pair) => {
    const [tag = '', ...value] = pair.split(':');
    return [tagNameOf(unquoted(tag)), unquoted(value.join(':'))];
  });
  return { metric: metricNameOf(name.trim()), tags: Object.fromEntries(tags) };
}

const SCOPE_TAGS = ['scenario', 'k6_group'];
const REQUEST_TAGS = ['name', 'method', 'status', ...SCOPE_TAGS];

const metric = (name: string, kind: MetricKind, unit: MetricUnit, help: string, tags = ['scenario']): MetricDeclaration => ({
  name,
  kind,
  unit,
  help,
  tags,
});

/** Plain k6 does not have these. */
export const ADDED_METRICS: readonly string[] = [INTENDED_REQUESTS.name, CLIENT_ERRORS.name, SEGMENT_DURATION, HOOK_DURATION];

const K6_METRICS: readonly MetricDeclaration[] = [
  metric('http_reqs', 'counter', 'count', 'requests made', REQUEST_TAGS),
  {
    ...metric('http_req_duration', 'trend', 'ms', 'time from sending a request to the end of its response', [
      ...REQUEST_TAGS,
      'expected_response',
    ]),
    requests: { by: 'name', count: 'http_reqs', failed: 'http_req_failed' },
    measures: 'responses',
  },
  {
    ...metric('http_req_failed', 'rate', 'percent', 'fraction of requests with no response or an unexpected status', REQUEST_TAGS),
    role: HTTP_FAILURE_ROLE,
  },
  INTENDED_REQUESTS,
  CLIENT_ERRORS,
  { ...metric('http_req_blocked', 'trend', 'ms', 'time spent waiting for a connection'), measures: 'phase' },
  metric('http_req_connecting', 'trend', 'ms', 'time to establish a TCP connection'),
  metric('http_req_tls_handshaking', 'trend', 'ms', 'time of the TLS handshake'),
  metric('http_req_sending', 'trend', 'ms', 'time to send a request'),
  { ...metric('http_req_waiting', 'trend', 'ms', 'time from sending a request to the first byte of its response'), measures: 'phase' },
  metric('http_req_receiving', 'trend', 'ms', 'time to receive a response'),
  metric(METRIC.checks, 'rate', 'percent', 'fraction of checks that passed', ['check', ...SCOPE_TAGS]),
  metric('iterations', 'counter', 'count', 'iterations completed'),
  metric('iteration_duration', 'trend', 'ms', 'time of one iteration'),
  metric('dropped_iterations', 'counter', 'count', 'iterations that k6 could not start'),
  metric('group_duration', 'trend', 'ms', 'time of one call of group()', SCOPE_TAGS),
  metric(SEGMENT_DURATION, 'trend', 'ms', 'time from the start of an execution segment to its end', []),
  metric(HOOK_DURATION, 'counter', 'ms', 'time spent in setup() and teardown()', []),
  metric('vus', 'gauge', 'count', 'active virtual users', []),
  metric('vus_max', 'gauge', 'count', 'allocated virtual users', []),
  metric(METRIC.dataSent, 'counter', 'bytes', 'bytes sent'),
  metric(METRIC.dataReceived, 'counter', 'bytes', 'bytes received'),
  metric('ws_connecting', 'trend', 'ms', 'time to open a WebSocket'),
  metric('ws_sessions', 'counter', 'count', 'WebSocket sessions started'),
  { ...metric('ws_session_duration', 'trend', 'ms', 'duration of a WebSocket session'), measures: 'stay' },
  metric('ws_msgs_sent', 'counter', 'count', 'WebSocket messages sent'),
  { ...metric('ws_msgs_received', 'counter', 'count', 'WebSocket messages received'), measures: 'messages' },
  metric('ws_ping', 'trend', 'ms', 'time from a ping to its pong'),
  metric('grpc_req_duration', 'trend', 'ms', 'time from sending a gRPC request to its response', ['name', 'status', ...SCOPE_TAGS]),
];

export const isK6Metric = (name: string): boolean => K6_METRICS.some((each) => each.name === name);

/** Declares a metric that k6 describes with `type` and `contains`. */
export function customMetric(name: string, kind: MetricKind, contains: string): MetricDeclaration {
  const unit = kind === 'rate' ? 'percent' : contains === 'time' ? 'ms' : contains === 'data' ? 'bytes' : 'count';
  return metric(metricNameOf(name), kind, unit, 'a metric of the k6 script', [...SCOPE_TAGS, ...(kind === 'gauge' ? [SOURCE_TAG] : [])]);
}

/** Each metric also keeps the tags that the script's thresholds select. */
export function metricsOf({ test, details }: Pick<K6Options, 'test' | 'details'>): MetricDeclaration[] {
  const selectors = details?.selectors.map(selectorOf) ?? [];
  return [...K6_METRICS, ...(test?.metrics ?? []).map((own) => asOwnMetric(own))].map((declared) => {
    const selected = selectors.flatMap(({ metric: name, tags }) => (name === declared.name ? Object.keys(tags) : []));
    return { ...declared, tags: [...new Set([...(declared.tags ?? []), ...selected])] };
  });
}
