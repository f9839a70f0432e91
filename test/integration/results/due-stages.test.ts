// Tests that each kind of endpoint records a request that times out in the stage in which it was due. The target never responds.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { DUE_STAGE_TAG } from '../../../node/stats/due-stage.ts';
import { startWorkerHarness } from '../../support/swarm/worker-harness.ts';

async function startSilentTarget(type: string): Promise<string> {
  const server =
    type === 'sip'
      ? createSocket('udp4').bind(0, '127.0.0.1')
      : createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it.each([
  [
    'http',
    "timeout: 2s, requests: [{ url: 'http://ADDRESS/' }]",
    ['http_req_failed', 'http_req_duration', 'http_reqs', 'http_req_waiting'],
  ],
  ['hls', "timeout: 2s, url: 'http://ADDRESS/live.m3u8'", ['hls_req_failed', 'hls_req_duration']],
  ['websocket', "connectTimeout: 2s, url: 'ws://ADDRESS/'", ['ws_connect_failed']],
  ['sip', "answerTimeout: 2s, server: 'ADDRESS', call: 'sip:room@ADDRESS'", ['sip_call_failed']],
])('counts a timeout of %s in the stage before the one in which it ends', async (type, behavior, metrics) => {
  const address = await startSilentTarget(type);
  const load = '{ endpoints: 1, shape: [{ step: 100%, for: 1900ms }, { hold: 60s }] }';
  const scenario = `name: stages\ngracefulStop: 1s\ngroups:\n  users: { type: ${type}, load: ${load}, behavior: { ${behavior.replaceAll('ADDRESS', address)} } }`;
  const worker = await startWorkerHarness({ scenario, targets: [address] });
  onTestFinished(() => worker.close());
  await worker.runUntil(() => worker.errors().length > 0);
  const firstStages = metrics.map((name) => worker.recorded.find(({ metric }) => metric === name)?.tags[DUE_STAGE_TAG]);
  expect(firstStages).toEqual(metrics.map(() => '0'));
});
