// Exports the HTTP requests of examples as an HTTP Archive (HAR 1.2), with one page for each example.

import type { Example, ExampleEvent, ExampleMessage } from './example-types.ts';

type Message = ExampleMessage & { readonly atMs: number };

export interface Exchange {
  readonly method: string;
  readonly url: string;
  readonly request: Message;
  response?: Message;
  failure?: { readonly atMs: number; readonly text: string };
}

const REQUEST_LINE = /^([A-Z-]+) ((?:http|ws)s?:\/\/\S+)/;
/** A browser does not report the version. */
const STATUS_LINE = /^(?:HTTP |(HTTP\/[\d.]+) )?(\d{3})\b ?(.*)/;
/** What HAR writes for a size or a phase that is unknown or does not apply. */
const UNKNOWN = -1;

const isHttp = (event: ExampleEvent): boolean => 'protocol' in event && (event.protocol === 'http' || event.protocol === 'websocket');

/** A long URL is cut earlier in a request line, where it follows the method. */
const isSameUrl = (requested: string, answered: string): boolean =>
  requested.endsWith('...') ? answered.startsWith(requested.slice(0, -'...'.length)) : requested === answered;

/** Pairs each response with the open request for its URL whose start fits the response's duration best. */
export function exchangesOf({ events }: Example): Exchange[] {
  const exchanges: Exchange[] = [];
  for (const event of events.filter(isHttp)) {
    const open = exchanges.filter(
      ({ request, response, failure }) => !response && !failure && 'protocol' in event && request.protocol === event.protocol,
    );
    if (event.kind === 'state') {
      // The failure of an incomplete response has the time of that response.
      const incomplete = exchanges.filter(({ response, failure }) => response?.atMs === event.atMs && !failure);
      const named = (event.text.includes(' incomplete response ') ? incomplete : open)
        .filter(({ url }) => event.text.includes(url))
        .sort((left, right) => right.url.length - left.url.length);
      if (named[0] !== undefined) named[0].failure = event;
    } else if (event.kind === 'message' && event.direction === 'sent') {
      const [, method, url] = REQUEST_LINE.exec(event.summary) ?? [];
      if (method !== undefined && url !== undefined) exchanges.push({ method, url, request: event });
    } else if (event.kind === 'message' && STATUS_LINE.test(event.summary)) {
      const startMs = event.atMs - (event.timingsMs?.total ?? 0);
      const distanceMs = ({ request }: Exchange): number => Math.abs(request.atMs - startMs);
      const candidates = open.filter(({ url }) => event.peer === undefined || isSameUrl(url, event.peer));
      const [answered] = candidates.sort((left, right) => distanceMs(left) - distanceMs(right));
      if (answered !== undefined) answered.response = event;
    }
  }
  return exchanges;
}

const pairsOf = (pairs: Iterable<readonly [string, string]> = []) => [...pairs].map(([name, value]) => ({ name, value }));
const headerOf = (message: Message | undefined, wanted: string): string =>
  message?.headers?.find(([name]) => name.toLowerCase() === wanted)?.[1] ?? '';

const commonFieldsOf = (message: Message | undefined, httpVersion: string) => ({
  httpVersion,
  cookies: [],
  headers: pairsOf(message?.headers),
  headersSize: UNKNOWN,
  bodySize: message?.bodyBytes ?? UNKNOWN,
});

const contentOf = (message: Message | undefined) => ({
  mimeType: headerOf(message, 'content-type'),
  ...(message?.body !== undefined && { text: message.body }),
  ...(message?.bodyTruncated && { comment: 'The body is truncated.' }),
});

/** Removes the noise of floating-point sums. */
const roundToMicroseconds = (ms: number): number => Math.round(ms * 1000) / 1000;

/** In HAR, `connect` includes `ssl`, and `time` is the sum of the other phases. */
function timesOf({ request, response, failure }: Exchange) {
  const elapsedMs = roundToMicroseconds((response ?? failure ?? request).atMs - request.atMs);
  const { queued, lookup, connecting, tls, waiting = elapsedMs, receiving = 0 } = response?.timingsMs ?? {};
  const connect = connecting === undefined ? (tls ?? UNKNOWN) : roundToMicroseconds(connecting + (tls ?? 0));
  const phases = { blocked: queued ?? UNKNOWN, dns: lookup ?? UNKNOWN, connect, send: 0, wait: waiting, receive: receiving };
  const totalMs = Object.values(phases).reduce((sum, ms) => sum + Math.max(0, ms), 0);
  return { time: roundToMicroseconds(totalMs), timings: { ...phases, ssl: tls ?? UNKNOWN } };
}

/** A request that is still open has waited until the example was taken, unless it is a handshake that was given up for a later request. */
function withOutcome({ atMs }: Example, exchange: Exchange, next: Exchange | undefined): Exchange {
  const { request, response, failure } = exchange;
  if (response !== undefined || failure !== undefined) return exchange;
  const endMs = request.protocol === 'websocket' ? (next?.request.atMs ?? atMs) : atMs;
  return { ...exchange, failure: { atMs: Math.max(request.atMs, endMs), text: 'No response had arrived after this time.' } };
}

/** As in a browser's export, a request without a response has the status 0. */
function entryOf({ id, startedAtUnixMs }: Example, exchange: Exchange) {
  const { method, url, request, response, failure } = exchange;
  const [, httpVersion = '', status = '0', statusText = ''] = STATUS_LINE.exec(response?.summary ?? '') ?? [];
  return {
    pageref: id,
    startedDateTime: new Date(startedAtUnixMs + request.atMs).toISOString(),
    request: {
      method,
      url,
      ...commonFieldsOf(request, httpVersion),
      queryString: pairsOf(new URLSearchParams(/\?[^#]*/.exec(url)?.[0])),
      ...(request.body !== undefined && { postData: contentOf(request) }),
    },
    response: {
      status: Number(status),
      statusText,
      ...commonFieldsOf(response, httpVersion),
      content: { size: response?.bodyBytes ?? 0, ...contentOf(response) },
      redirectURL: headerOf(response, 'location'),
      ...(failure && { comment: failure.text }),
    },
    cache: {},
    ...timesOf(exchange),
  };
}

const entriesOf = (example: Example) =>
  exchangesOf(example).map((exchange, index, all) => entryOf(example, withOutcome(example, exchange, all[index + 1])));

export const hasRequests = (example: Example): boolean => exchangesOf(example).length > 0;

/** `version` is the version of quilt-swarm. */
export function harOf(examples: readonly Example[], version: string) {
  const pages = examples.filter(hasRequests).map(({ id, group, reason, startedAtUnixMs, omittedEvents }) => ({
    id,
    title: `${group}: ${reason.kind === 'error' ? reason.cause : reason.kind} (${id})`,
    startedDateTime: new Date(startedAtUnixMs).toISOString(),
    pageTimings: {},
    ...(omittedEvents > 0 && {
      comment: `Events of this session that were not kept: ${omittedEvents}. The entries may not be consecutive requests.`,
    }),
  }));
  const entries = examples.flatMap(entriesOf);
  entries.sort((left, right) => Date.parse(left.startedDateTime) - Date.parse(right.startedDateTime));
  return { log: { version: '1.2', creator: { name: 'quilt-swarm', version }, pages, entries } };
}
