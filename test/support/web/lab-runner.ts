// The entry point of a runner process in the web lab (lab-runners.ts). It answers each message with the result of a run.
// An exception ends the process, whose standard error then fails the test.

import { flushCompileCache } from 'node:module';
import type { Finished } from '../../../tools/lab/web/lab.ts';
import { type RunOptions, runScenario } from '../swarm/run-scenario.ts';

export interface RunRequest extends RunOptions {
  readonly path: string;
}

process.on('message', async (message) => {
  const { path, ...options } = message as RunRequest;
  const { code, json } = await runScenario(path, options);
  // A process that ends by a signal does not write its cache.
  flushCompileCache();
  process.send?.({ exitCode: code, stdout: json, stderr: '' } satisfies Finished);
});
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
