// Runs scripts in a worker inside the test process. Compiling takes a child process, so a test file has one script, whose
// function is chosen by the variable `case`.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, onTestFinished } from 'vitest';
import { requestBody } from '../request-body.ts';
import { startWorkerHarness } from '../swarm/worker-harness.ts';

export interface SeenRequest extends Pick<IncomingMessage, 'method' | 'headers'> {
  readonly url: string;
  readonly body: Buffer;
}

export async function startRecordingServer(answer: (request: SeenRequest, response: ServerResponse) => unknown) {
  const requests: SeenRequest[] = [];
  let connections = 0;
  const server = createServer(async (request, response) => {
    const seen = { method: request.method, url: request.url ?? '', headers: request.headers, body: await requestBody(request) };
    requests.push(seen);
    answer(seen, response);
  }).on('connection', () => connections++);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { address, url: `http://${address}`, requests, urls: () => requests.map(({ url }) => url), connections: () => connections };
}

export interface ScriptCase {
  readonly url: string;
  readonly endpoints?: number;
  readonly behavior?: object;
  readonly group?: object;
  readonly scenario?: object;
}

/** `files` must include cases.ts. Call it at the top level of a test file. */
export function scriptRunner(files: Readonly<Record<string, string>>) {
  const scenarioFolder = mkdtempSync(join(tmpdir(), 'quilt-script-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(scenarioFolder, name), text);
  afterAll(() => rmSync(scenarioFolder, { recursive: true }));
  return async (name: string, { url, endpoints = 1, behavior, group, scenario }: ScriptCase) => {
    const users = {
      type: 'script',
      load: { endpoints, shape: [{ step: '100%', for: '50s' }] },
      behavior: { file: './cases.ts', repeat: 1, retryDelay: '1ms', ...behavior },
      ...group,
    };
    const text = JSON.stringify({ name, variables: { case: name }, targets: { api: url }, groups: { users }, ...scenario });
    const worker = await startWorkerHarness({ scenario: text, targets: [new URL(url).host], scenarioFolder });
    onTestFinished(() => worker.close());
    const shards = worker.shards.filter(({ kind }) => kind === 'endpoints');
    const ids = shards.map(({ id }) => `${id}.1`);
    const ended = async (): Promise<void> => {
      await Promise.all(ids.map((id) => worker.waitForMessage('stopped', (message) => message.ids.includes(id))));
      worker.host.handle({ type: 'flush' });
    };
    worker.grant(60_000);
    for (const shard of shards) worker.load(shard);
    return {
      ...worker,
      ended,
      drain(graceMs = 30_000): Promise<void> {
        worker.host.handle({ type: 'stop', ids, graceMs, reason: 'drain' });
        return ended();
      },
      /** The distinct errors as `side cause`. */
      causes: () => [...new Set(worker.errors().map(({ side, cause }) => `${side} ${cause}`))].sort(),
      logged: () => worker.sent.flatMap((message) => (message.type === 'note' ? [message.message] : [])),
    };
  };
}
