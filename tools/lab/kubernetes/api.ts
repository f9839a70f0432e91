// The lab's own client of the Kubernetes API. It shares no code with the product's client, so that it can check it.

import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

export interface Api {
  /** Returns the parsed response. Throws an `ApiError` unless its status is 2xx. A PATCH is a strategic merge patch. */
  request<Answer = unknown>(method: string, path: string, body?: object): Promise<Answer>;
  /** Yields the present objects of a collection as ADDED, and then every change, until the server ends the watch. */
  watch<Item>(path: string): AsyncGenerator<{ readonly type: string; readonly object: Item }>;
  close(): void;
}

export class ApiError extends Error {
  readonly status: number;
  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export function connectApi(server: string, ca: string, token: string): Api {
  const agent = new Agent({ ca, keepAlive: true });
  const send = async (method: string, path: string, body?: object): Promise<IncomingMessage> => {
    const type = method === 'PATCH' ? 'application/strategic-merge-patch+json' : 'application/json';
    const content = body === undefined ? '' : JSON.stringify(body);
    const headers = { authorization: `Bearer ${token}`, 'content-type': type, 'content-length': Buffer.byteLength(content) };
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      request(server + path, { method, agent, headers }, resolve)
        .on('error', reject)
        .end(content),
    );
    const status = response.statusCode ?? 0;
    if (status >= 300) throw new ApiError(status, `${method} ${path}: ${status} ${await text(response)}`);
    return response;
  };
  return {
    async request(method, path, body) {
      const response = await send(method, path, body);
      const content = await text(response);
      return response.headers['content-type'] === 'application/json' ? JSON.parse(content) : content;
    },
    async *watch(path) {
      const input = await send('GET', `${path}${path.includes('?') ? '&' : '?'}watch=true`);
      for await (const line of createInterface({ input })) yield JSON.parse(line);
    },
    close: () => agent.destroy(),
  };
}

const POLL_MS = 100;

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Polls until `probe` returns something other than false or undefined. */
export async function pollFor<Value>(what: string, probe: () => Promise<Value | false | undefined>, limitMs = 120_000): Promise<Value> {
  for (const signal = AbortSignal.timeout(limitMs); !signal.aborted; await sleep(POLL_MS)) {
    const value = await probe();
    if (value !== false && value !== undefined) return value;
  }
  throw new Error(`timed out waiting for ${what}`);
}
