// Tests how the messages of an example are paired for its HAR export and its waterfall.

import { expect, it } from 'vitest';
import { NO_REDACTION } from '../../../node/base/redactor.ts';
import type { TraceEvent } from '../../../node/base/trace/trace.ts';
import { traceFailure } from '../../../node/protocols/http/trace.ts';
import { sanitizeTrace } from '../../../node/runtime/worker/examples/sanitize-trace.ts';
import { harOf } from '../../../node/stats/examples/har.ts';

const origin = 'http://shop.test';
const message = { kind: 'message', protocol: 'http' } as const;
const sent = (path: string): TraceEvent => ({ ...message, direction: 'sent', summary: `GET ${origin}${path}` });
const received = (path: string, summary: string): TraceEvent => ({ ...message, direction: 'received', summary, peer: origin + path });

function responsesOf(raw: readonly TraceEvent[]) {
  const events = raw.map((event) => ({ ...sanitizeTrace(event, NO_REDACTION), atMs: 0 }));
  const example = { id: 'a', group: 'users', reason: { kind: 'healthy' }, startedAtUnixMs: 0, events };
  return harOf([example as never], '1').log.entries.map(({ response }) => response);
}

it('finds the response of a browser, which has no HTTP version', () => {
  expect(responsesOf([sent('/'), received('/', 'HTTP 503')])).toMatchObject([{ status: 503, httpVersion: '' }]);
});

it('finds the response to a URL that was shortened', () => {
  const path = `/login?state=${'x'.repeat(2000)}`;
  expect(responsesOf([sent(path), received(path, 'HTTP/1.1 302 Found')])).toMatchObject([{ status: 302 }]);
});

it('does not blame a parallel request for an incomplete response', () => {
  const events = [sent('/'), sent('/video'), received('/video', 'HTTP/1.1 200 OK')];
  const request = { method: 'GET', origin, path: '/video', headers: [], body: undefined };
  const exchange = { ended: 'timeout', status: 200, request, dispatchedMs: 0, endMs: 0, wasSent: true, error: null } as const;
  traceFailure((event) => void events.push(event), exchange);
  expect(responsesOf([...events, received('/', 'HTTP/1.1 204 No Content')])).toMatchObject([
    { status: 204 },
    { status: 200, comment: expect.stringContaining('timed out') },
  ]);
});

it.each([
  [0, undefined],
  [284, 'Events of this session that were not kept: 284. The entries may not be consecutive requests.'],
])('says whether a page is incomplete (%i omitted events)', (omittedEvents, comment) => {
  const example = { id: 'a', reason: { kind: 'healthy' }, startedAtUnixMs: 0, events: [{ ...sent('/'), atMs: 0 }], omittedEvents };
  expect(harOf([example as never], '1').log.pages.map((page) => page.comment)).toEqual([comment]);
});

it('gives a request without a response the time that it has waited', () => {
  const events = [
    { ...sent('/websocket'), protocol: 'websocket', atMs: 0 },
    { ...sent('/a'), atMs: 300 },
    { ...sent('/b'), atMs: 400 },
  ];
  const example = { id: 'a', reason: { kind: 'healthy' }, startedAtUnixMs: 0, atMs: 1000, events };
  expect(harOf([example as never], '1').log.entries.map(({ time }) => time)).toEqual([300, 700, 600]);
});
