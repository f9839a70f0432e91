// Endpoint type `http`: a user journey of requests against one or more web services. This file validates the options
// and connects the components. The scenario options are in options.ts, and the endpoint's behavior
// is in journey.ts.

import type { EndpointFactory, EndpointType, GroupContext } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import { getAtJsonPath, parseJsonPath } from '../../base/json-path.ts';
import { BODY_KEYS } from '../../plan/http-call-schema.ts';
import { contradictionErrors, contradictionWarnings } from '../../protocols/http/contradictions.ts';
import { iterationPlanOf, iterationProblems } from '../../protocols/http/iteration-options.ts';
import { createIterationSeries } from '../../protocols/http/iteration-series.ts';
import { createSocketMetrics, httpMetrics } from '../../protocols/http/metrics.ts';
import { OVERDUE_MS_MIN } from '../../protocols/http/recent-max-latency.ts';
import {
  connectionSettingsOf,
  connectionSettingsProblems,
  fileReaderOf,
  type ScenarioFileAccess,
} from '../../protocols/http/transport/connection-settings.ts';
import { createHttpTransport } from '../../protocols/http/transport/transport.ts';
import { splitUrl } from '../../protocols/http/url.ts';
import { EMPTY_LISTS } from '../../stats/metrics/journey-metrics.ts';
import { BLOCK_METRICS } from '../../stats/metrics/operation-metrics.ts';
import { byTag } from '../../stats/metrics/tagged-series.ts';
import { allRequestsOf, blockNamesOf, compileJourney, tagValuesOf } from './compile.ts';
import { arrivalStayMs, costMillicores, expectedUse, httpTraffic, iterationIntervalMsMin, pacing } from './estimate.ts';
import { JourneyEndpoint, type JourneyGroup } from './journey.ts';
import { journeyOnce } from './once.ts';
import { type HttpOptions, optionsSchema } from './options.ts';
import { concurrencyOf, listCompiledRequests } from './program.ts';

function check(options: HttpOptions, fileAccess: ScenarioFileAccess): Problem[] {
  const requests = allRequestsOf(options);
  const problems = requests.flatMap(({ request, key, url }): Problem[] => {
    if (url.includes('${') || splitUrl(url) !== undefined) return [];
    const isWithoutScheme = /^[\w.-]+:\d+(\/|$)/.test(url);
    const hint = isWithoutScheme
      ? `use http://${url}`
      : request.url?.startsWith('/') === true
        ? 'set baseUrl, or use an absolute URL'
        : 'use the form http://host:port/path';
    return [{ code: 'QUILT_HTTP_URL', message: `not an http(s) URL: ${url}`, hint, key: `${key}.url` }];
  });
  problems.push(...iterationProblems(options), ...contradictionErrors(options, requests));
  return [...problems, ...connectionSettingsProblems(options, fileAccess)];
}

function warnings(options: HttpOptions, rawOptions: unknown): Problem[] {
  const requests = allRequestsOf(options);
  const urls = requests.map(({ url }) => url);
  return [...methodWarnings(options, rawOptions), ...contradictionWarnings(options, requests, urls)];
}

/** Warns about a body without a method. In `before` and `after` a body implies POST, but in `requests` the default is always GET. */
function methodWarnings(options: HttpOptions, rawOptions: unknown): Problem[] {
  return allRequestsOf(options).flatMap(({ request, key }): Problem[] => {
    if (request.method !== 'GET' || !BODY_KEYS.some((body) => request[body] !== undefined)) return [];
    const path = parseJsonPath(`$.${key}.method`);
    if (path !== undefined && getAtJsonPath(rawOptions, path) !== undefined) return [];
    const hint = 'add method: POST, or method: GET if that is intended';
    return [{ code: 'QUILT_HTTP_METHOD', message: 'has a body but no method, so it is sent as a GET', hint, key }];
  });
}

/** Delays add up if requests queue behind a schedule or for a shared connection. */
function harmlessWaitMs(options: HttpOptions): number {
  if (options.every !== undefined || options.connections === 'shared') return 0;
  return Math.min(OVERDUE_MS_MIN, options.timeout, ...allRequestsOf(options).flatMap(({ request }) => request.timeout ?? []));
}

async function prepare(groupContext: GroupContext<HttpOptions>): Promise<EndpointFactory> {
  const { options, recorder, clock, admitTarget, scenarioFolder, trace } = groupContext;
  const journey = compileJourney(options, recorder, fileReaderOf(scenarioFolder), trace);
  const hookRequests = [...journey.before, ...journey.after].map(({ call }) => call);
  for (const { parsedUrl } of [...hookRequests, ...listCompiledRequests(journey.program)])
    if (parsedUrl !== undefined) admitTarget(parsedUrl.origin);
  if (options.proxy !== undefined) admitTarget(options.proxy);
  const link = connectionSettingsOf(groupContext, options);
  const isParallel = concurrencyOf(options.requests) > 1;
  const metrics = createSocketMetrics(recorder);
  const transport = createHttpTransport({ ...options, clock, admitTarget, isParallel, link, timeoutMs: options.timeout, metrics, trace });
  const group: JourneyGroup = {
    options,
    journey,
    transport,
    ...createIterationSeries(groupContext),
    emptyListsOf: byTag((list) => recorder.rate(EMPTY_LISTS, { list })),
    active: new Set(),
  };
  const overdue = recorder.gauge('http_reqs_overdue');
  let previousOverdueCount = 0;
  const countOverdue = (): void => {
    const nowMs = clock.nowMs();
    let count = 0;
    for (const endpoint of group.active) if (endpoint.review(nowMs)) count += 1;
    // The series is created only once a request has been overdue.
    if (count > 0 || previousOverdueCount > 0) overdue.set(count);
    previousOverdueCount = count;
  };
  return {
    create: (context) => new JourneyEndpoint(group, context),
    flush() {
      transport.countBytes();
      countOverdue();
    },
    close: transport.close,
  };
}

export const endpointType: EndpointType<HttpOptions> = {
  type: 'http',
  summary: 'a user journey of HTTP requests with checks, captures and think times',
  clientFaults: ['cut', 'tcp-impairment'],
  harmlessWaitMs,
  pacing,
  options: optionsSchema,
  check,
  warnings,
  targets: (options) => [
    ...new Set([...allRequestsOf(options).map(({ url }) => url), ...(options.proxy === undefined ? [] : [options.proxy])]),
  ],
  metrics: httpMetrics,
  metricsOf: (options) => (blockNamesOf(options).length > 0 ? BLOCK_METRICS : []),
  tagValues: tagValuesOf,
  costMillicores,
  traffic: httpTraffic,
  expectedUse,
  connections: ({ connections, requests }) => ({ each: connections === 'per-endpoint' ? concurrencyOf(requests) : 0, areSpread: true }),
  arrivalStayMs,
  iterates: true,
  iterationPlan: (options) => ({ ...iterationPlanOf(options), intervalMsMin: iterationIntervalMsMin(options) }),
  once: journeyOnce,
  sendsTraceContext: true,
  prepare,
};
