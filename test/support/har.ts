// Builds HAR files from short request descriptions, as a browser would export them. Each request starts `afterMs` after
// the previous one ends.

export interface Exchange {
  readonly url: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly post?: object | string;
  readonly kind?: string;
  readonly status?: number;
  readonly answer?: string | object;
  readonly answerHeaders?: readonly (readonly [string, string])[];
  /** Content type of the response. */
  readonly type?: string;
  /** Delay after the end of the previous request. */
  readonly afterMs?: number;
  readonly tookMs?: number;
  /** Whether the next request starts without waiting for this one to end. */
  readonly overlaps?: boolean;
  /** WebSocket messages that the client sent, one second apart. */
  readonly said?: readonly string[];
}

const listed = (fields: readonly (readonly [string, string])[]): object[] => fields.map(([name, value]) => ({ name, value }));

export function harOf(exchanges: readonly Exchange[], creator = 'Firefox'): string {
  let nowMs = Date.UTC(2026, 0, 1);
  const entries = exchanges.map((exchange) => {
    const { url, post, headers = {}, answerHeaders = [], answer = '', status = 200, afterMs = 10, tookMs = 20, kind } = exchange;
    const type = exchange.type ?? (typeof answer === 'string' ? 'text/html' : 'application/json');
    const startedDateTime = new Date(nowMs + afterMs).toISOString();
    nowMs += afterMs + (exchange.overlaps === true ? 0 : tookMs);
    const isForm = typeof post === 'string';
    const mimeType = headers['content-type'] ?? (isForm ? 'application/x-www-form-urlencoded' : 'application/json');
    const sent = { ...(post === undefined ? {} : { 'content-type': mimeType }), ...headers };
    return {
      startedDateTime,
      time: tookMs,
      ...(kind === undefined ? {} : { _resourceType: kind }),
      ...(exchange.said && { _webSocketMessages: exchange.said.map((data, time) => ({ type: 'send', time, opcode: 1, data })) }),
      request: {
        method: exchange.method ?? (post === undefined ? 'GET' : 'POST'),
        url,
        httpVersion: 'HTTP/1.1',
        headers: listed(Object.entries(sent)),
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
        headers: listed([...answerHeaders, ['content-type', type]]),
        cookies: [],
        content: { size: 0, mimeType: type, text: typeof answer === 'string' ? answer : JSON.stringify(answer) },
        redirectURL: '',
        headersSize: -1,
        bodySize: -1,
      },
      cache: {},
      timings: { send: 0, wait: tookMs, receive: 0 },
    };
  });
  return JSON.stringify({ log: { version: '1.2', creator: { name: creator, version: '1' }, pages: [], entries } }, null, 2);
}
