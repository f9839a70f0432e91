// Endpoint type `http`: a user journey of requests against one or more web services. This file validates the options,
// estimates the cost and connects the components. The scenario options are in options.ts, and the endpoint's behavior
// is in journey.ts.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EndpointFactory, EndpointType, GroupContext } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import { getAtJsonPath, parseJsonPath } from '../../base/json-path.ts';
import { BODY_KEYS } from '../../plan/http-call-schema.ts';
import type { ThinkTime } from '../../plan/option-schemas.ts';
import { contradictionErrors, contradictionWarnings } from '../../protocols/http/contradictions.ts';
import { IterationPool, iterationProblems } from '../../protocols/http/iteration-pool.ts';
import { createSocketMetrics, httpMetrics } from '../../protocols/http/metrics.ts';
import { RecentMaxLatency } from '../../protocols/http/recent-max-latency.ts';
import { requestFilesOf } from '../../protocols/http/request-body.ts';
import {
  connectionSettingsProblems,
  loadConnectionSettings,
  missingFiles,
  type ScenarioFileAccess,
} from '../../protocols/http/transport/connection-settings.ts';
import { createHttpTransport } from '../../protocols/http/transport/transport.ts';
import { splitUrl } from '../../protocols/http/url.ts';
import { EMPTY_LISTS, ITERATIONS_LEFT } from '../../stats/metrics/journey-metrics.ts';
import { allRequestsOf, compileJourney, tagValuesOf } from './compile.ts';
import { JourneyEndpoint, type JourneyGroup } from './journey.ts';
import { journeyOnce } from './once.ts';
import { type HttpOptions, type JourneyStepOptions, optionsSchema } from './options.ts';
import { concurrencyOf, listCompiledRequests } from './program.ts';

/** Millicores per request per second, and for an idle endpoint. Measured with tools/bench/web/http-rate.ts. */
const MILLICORES_PER_REQUEST = 0.02;
const MILLICORES_IDLE = 0.02;
/** Assumed request rate of an endpoint without think times, which sends as fast as the target responds. */
const REQUESTS_PER_S_UNPACED = 100;
/** Assumed length of a list that is known only during the run. */
const CAPTURED_ITEMS_ASSUMED = 5;
/** Size of the request line, header fields and TCP/IP headers, for the traffic cost estimate. Request bodies are not included. */
const REQUEST_BITS = 8 * 800;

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
  const files = requests.flatMap(({ request, key }) => requestFilesOf(request).map((file) => ({ ...file, key: `${key}.${file.key}` })));
  problems.push(...iterationProblems(options), ...contradictionErrors(options, requests));
  return [...problems, ...missingFiles(files, fileAccess), ...connectionSettingsProblems(options, fileAccess)];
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

function meanMs(think: ThinkTime | undefined): number {
  if (think === undefined) return 0;
  switch (think.distribution) {
    case 'fixed':
      return think.ms;
    case 'uniform':
      return (think.minMs + think.maxMs) / 2;
    default:
      return think.meanMs;
  }
}

interface Work {
  readonly requests: number;
  readonly thinkMs: number;
}

/**
 * Estimates the requests and think time of one pass through the steps. A condition counts as its longer branch, and a
 * choice as its weighted mean.
 */
function estimateWork(steps: readonly JourneyStepOptions[], think: ThinkTime | undefined): Work {
  const add = (base: Work, extra: Work, factor = 1): Work => ({
    requests: base.requests + extra.requests * factor,
    thinkMs: base.thinkMs + extra.thinkMs * factor,
  });
  let total: Work = { requests: 0, thinkMs: 0 };
  for (const step of steps) {
    const thinkMs = meanMs(step.think ?? ((step.url ?? step.parallel) === undefined ? undefined : think));
    let round: Work = { requests: step.url === undefined ? 0 : 1, thinkMs };
    const inner = [step.requests ?? [], step.else ?? []].map((each) => estimateWork(each, think));
    round = add(
      round,
      inner.reduce((longest, each) => (each.requests > longest.requests ? each : longest)),
    );
    const weights = (step.choose ?? []).reduce((sum, { weight }) => sum + weight, 0);
    for (const { weight, requests } of step.choose ?? []) round = add(round, estimateWork(requests, think), weight / weights);
    round = add(round, estimateWork(step.parallel ?? [], undefined));
    const { forEach = 1, concurrency = 1 } = step;
    const items = typeof forEach === 'number' ? forEach : typeof forEach === 'string' ? CAPTURED_ITEMS_ASSUMED : forEach.length;
    total = add(total, { requests: round.requests * items, thinkMs: round.thinkMs * (concurrency > 1 ? 1 : items) }, step.repeat);
  }
  return total;
}

function requestsPerSecond(options: HttpOptions): number {
  const { requests, thinkMs } = estimateWork(options.requests, options.think);
  const periodMs = Math.max(thinkMs, options.every ?? 0);
  return periodMs === 0 ? REQUESTS_PER_S_UNPACED : Math.min(REQUESTS_PER_S_UNPACED, (requests * 1000) / periodMs);
}

const costMillicores = (options: HttpOptions): number => MILLICORES_IDLE + requestsPerSecond(options) * MILLICORES_PER_REQUEST;

async function prepare({
  options,
  recorder,
  clock,
  admitTarget,
  scenarioFolder,
  trace,
  countEndpoints = () => 1,
}: GroupContext<HttpOptions>): Promise<EndpointFactory> {
  const readFile = (path: string): Buffer => readFileSync(join(scenarioFolder, path));
  const journey = compileJourney(options, recorder, readFile);
  const hookRequests = [...journey.before, ...journey.after].map(({ call }) => call);
  for (const { parsedUrl } of [...hookRequests, ...listCompiledRequests(journey.program)])
    if (parsedUrl !== undefined) admitTarget(parsedUrl.origin);
  if (options.proxy !== undefined) admitTarget(options.proxy);
  const { connections, connectionsMax, keepAlive, timeout: timeoutMs } = options;
  const socketMetrics = createSocketMetrics(recorder);
  const connectionSettings = loadConnectionSettings(options, readFile);
  const transport = createHttpTransport({
    clock,
    admitTarget,
    connections,
    connectionsMax,
    keepAlive,
    isParallel: concurrencyOf(options.requests) > 1,
    link: connectionSettings,
    timeoutMs,
    metrics: socketMetrics,
    trace,
  });
  const emptyLists = new Map<string, ReturnType<JourneyGroup['emptyListsOf']>>();
  const group: JourneyGroup = {
    options,
    journey,
    transport,
    iterations: recorder.counter('iterations'),
    iterationDuration: recorder.trend('iteration_duration'),
    pool:
      options.iterations === undefined ? null : new IterationPool(options.iterations, countEndpoints(), recorder.gauge(ITERATIONS_LEFT)),
    recentMaxIteration: new RecentMaxLatency(),
    emptyListsOf(list) {
      const rate = emptyLists.get(list) ?? recorder.rate(EMPTY_LISTS, { list });
      emptyLists.set(list, rate);
      return rate;
    },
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
  options: optionsSchema,
  check,
  warnings,
  targets: (options) => [
    ...new Set([...allRequestsOf(options).map(({ url }) => url), ...(options.proxy === undefined ? [] : [options.proxy])]),
  ],
  metrics: httpMetrics,
  tagValues: tagValuesOf,
  costMillicores,
  uplinkBps: (options) => requestsPerSecond(options) * REQUEST_BITS,
  connections: ({ connections, requests }) => ({ each: connections === 'per-endpoint' ? concurrencyOf(requests) : 0, areSpread: false }),
  iterates: true,
  once: journeyOnce,
  prepare,
};
