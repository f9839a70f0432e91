// Implements `user.fetch` and `user.stream` over the shared HTTP client.

import { createStreamSeries, type StreamSeries } from '../../../protocols/http/stream/metrics.ts';
import { StreamReader } from '../../../protocols/http/stream/reader.ts';
import type { RequestOptions, Response, StreamedResponse, StreamOptions } from '../public.ts';
import { derivedName } from '../routes.ts';
import { durationMs, type ScriptSession } from '../session.ts';
import { HttpChannel, type PreparedRequest } from './channel.ts';
import { checkOptionNames, type EncodedBody, encodeBody, requestOf, statusesOf } from './request.ts';
import { ScriptResponse } from './response.ts';
import { createHttpService, type HttpRoute, type HttpService } from './service.ts';
import { EventQueue, ScriptStream } from './stream.ts';

const NO_OPTIONS: RequestOptions = {};
const STREAM_FORMATS = ['sse', 'lines', 'chunks'];

function prepare(
  session: ScriptSession,
  service: HttpService,
  url: string | URL,
  options: RequestOptions,
  encoded: EncodedBody | undefined,
): PreparedRequest {
  const { context } = session;
  const defaults = session.group.context.options;
  const request = requestOf(service.urlFor(context, String(url)), options, encoded, service.fieldsFor(context), service.spellings);
  if (!service.transport.isAdmitted(request.origin)) session.admit(request.origin);
  const { name, tags, timeout, overdueAfter, expect } = options;
  return {
    request,
    route: service.routes.get(name ?? derivedName(request.method, request.path), name ? 'given' : 'derived', request.method, tags),
    timeoutMs: timeout === undefined ? defaults.timeout : durationMs(timeout),
    allowedMs: overdueAfter === undefined ? 0 : durationMs(overdueAfter),
    redirectsMax: options.redirects ?? defaults.redirects,
    expect: expect === undefined ? defaults.expect : statusesOf(expect),
    body: 'text',
    start: session.path.point(),
  };
}

export async function fetchResponse(session: ScriptSession, url: string | URL, options = NO_OPTIONS): Promise<Response> {
  checkOptionNames(options, false);
  const encoding = encodeBody(options);
  const encoded = encoding instanceof Promise ? await encoding : encoding;
  if (!session.isActive) return session.refuse();
  const service = session.group.service(createHttpService);
  const prepared = prepare(session, service, url, options, encoded);
  const channel = HttpChannel.free(session, service);
  const exchange = await channel.send(prepared, null);
  const response = new ScriptResponse(session, prepared.route, exchange, channel.isExpected);
  const error = channel.finish(exchange);
  if (error !== null) throw error;
  return response;
}

const streamSeries = new WeakMap<HttpRoute, StreamSeries>();

export async function openStream(
  session: ScriptSession,
  url: string | URL,
  options: StreamOptions = NO_OPTIONS,
): Promise<StreamedResponse> {
  checkOptionNames(options, true);
  const { format = 'sse', feed: isFeed = false } = options;
  if (!STREAM_FORMATS.includes(format)) throw new TypeError(`format must be one of ${STREAM_FORMATS.join(', ')}, not ${format}`);
  const encoding = encodeBody(options);
  const encoded = encoding instanceof Promise ? await encoding : encoding;
  if (!session.isActive) return session.refuse();
  const service = session.group.service(createHttpService);
  const prepared = prepare(session, service, url, options, encoded);
  const { route, request, timeoutMs, start } = prepared;
  const series = streamSeries.get(route) ?? createStreamSeries(route.recorder, { name: route.name });
  streamSeries.set(route, series);
  const hasAccept = format !== 'sse' || request.headers.includes('accept');
  const headers = hasAccept ? request.headers : [...request.headers, 'accept', 'text/event-stream'];
  const channel = HttpChannel.free(session, service);
  const opened = Promise.withResolvers<StreamedResponse>();
  const queue = new EventQueue(session, start, () => reader.stop());
  const reader: StreamReader = new StreamReader(
    { format, series, timeoutMs, isFeed, longestWait: route.longestWait, trace: service.transport.trace },
    {
      onOpen(response) {
        queue.onOpen(response);
        opened.resolve(new ScriptStream(response, queue, reader));
      },
      onEvent: (event, atMs) => queue.add(event, atMs),
    },
  );
  void channel.send({ ...prepared, isFeed, request: { ...request, headers } }, reader).then((exchange) => {
    const error = channel.finish(exchange) ?? (channel.isExpected ? null : channel.error());
    queue.end(error);
    if (error !== null) opened.reject(error);
  });
  return opened.promise;
}
