// Runs groups of `websocket` endpoints against the real SockJS and Socket.IO servers. Everything ends with the test.

import { onTestFinished } from 'vitest';
import { type MessageServerOptions, startMessageServer } from '../../../tools/lab/web/message-server.ts';
import { startWorkerHarness, trendOf, type WorkerCondition, type WorkerHarness } from '../swarm/worker-harness.ts';

export async function serveMessages(options?: MessageServerOptions): ReturnType<typeof startMessageServer> {
  const server = await startMessageServer(options);
  onTestFinished(server.close);
  return server;
}

/** `behaviors` has one entry for each group. */
export async function socketGroups(
  behaviors: Readonly<Record<string, object>>,
  endpoints = 1,
  nowMs?: () => number,
): Promise<WorkerHarness> {
  const load = { endpoints, shape: [{ step: '100%', for: '50s' }] };
  const groups = Object.entries(behaviors).map(([name, behavior]) => [name, { type: 'websocket', load, gracefulStop: '20s', behavior }]);
  const scenario = JSON.stringify({ name: 'sockets', groups: Object.fromEntries(groups) });
  const worker = await startWorkerHarness({ scenario, targets: ['127.0.0.1:*'], nowMs });
  onTestFinished(() => worker.close());
  return worker;
}

export const eachGroupHas =
  (samples: number, trend: string, tags: Record<string, string> = {}): WorkerCondition =>
  ({ scenario, metric }) =>
    scenario.groups.every(({ name }) => trendOf(metric(trend, { group: name, ...tags })).count >= samples);

export const causesOf = ({ errors }: WorkerHarness): string[] =>
  [...new Set(errors().map(({ group, cause }) => `${group}: ${cause}`))].sort();
