// An HTTP and WebSocket server that the OpenTelemetry SDK instruments, with its default sampler. It is a program of its
// own, because the instrumentation patches node:http. It sends its port to its parent, and answers each message with
// what it has seen since the last one.

import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { context, propagation, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { HttpInstrumentation } from '@opentelemetry/instrumentation-http';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { WebSocketServer } from 'ws';

export interface Observations {
  readonly requests: { readonly path: string; readonly traceparent: string }[];
  /** The `traceparent` that each exported span continues. */
  readonly recorded: string[];
}

const exporter = new InMemorySpanExporter();
context.setGlobalContextManager(new AsyncLocalStorageContextManager());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
new HttpInstrumentation().enable();

const { createServer } = createRequire(import.meta.url)('node:http') as typeof import('node:http');
const requests: Observations['requests'] = [];
const server = createServer(({ url = '' }, response) => {
  if (url === '/redirect') response.writeHead(302, { location: '/landing' }).end();
  else response.writeHead(url.startsWith('/fail') ? 500 : 200).end('{}');
});
for (const event of ['request', 'upgrade'])
  server.on(event, ({ url, headers }) => requests.push({ path: url, traceparent: headers.traceparent ?? '' }));
new WebSocketServer({ server, verifyClient: ({ req }, done) => done(!req.url?.startsWith('/fail')) });

server.listen(0, '127.0.0.1', () => process.send?.((server.address() as AddressInfo).port));
process.on('disconnect', () => server.close());
process.on('message', () => {
  const recorded = exporter.getFinishedSpans().map((span) => `00-${span.spanContext().traceId}-${span.parentSpanContext?.spanId}-01`);
  exporter.reset();
  process.send?.({ requests: requests.splice(0), recorded } satisfies Observations);
});
