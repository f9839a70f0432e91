// Runs k6 scripts through the built program or in the test process, against a server that records each request.

import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { type RunOptions, runScenario } from './run-scenario.ts';
import { createSwarmHarness } from './swarm-harness.ts';

export async function startRequestLog() {
  const paths: string[] = [];
  const server = createServer((request, response) => {
    paths.push(request.url ?? '');
    if (request.url === '/hang') return;
    response.statusCode = request.url === '/unavailable' ? 503 : 200;
    response.end('ok');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, paths, close: () => server.close().closeAllConnections() };
}

export async function createK6Harness() {
  const swarm = await createSwarmHarness();
  const server = await startRequestLog();
  const write = (name: string, text: string): string => {
    const path = join(swarm.folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    return path;
  };
  return {
    swarm,
    server,
    write,
    /** `source` begins on line 2, and can use `get(path)` and k6's common imports. */
    script(name: string, source: string): string {
      server.paths.length = 0;
      const imports = "import http from 'k6/http'; import exec from 'k6/execution'; import { check, group, sleep } from 'k6';";
      return write(name, `${imports} const get = (path, params) => http.get('${server.url}' + path, params);\n${source}`);
    },
    async run(...args: string[]): Promise<{ code: number; summary: Summary }> {
      const { code, out, err } = await swarm.run(...args, '--json');
      if (out() === '') throw new Error(`no summary:\n${err()}`);
      return { code, summary: JSON.parse(out()) };
    },
    /** Runs a script against the server with the real k6, but with the swarm in the test process. */
    runScenario: (script: string, { flags = [], nodes }: Omit<RunOptions, 'files'> = {}) =>
      runScenario(script, { flags: ['--target', server.url, ...flags], nodes }),
    close() {
      server.close();
      return swarm.close();
    },
  };
}

export type K6Harness = Awaited<ReturnType<typeof createK6Harness>>;

export const reasonsOf = ({ verdict }: Summary): string => verdict.reasons.map(({ message }) => message).join('\n');

export const errorsOf = ({ errors }: Summary): string => JSON.stringify(errors);
