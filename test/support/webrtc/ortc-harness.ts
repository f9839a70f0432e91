// Runs a script or a plug-in that does its own WebRTC signaling in a worker. Its folder can import the repository's packages.

import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, type TestContext } from 'vitest';
import { counterOf, startWorkerHarness } from '../swarm/worker-harness.ts';

/** Helpers for the user code, which waits for events and reports what it saw through checks. */
export const ORTC_PRELUDE = `
  import { Device } from 'mediasoup-client';
  import { createHandlerFactory } from 'quilt-swarm/mediasoup';
  const until = async (holds) => { while (!(await holds())) await new Promise((resolve) => setTimeout(resolve, 20)); };
  const count = async (part, name) => [...(await part.getStats()).values()].map((each) => each[name]);
  const flowing = async (part) => { const [before] = await count(part, 'packetsReceived'); await until(async () => (await count(part, 'packetsReceived'))[0] > before + 10); };
  const saw = (user, value) => user.check(true, { [String(value)]: true });
  const messageOf = async (action) => { try { await action(); return 'no error'; } catch (error) { return error.code ?? error.message; } };
`;

/** Call it at the top level of a test file. */
export function ortcRunner(files: Readonly<Record<string, string>>) {
  const scenarioFolder = mkdtempSync(join(tmpdir(), 'quilt-ortc-'));
  symlinkSync(fileURLToPath(new URL('../../../node_modules', import.meta.url)), join(scenarioFolder, 'node_modules'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(scenarioFolder, name), text);
  afterAll(() => rmSync(scenarioFolder, { recursive: true }));
  return async ({ onTestFinished }: TestContext, group: object, variables: object = {}, targets?: object) => {
    const users = { type: 'script', load: { endpoints: 1, shape: [{ step: 1, for: '100s' }] }, ...group };
    const scenario = JSON.stringify({ name: 'ortc', variables, targets, groups: { users } });
    const worker = await startWorkerHarness({ scenario, scenarioFolder, targets: ['127.0.0.1:*'] });
    onTestFinished(() => worker.close());
    const series = () => worker.sent.flatMap((message) => (message.type === 'delta' ? message.series : []));
    const ids = worker.shards.map(({ id }) => `${id}.1`);
    worker.grant(120_000);
    for (const shard of worker.shards) worker.load(shard);
    const ended = async (): Promise<void> => {
      await Promise.all(ids.map((id) => worker.waitForMessage('stopped', (message) => message.ids.includes(id))));
      worker.host.handle({ type: 'flush' });
    };
    return {
      ...worker,
      ended,
      drain(): Promise<void> {
        worker.host.handle({ type: 'stop', ids, graceMs: 10_000, reason: 'drain' });
        return ended();
      },
      saw: () => [...new Set(series().flatMap(({ metric, tags }) => (metric === 'checks' ? (tags.check ?? []) : [])))].sort(),
      causes: () => [...new Set(worker.errors().map(({ side, cause }) => `${side} ${cause}`))].sort(),
      streams: (stream: string, outcome: string) => counterOf(worker.metric('ep_streams', { stream, outcome })),
    };
  };
}
