// Tests spot interruption notices against a local mock of the AWS and GCE metadata services, modeled on their
// documentation. In a three-node run, the interrupted node must hand over its shards and leave before the deadline, so
// that the run passes under `--on-node-loss fail`.

import { spawn } from 'node:child_process';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type InterruptionNotice, type NoticeProvider, watchInterruptionNotices } from '../../../node/adapters/interruption-notice.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

/** Mocks both metadata services on one port. `notice` is the response to an interruption query. */
let service: { server: Server; url: string; host: string; notice: string | null; isBroken: boolean; asked: string[] };

function answer(request: IncomingMessage): [number, string] {
  const { method = '', url = '', headers } = request;
  service.asked.push(`${method} ${url}`);
  if (service.isBroken) return [500, 'broken'];
  if (url === '/latest/api/token')
    return method === 'PUT' && Number(headers['x-aws-ec2-metadata-token-ttl-seconds']) > 0 ? [200, 'token-1'] : [405, ''];
  if (url === '/latest/meta-data/spot/instance-action') {
    if (headers['x-aws-ec2-metadata-token'] !== 'token-1') return [401, ''];
    return service.notice === null ? [404, '<html>404</html>'] : [200, service.notice];
  }
  if (url === '/computeMetadata/v1/instance/preempted')
    return headers['metadata-flavor'] === 'Google' ? [200, service.notice ?? 'FALSE'] : [403, ''];
  return [404, ''];
}

beforeEach(async () => {
  const server = createServer((request, response) => {
    const [status, body] = answer(request);
    response.writeHead(status).end(body);
  });
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  service = { server, url: `http://${host}`, host, notice: null, isBroken: false, asked: [] };
});
afterEach(() => {
  service.server.closeAllConnections();
  service.server.close();
});

const NOW = Date.UTC(2027, 0, 15, 8, 0, 0);
function watch(provider: NoticeProvider, environment: Readonly<Record<string, string>>) {
  const notices: InterruptionNotice[] = [];
  const pendingPolls: (() => void)[] = [];
  const stop = watchInterruptionNotices({
    provider,
    environment: (name) => environment[name],
    wallNowMs: () => NOW,
    after(_ms, callback) {
      pendingPolls.push(callback);
      return () => pendingPolls.splice(pendingPolls.indexOf(callback), 1);
    },
    onNotice: (notice) => notices.push(notice),
  });
  /** Waits until the watcher is idle, then triggers its next poll. */
  const pollAgain = async (): Promise<void> => {
    await until('the watcher waits for its next poll', () => pendingPolls.length > 0);
    pendingPolls.shift()?.();
  };
  return { notices, again: pollAgain, stop, turns: pendingPolls };
}

describe('a notice', () => {
  it.each<[NoticeProvider, string, InterruptionNotice]>([
    [
      'aws',
      '{"action": "terminate", "time": "2027-01-15T08:01:50Z"}',
      { reason: 'AWS is reclaiming this spot instance (terminate)', remainingMs: 110_000 },
    ],
    ['gce', 'TRUE', { reason: 'Google is reclaiming this spot instance', remainingMs: 30_000 }],
  ])('from %s is reported once', async (provider, text, notice) => {
    // After a stall, the request's timeout would overtake the one response that has the notice.
    const timeout = vi.spyOn(AbortSignal, 'timeout').mockImplementation(() => new AbortController().signal);
    onTestFinished(() => timeout.mockRestore());
    const watcher = watch(provider, { AWS_EC2_METADATA_SERVICE_ENDPOINT: service.url, GCE_METADATA_HOST: service.host });
    await watcher.again();
    await watcher.again();
    await until('the second poll has finished', () => watcher.turns.length > 0);
    expect(watcher.notices).toEqual([]);
    service.notice = text;
    await watcher.again();
    await until('the notice is reported', () => watcher.notices.length > 0);
    expect(watcher.notices).toEqual([notice]);
    expect(watcher.turns).toEqual([]);
  });

  it.each<NoticeProvider>(['aws', 'gce'])('is not reported when the %s service fails or is unreachable', async (provider) => {
    service.isBroken = true;
    const broken = watch(provider, { AWS_EC2_METADATA_SERVICE_ENDPOINT: service.url, GCE_METADATA_HOST: service.host });
    await broken.again();
    const unreachable = watch(provider, { AWS_EC2_METADATA_SERVICE_ENDPOINT: 'http://127.0.0.1:1', GCE_METADATA_HOST: '127.0.0.1:1' });
    await unreachable.again();
    await until('both wait', () => broken.turns.length > 0 && unreachable.turns.length > 0);
    expect([...broken.notices, ...unreachable.notices]).toEqual([]);
    broken.stop();
    unreachable.stop();
  });
});

describe('a run', () => {
  let harness: SwarmHarness;
  beforeAll(async () => {
    harness = await createSwarmHarness();
  }, SWARM_TIMEOUT_MS);
  afterAll(() => harness.close());

  it('continues without a reclaimed instance', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const file = harness.scenario('reclaimed', { holdS: 18 });
    const data = join(harness.folder, 'seed');
    const seed = harness.start(
      'seed',
      '--expect-nodes',
      '3',
      '--scenario',
      file,
      '--on-node-loss',
      'fail',
      '--data',
      data,
      '--json',
      '--quiet',
    );
    await until('the ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
    const ticket = seed.out().split('\n')[0] ?? '';
    const runNode = (name: string, ...flags: string[]): Promise<number> => {
      const args = ['join', ticket, '--data', join(harness.folder, name), '--label', `name=${name}`, '--cores', '0.5', ...flags];
      // The harness's `start` does not accept environment variables.
      const child = spawn(process.execPath, [join(harness.dist, 'quilt-swarm.mjs'), ...args], {
        cwd: harness.folder,
        env: { ...process.env, AWS_EC2_METADATA_SERVICE_ENDPOINT: service.url },
        stdio: 'ignore',
      });
      return new Promise((done) => child.once('close', (code) => done(code ?? -1)));
    };
    const [spot, ...others] = [runNode('spot', '--watch-interruption', 'aws'), runNode('one'), runNode('two')];
    const before = await harness.untilStatus(data, 'the full load is running', ({ board }) => board.endpointsActive === 12, true);
    const shards = before.nodes.find(({ name }) => name === 'spot')?.shards ?? 0;
    expect(shards).toBeGreaterThan(0);
    service.notice = '{"action": "terminate", "time": "2040-01-15T08:01:50Z"}';
    expect(await spot).toBe(105);
    await harness.untilStatus(
      data,
      'the other nodes run the full load',
      ({ board }) => board.endpointsActive === 12 && board.nodesLive === 2,
      true,
    );
    expectPassed(await seed.ended, seed.out(), seed.err());
    await Promise.all(others);
    const summary = JSON.parse(seed.out().slice(ticket.length)) as Summary;
    expect(summary.run.end).toBe('completed');
    expect(summary.nodes.find(({ name }) => name === 'spot')).toMatchObject({ state: 'left' });
    expect(summary.events.map(({ text }) => text)).toContainEqual(
      `spot is leaving and releases ${shards} shard${shards === 1 ? '' : 's'}: AWS is reclaiming this spot instance (terminate)`,
    );
    expect(summary.integrity.gaps).toEqual([]);
  });
});
