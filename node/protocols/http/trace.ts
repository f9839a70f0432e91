// Converts HTTP requests and responses into trace events. The WebSocket clients use it for their handshake.

import { type IncomingHttpHeaders, STATUS_CODES } from 'node:http';
import type { Trace, TraceHeader, TraceMessage } from '../../base/trace/trace.ts';
import type { HttpExchange, ReadExchange } from './exchange.ts';
import type { HttpRequest } from './types.ts';

/** `fields` holds alternating names and values. */
export const requestHeaders = (fields: readonly string[]): TraceHeader[] =>
  fields.flatMap((name, index) => (index % 2 === 0 ? [[name, fields[index + 1] ?? ''] as const] : []));

export const responseHeaders = (headers: IncomingHttpHeaders): TraceHeader[] =>
  Object.entries(headers).flatMap(([name, values = []]) => [values].flat().map((value) => [name, value] as const));

export const statusLine = (version: string, status: number): string => `HTTP/${version} ${status} ${STATUS_CODES[status] ?? ''}`.trimEnd();

/** `fields` are the headers as they are sent, with cookies. */
export const requestMessage = ({ method, origin, path, body }: HttpRequest, fields: readonly string[]) =>
  ({
    kind: 'message',
    protocol: 'http',
    direction: 'sent',
    summary: `${method} ${origin}${path}`,
    headers: requestHeaders(fields),
    body: Array.isArray(body) ? Buffer.concat(body) : (body as string | Buffer | undefined),
  }) satisfies TraceMessage;

export const traceRequest = (trace: Trace, request: HttpRequest, fields: readonly string[]): void => trace(requestMessage(request, fields));

/** Other bodies are reported as bytes, because decoding would corrupt binary data. */
const isEncoded = (headers: IncomingHttpHeaders): boolean =>
  headers['content-encoding'] !== undefined || /charset=/i.test(headers['content-type'] ?? '');

type ResponseHead = Pick<ReadExchange, 'httpVersion' | 'status' | 'request' | 'headers'>;

export const responseHead = ({ httpVersion, status, request, headers }: ResponseHead): TraceMessage => ({
  kind: 'message',
  protocol: 'http',
  direction: 'received',
  summary: statusLine(httpVersion, status),
  peer: `${request.origin}${request.path}`,
  headers: responseHeaders(headers),
});

/** Traces the start of a streamed response, before its events. */
export function traceResponseHead(trace: Trace, exchange: ReadExchange): void {
  const { dispatchedMs, sentMs, firstByteMs } = exchange;
  trace({ ...responseHead(exchange), timingsMs: { connecting: sentMs - dispatchedMs, waiting: firstByteMs - sentMs } });
}

/** Traces the part of the response that arrived, and then the reason if it is incomplete. */
export function traceResponse(trace: Trace, exchange: HttpExchange): void {
  const { ended, status, dispatchedMs, sentMs, firstByteMs, endMs } = exchange;
  const traceState = (text: string): void => trace({ kind: 'state', protocol: 'http', text });
  if (exchange.reader !== null && ended === 'answered') traceState(`the stream ended after ${Math.round(endMs - dispatchedMs)} ms`);
  if (status !== 0 && exchange.reader === null) {
    const problem = exchange.bodyProblem;
    trace({
      ...responseHead(exchange),
      body: isEncoded(exchange.headers) && problem === null ? exchange.text() : exchange.content(),
      bodyBytes: exchange.bodyBytes,
      timingsMs: { connecting: sentMs - dispatchedMs, waiting: firstByteMs - sentMs, total: endMs - dispatchedMs },
    });
    if (problem !== null && ended === 'answered') traceState(`the body could not be decoded: ${problem}`);
  }
  traceFailure(trace, exchange);
}

interface EndedExchange extends Pick<HttpExchange, 'ended' | 'status' | 'request' | 'dispatchedMs' | 'endMs' | 'wasSent'> {
  readonly error: { readonly message: string } | null;
}

/** Traces why there is no complete response, if there is none. */
export function traceFailure(trace: Trace, exchange: EndedExchange): void {
  const { ended, status, request, dispatchedMs, endMs } = exchange;
  if (ended === 'answered') return;
  const traceState = (text: string): void => trace({ kind: 'state', protocol: 'http', text });
  const target = `${request.method} ${request.origin}${request.path}`;
  if (ended === 'refused') return traceState(`${target} was not sent: its host is not one of the scenario's targets`);
  const symptom = status !== 0 ? 'incomplete response' : exchange.wasSent ? 'no response' : 'no connection';
  const reason = ended === 'failed' ? (exchange.error?.message ?? ended) : ended === 'timeout' ? 'timed out' : 'canceled';
  traceState(`${target}: ${symptom} after ${Math.round(endMs - dispatchedMs)} ms (${reason})`);
}
