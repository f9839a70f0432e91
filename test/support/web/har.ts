// Builds HAR files from short request descriptions, as a browser would export them. Each request starts `afterMs` after
// the previous one ends.

import type { RecordedPart } from '../../../node/scenario/import/recording.ts';

export interface HarExchange {
  readonly url: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly post?: object | string;
  readonly kind?: string;
  readonly status?: number;
  readonly response?: string | object;
  readonly responseHeaders?: readonly (readonly [string, string])[];
  /** Content type of the response. */
  readonly type?: string;
  /** Delay after the end of the previous request. */
  readonly afterMs?: number;
  readonly durationMs?: number;
  /** Whether the next request starts without waiting for this one to end. */
  readonly overlaps?: boolean;
  /** WebSocket messages that the client sent, one second apart. */
  readonly sentMessages?: readonly string[];
  /** JSON messages in both directions, without pauses. */
  readonly conversation?: readonly (readonly ['send' | 'receive', object])[];
}

/** Returns the body and the content type of a multipart form. */
export function multipartPost(parts: readonly RecordedPart[]): Pick<HarExchange, 'post' | 'headers'> {
  const texts = parts.map(({ name, text, file, type }) => {
    const disposition = `Content-Disposition: form-data; name="${name}"${file === undefined ? '' : `; filename="${file}"`}`;
    return `--B\r\n${disposition}${type === undefined ? '' : `\r\nContent-Type: ${type}`}\r\n\r\n${text}\r\n`;
  });
  return { post: `${texts.join('')}--B--\r\n`, headers: { 'content-type': 'multipart/form-data; boundary=B' } };
}

const toNameValuePairs = (fields: readonly (readonly [string, string])[]): object[] => fields.map(([name, value]) => ({ name, value }));

export function harOf(exchanges: readonly HarExchange[], creator = 'Firefox'): string {
  let nowMs = Date.UTC(2026, 0, 1);
  const entries = exchanges.map((exchange) => {
    const { url, post, headers = {}, responseHeaders = [], response = '', status = 200, afterMs = 10, durationMs = 20, kind } = exchange;
    const type = exchange.type ?? (typeof response === 'string' ? 'text/html' : 'application/json');
    const startedDateTime = new Date(nowMs + afterMs).toISOString();
    nowMs += afterMs + (exchange.overlaps === true ? 0 : durationMs);
    const isForm = typeof post === 'string';
    const mimeType = headers['content-type'] ?? (isForm ? 'application/x-www-form-urlencoded' : 'application/json');
    const sent = { ...(post === undefined ? {} : { 'content-type': mimeType }), ...headers };
    return {
      startedDateTime,
      time: durationMs,
      ...(kind === undefined ? {} : { _resourceType: kind }),
      ...(exchange.sentMessages && {
        _webSocketMessages: exchange.sentMessages.map((data, time) => ({ type: 'send', time, opcode: 1, data })),
      }),
      ...(exchange.conversation && {
        _webSocketMessages: exchange.conversation.map(([type, json]) => ({ type, time: 0, opcode: 1, data: JSON.stringify(json) })),
      }),
      request: {
        method: exchange.method ?? (post === undefined ? 'GET' : 'POST'),
        url,
        httpVersion: 'HTTP/1.1',
        headers: toNameValuePairs(Object.entries(sent)),
        cookies: [],
        queryString: [],
        headersSize: -1,
        bodySize: -1,
        ...(post === undefined ? {} : { postData: { mimeType, params: [], text: isForm ? post : JSON.stringify(post) } }),
      },
      response: {
        status,
        statusText: '',
        httpVersion: 'HTTP/1.1',
        headers: toNameValuePairs([...responseHeaders, ['content-type', type]]),
        cookies: [],
        content: { size: 0, mimeType: type, text: typeof response === 'string' ? response : JSON.stringify(response) },
        redirectURL: '',
        headersSize: -1,
        bodySize: -1,
      },
      cache: {},
      timings: { send: 0, wait: durationMs, receive: 0 },
    };
  });
  return JSON.stringify({ log: { version: '1.2', creator: { name: creator, version: '1' }, pages: [], entries } }, null, 2);
}
