// Runs the scenarios of the web lab with `runScenario`, in processes that stay in its namespaces from one run to the next.
// A runner executes one run at a time. All runners load their code before the first test, whose load they would otherwise delay.

import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import type { Finished, Variables, WebLab } from '../../../tools/lab/web/lab.ts';
import { HOSTS, PORTS } from '../../../tools/lab/web/layout.ts';
import type { RunRequest } from './lab-runner.ts';

interface PoolOptions {
  readonly size: number;
  /** The pool serves the clients with these variables. A process reads some only once, such as the one for fast paths. */
  readonly variables?: Variables;
}

const WARM_UP_SCENARIO = `name: warm-up
groups:
  users:
    type: http
    load: { endpoints: 1, shape: [{ step: 100%, for: 1m }] }
    behavior: { repeat: 1, requests: [{ url: 'http://${HOSTS.name}:${PORTS.plain}/warm-up/static' }] }
`;
const WARM_UP: RunRequest = { path: 'warm-up.yaml', files: { 'warm-up.yaml': WARM_UP_SCENARIO } };

function startRunner(lab: WebLab, variables: Variables) {
  const child = lab.fork(join(import.meta.dirname, 'lab-runner.ts'), variables);
  const ended = Promise.all([text(child.stderr!), once(child, 'exit')]).then(
    ([stderr]): Finished => ({ exitCode: child.exitCode, stdout: '', stderr }),
  );
  return {
    run(request: RunRequest): Promise<Finished> {
      if (!child.connected) return ended;
      child.send(request);
      return Promise.race([once(child, 'message').then(([message]) => message as Finished), ended]);
    },
    stop(): Promise<Finished> {
      if (child.connected) child.disconnect();
      return ended;
    },
  };
}

async function startPool(lab: WebLab, { size, variables = {} }: PoolOptions) {
  const runners = Array.from({ length: size }, () => startRunner(lab, variables));
  await Promise.all(runners.map((runner) => runner.run(WARM_UP)));
  const idle = [...runners];
  const limit = limitConcurrency(size);
  const run = (request: RunRequest): Promise<Finished> =>
    limit(() => {
      const runner = idle.pop()!;
      return runner.run(request).finally(() => idle.push(runner));
    });
  return { variables, runners, run };
}

/** Returns a view of the lab whose clients give their scenarios to runners. Closing it closes the lab too. */
export async function withRunners(lab: WebLab, ...options: PoolOptions[]): Promise<WebLab> {
  const pools = await Promise.all(options.map((each) => startPool(lab, each)));
  return {
    ...lab,
    client(name, variables = {}) {
      const pool = pools.find((each) => isDeepStrictEqual(each.variables, variables));
      if (pool === undefined) throw new Error(`No runner has the variables ${JSON.stringify(variables)}.`);
      const client = lab.client(name, variables);
      return { ...client, runScenario: (file, flags, nodes) => pool.run({ path: join(client.folder, file), flags, nodes }) };
    },
    async close() {
      const ends = await Promise.all(pools.flatMap(({ runners }) => runners).map((runner) => runner.stop()));
      await lab.close();
      // A runner that was stopped ends by a signal.
      const crash = ends.find(({ exitCode }) => exitCode !== null);
      if (crash !== undefined) throw new Error(`A runner exited with ${crash.exitCode}: ${crash.stderr}`);
    },
  };
}
