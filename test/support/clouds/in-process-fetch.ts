// Connects `fetch` directly to the request listener of a mock provider. The fault compliance suite repeats a launch for each
// of its calls, and the connections of those thousands of requests cost more than the adapter and the mock together.

import { EventEmitter } from 'node:events';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { onTestFinished, vi } from 'vitest';

interface MockServer {
  readonly url: string;
  readonly listener: RequestListener;
}

/** The part of a `ServerResponse` that the mock OpenStack uses. */
class RecordedResponse extends EventEmitter {
  readonly outcome = Promise.withResolvers<Response>();
  readonly #headers: Record<string, string> = {};
  #status = 200;

  setHeader(name: string, value: string): void {
    this.#headers[name] = value;
  }

  writeHead(status: number, headers: Readonly<Record<string, string>> = {}): this {
    this.#status = status;
    Object.assign(this.#headers, headers);
    return this;
  }

  end(body: string): void {
    this.outcome.resolve(new Response(body || null, { status: this.#status, headers: this.#headers }));
    this.emit('close');
  }

  /** Fails as `fetch` does when the server closes the connection. */
  destroy(): void {
    const cause = Object.assign(new Error('other side closed'), { code: 'UND_ERR_SOCKET' });
    this.outcome.reject(new TypeError('fetch failed', { cause }));
    this.emit('close');
  }
}

async function fetchFrom(server: MockServer, url: string, { method = 'GET', headers, body }: RequestInit = {}): Promise<Response> {
  const { origin, host, pathname, search } = new URL(url);
  if (origin !== server.url) throw new Error(`${url} is not an address of the mock`);
  const response = new RecordedResponse();
  const request = Object.assign(Readable.from([body ?? '']), {
    method,
    url: pathname + search,
    headers: { host, ...Object.fromEntries(new Headers(headers)) },
    socket: { destroy: () => response.destroy() },
  });
  setImmediate(() => server.listener(request as unknown as IncomingMessage, response as unknown as ServerResponse));
  return response.outcome.promise;
}

/** Sends every `fetch` to the mock of this harness, until the next call of this function or the end of the test. */
export function withInProcessFetch<Harness extends { readonly fake: MockServer }>(harness: Harness): Harness {
  vi.stubGlobal('fetch', (url: string, init?: RequestInit) => fetchFrom(harness.fake, url, init));
  onTestFinished(() => void vi.unstubAllGlobals());
  return harness;
}
