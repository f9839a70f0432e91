// Runs a metric source against a mock of its API on loopback. The mock has one sample at SAMPLE_MS into the run, on a
// clock that may be skewed. Retry delays elapse immediately, and the deadline expires when `endTime` is called.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { PulledSource } from '../../results/measure/sources/metric.ts';
import { type PullComponents, pullSource } from '../../results/measure/sources/shared/pull.ts';
import { chooseSources, type SourceEntry } from '../../results/measure/sources/shared/source-config.ts';

export const T0_MS = Date.UTC(2026, 0, 31, 12);
export const RUN = { fromMs: T0_MS, toMs: T0_MS + 60_000 };
export const SAMPLE_MS = 20_000;
/** The value of each of the source's secret variables. */
export const KEY = 'key-of-the-lab';
const NOW_MS = T0_MS + 3_600_500;

export interface RecordedSourceRequest {
  readonly url: URL;
  readonly headers: IncomingMessage['headers'];
  readonly body: string;
}

export interface SourceSubject {
  readonly source: PulledSource;
  /** Returns the response body, or null for an invalid request. Omitted if the source has no HTTP API. */
  readonly respond?: ((request: RecordedSourceRequest, sampleMs: number, nowMs: number) => unknown) | undefined;
  /** Returns the source's address. Default: the mock's origin. */
  readonly from?: ((origin: string, sampleMs: number) => string) | undefined;
  readonly env?: (origin: string) => Readonly<Record<string, string>>;
}

export interface SourceHarnessInit {
  readonly aheadMs?: number;
  /** Intercepts a request. The mock responds only if this returns false. `count` starts at 1. */
  readonly instead?: (response: ServerResponse, count: number, recorded: RecordedSourceRequest) => unknown;
}

export async function startSourceHarness(subject: SourceSubject, { aheadMs = 0, instead = () => false }: SourceHarnessInit = {}) {
  const { source } = subject;
  const sampleMs = T0_MS + SAMPLE_MS + aheadMs;
  const recorded: RecordedSourceRequest[] = [];
  const server = createServer(async (request, response) => {
    const incoming = { url: new URL(request.url!, origin), headers: request.headers, body: await text(request) };
    response.setHeader('date', new Date(NOW_MS + aheadMs).toUTCString());
    if (instead(response, recorded.push(incoming), incoming) !== false) return;
    const json = subject.respond?.(incoming, sampleMs, NOW_MS + aheadMs) ?? null;
    response.writeHead(json === null ? 400 : 200).end(JSON.stringify(json));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const from = subject.from?.(origin, sampleMs) ?? origin;
  const variables: Record<string, string> = { ...Object.fromEntries(source.secrets.map((name) => [name, KEY])), ...subject.env?.(origin) };
  const waitsMs: number[] = [];
  let deadline = (): void => {};
  const components: PullComponents = {
    env: (variable) => variables[variable],
    wallNowMs: () => NOW_MS,
    after(ms, callback) {
      if (ms >= 60_000) deadline = callback;
      else {
        waitsMs.push(ms);
        callback();
      }
      return () => {};
    },
  };
  const pull = (entry: Partial<SourceEntry> = {}, run = RUN) => {
    const chosen = chooseSources([{ source: source.name, from, ...entry }], [source], components.env);
    if (!chosen.ok) throw new Error(chosen.problems[0]?.message);
    return pullSource(chosen.value[0]!, run, components);
  };
  return { from, asked: recorded, waitsMs, pull, endTime: () => deadline(), close: () => server.close().closeAllConnections() };
}
