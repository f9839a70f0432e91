// Tests spot interruption notices against a local mock of the AWS and GCE metadata services, modeled on their
// documentation. In a three-node run, the interrupted node must hand over its shards and leave before the deadline, so
// that the run passes under `--on-node-loss fail`.

import { spawn } from 'node:child_process';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { type InterruptionNotice, type NoticeProvider, watchInterruptionNotices } from '../../../node/adapters/interruption-notice.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, PATIENCE_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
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
  const turns: (() => void)[] = [];
  const stop = watchInterruptionNotices({
    provider,
    environment: (name) => environment[name],
    wallNowMs: () => NOW,
    after(_ms, callback) {
      turns.push(callback);
      return () => turns.splice(turns.indexOf(callback), 1);
    },
    onNotice: (notice) => notices.push(notice),
  });
  /** Waits until the watcher is idle, then triggers its next poll. */
  const again = async (): Promise<void> => {
    await until('the watcher waits for its next poll', () => turns.length > 0);
    turns.shift()?.();
  };
  return { notices, again, stop, turns };
}

describe('a notice', () => {
  it.each<[NoticeProvider, string, InterruptionNotice]>([
    [
      'aws',
      '{"action": "terminate", "time": "2027-01-15T08:01:50Z"}',
      { reason: 'AWS is reclaiming this spot instance (terminate)', remainingMs: 110_000 },
    ],
    ['gce', 'TRUE', { reason: 'Google is reclaiming this spot instance', remainingMs: 30_000 }],
  ])('from %s is reported once', async (vendor, text, notice) => {
    const watched = watch(vendor, { AWS_EC2_METADATA_SERVICE_ENDPOINT: service.url, GCE_METADATA_HOST: service.host });
    await watched.again();
    await watched.again();
    await until('the second poll has finished', () => watched.turns.length > 0);
    expect(watched.notices).toEqual([]);
    service.notice = text;
    await watched.again();
    await until('the notice is reported', () => watched.notices.length > 0);
    expect(watched.notices).toEqual([notice]);
    expect(watched.turns).toEqual([]);
  });

  it.each<NoticeProvider>(['aws', 'gce'])('is not reported when the %s service fails or is unreachable', async (vendor) => {
    service.isBroken = true;
    const broken = watch(vendor, { AWS_EC2_METADATA_SERVICE_ENDPOINT: service.url, GCE_METADATA_HOST: service.host });
    await broken.again();
    const away = watch(vendor, { AWS_EC2_METADATA_SERVICE_ENDPOINT: 'http://127.0.0.1:1', GCE_METADATA_HOST: '127.0.0.1:1' });
    await away.again();
    await until('both wait', () => broken.turns.length > 0 && away.turns.length > 0);
    expect([...broken.notices, ...away.notices]).toEqual([]);
    broken.stop();
    away.stop();
  });
});

describe('a run', () => {
  let kit: SwarmHarness;
  beforeAll(async () => {
    kit = await createSwarmHarness();
  }, PATIENCE_MS);
  afterAll(() => kit.close());

  it('continues without a reclaimed instance', { timeout: PATIENCE_MS * 2 }, async () => {
    const file = kit.scenario('reclaimed', { holdS: 18 });
    const data = join(kit.folder, 'seed');
    const seed = kit.start(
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
    await until('the ticket is printed', () => seed.out().includes('\n'), PATIENCE_MS);
    const ticket = seed.out().split('\n')[0] ?? '';
    const joined = (name: string, ...flags: string[]): Promise<number> => {
      const args = [
        'join',
        ticket,
        '--data',
        join(kit.folder, name),
        '--label',
        `name=${name}`,
        '--cores',
        '0.5',
        '--workers',
        '1',
        ...flags,
      ];
      // The harness's `start` does not accept environment variables.
      const child = spawn(process.execPath, [join(kit.dist, 'quilt-swarm.mjs'), ...args], {
        cwd: kit.folder,
        env: { ...process.env, AWS_EC2_METADATA_SERVICE_ENDPOINT: service.url },
        stdio: 'ignore',
      });
      return new Promise((done) => child.once('close', (code) => done(code ?? -1)));
    };
    const [spot, ...others] = [joined('spot', '--watch-notice', 'aws'), joined('one'), joined('two')];
    const before = await kit.untilStatus(data, 'the full load is running', ({ board }) => board.endpointsActive === 12, true);
    const shards = before.nodes.find(({ name }) => name === 'spot')?.shards ?? 0;
    expect(shards).toBeGreaterThan(0);
    service.notice = '{"action": "terminate", "time": "2040-01-15T08:01:50Z"}';
    expect(await spot).toBe(105);
    await kit.untilStatus(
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
