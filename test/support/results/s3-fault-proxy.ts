// Fault-injecting proxy between an S3 client and its server. It can return an error without forwarding, cut the
// connection mid-body, corrupt a signed body, or never respond. A callback selects the fault from the request line and
// its sequence number; all other requests pass through unchanged.

import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

export type ProxyFault =
  | { readonly kind: 'answer'; readonly status: number; readonly body?: string }
  | { readonly kind: 'cut'; readonly afterBytes: number }
  | { readonly kind: 'alter' }
  /** Forwards the request and drops the response. */
  | { readonly kind: 'lose-answer' }
  | { readonly kind: 'silence' };

export interface SeenRequest {
  readonly method: string;
  readonly url: string;
  /** Sequence number among requests with the same method, starting at 1. */
  readonly count: number;
}

export interface FaultProxy {
  readonly url: string;
  readonly seen: SeenRequest[];
  /** Returns the fault to inject, or null to forward the request. */
  choose: (request: SeenRequest) => ProxyFault | null;
  close(): Promise<void>;
}

export async function startFaultProxy(targetUrl: string): Promise<FaultProxy> {
  const target = new URL(targetUrl);
  const seen: SeenRequest[] = [];
  const counts = new Map<string, number>();
  let choose: FaultProxy['choose'] = () => null;
  const server = createServer((incoming, response) => {
    const { method = '', url = '' } = incoming;
    const count = (counts.get(method) ?? 0) + 1;
    counts.set(method, count);
    const seenRequest = { method, url, count };
    seen.push(seenRequest);
    applyFault(choose(seenRequest), incoming, response);
  });

  function applyFault(fault: ProxyFault | null, incoming: IncomingMessage, response: ServerResponse): void {
    if (fault === null || fault.kind === 'alter' || fault.kind === 'lose-answer') return forward(incoming, response, fault);
    if (fault.kind === 'silence') return void incoming.resume();
    if (fault.kind === 'answer') {
      incoming.resume();
      incoming.on('end', () => response.writeHead(fault.status, { 'content-type': 'application/xml' }).end(fault.body ?? ''));
      return;
    }
    let bytes = 0;
    incoming.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes >= fault.afterBytes) incoming.socket.destroy();
    });
  }

  function forward(incoming: IncomingMessage, response: ServerResponse, fault: ProxyFault | null): void {
    const { method, url: path, headers } = incoming;
    const outgoing = request({ host: target.hostname, port: target.port, method, path, headers, agent: false }, (upstreamResponse) => {
      if (fault?.kind === 'lose-answer') {
        upstreamResponse.resume();
        upstreamResponse.on('end', () => incoming.socket.destroy());
        return;
      }
      response.writeHead(upstreamResponse.statusCode ?? 502, upstreamResponse.headers);
      if (method === 'HEAD') response.end();
      else upstreamResponse.pipe(response);
    });
    outgoing.on('error', () => {
      // Swift sends a body in response to HEAD, which causes a parse error after the response has been delivered.
      if (!response.headersSent) response.destroy();
    });
    response.on('close', () => outgoing.destroy());
    let isAltered = false;
    incoming.on('data', (chunk: Buffer) => {
      if (fault?.kind === 'alter' && !isAltered && chunk.length > 0) {
        chunk[0] = (chunk[0] as number) ^ 1;
        isAltered = true;
      }
      if (!outgoing.write(chunk)) incoming.pause();
    });
    outgoing.on('drain', () => incoming.resume());
    incoming.on('end', () => outgoing.end());
  }

  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    seen,
    set choose(chosen: FaultProxy['choose']) {
      choose = chosen;
    },
    async close() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
