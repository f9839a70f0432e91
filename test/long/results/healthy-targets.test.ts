// Runs tests against healthy targets that look faulty: black video, a muted room, a rate limiter. Each file declares what
// it expects, so it must pass, and its target must have seen the traffic. Files whose thresholds a short stall would break,
// such as those on MOS or frozen video, do not belong here, because these tests share the machine.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { needFor, needs, type Prerequisite } from '../../support/prerequisites.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { type AudioService, startAudioService } from '../../support/sip/audio-service.ts';
import { startRequestLog } from '../../support/swarm/k6-harness.ts';
import { runScenario } from '../../support/swarm/run-scenario.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const FOLDER = resolve(import.meta.dirname, '../../golden/healthy');
const k6 = needs('k6');
const ffmpeg = needs('ffmpeg');

/** Starts a server that refuses every fourth request for /limited, and does not have /missing. It counts its responses by status. */
async function startShop() {
  const responses: Record<number, number> = {};
  let limitedCount = 0;
  const server = createServer(({ url }, response) => {
    if (url === '/missing') response.statusCode = 404;
    if (url === '/limited' && ++limitedCount % 4 === 0) response.statusCode = 503;
    responses[response.statusCode] = (responses[response.statusCode] ?? 0) + 1;
    response.end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, responses, close: () => server.close().closeAllConnections() };
}

/** Every row gets its own servers. */
interface Servers {
  readonly target: Target;
  readonly web: Awaited<ReturnType<typeof startRequestLog>>;
  readonly shop: Awaited<ReturnType<typeof startShop>>;
  readonly audio: AudioService;
}

interface Row {
  /** Relative to test/golden/healthy. */
  readonly file: string;
  readonly need?: Prerequisite;
  /** Runs the file with this many nodes in the test process, instead of with the built program. */
  readonly nodesInProcess?: number;
  readonly flags: (servers: Servers) => string[];
  /** Returns what the servers saw, which must equal `expected`. */
  readonly traffic: (servers: Servers) => unknown;
  readonly expected: unknown;
}

const variables = (values: Record<string, string | number>): string[] =>
  Object.entries(values).flatMap(([name, value]) => ['-e', `${name}=${value}`]);
const atLeast = (minimum: number): unknown => expect.toSatisfy((count: number) => count >= minimum, `at least ${minimum}`);

/** Long rows come first. */
const ROWS: readonly Row[] = [
  {
    file: 'black-video.yaml',
    need: ffmpeg,
    flags: ({ target }) => variables({ target: target.url }),
    traffic: ({ target }) => ({ connections: target.stats().webrtc.connections.secured, packets: target.stats().webrtc.rtp.out }),
    expected: { connections: 2, packets: atLeast(60) },
  },
  {
    file: 'declined-video.yaml',
    nodesInProcess: 1,
    flags: ({ audio }) => variables({ service: audio.address }),
    traffic: ({ audio }) => audio.calls(),
    expected: Array(2).fill({ offered: ['audio', 'video'], audioPackets: atLeast(250), hasHungUp: true }),
  },
  {
    file: 'muted-room.yaml',
    nodesInProcess: 1,
    flags: ({ audio }) => variables({ service: audio.address }),
    traffic: ({ audio }) => audio.calls(),
    expected: Array(3).fill({ offered: ['audio'], audioPackets: atLeast(250), hasHungUp: true }),
  },
  {
    file: 'rare-404.yaml',
    nodesInProcess: 1,
    flags: ({ shop }) => variables({ service: shop.url }),
    traffic: ({ shop }) => shop.responses,
    expected: { 200: atLeast(200), 404: atLeast(1) },
  },
  {
    file: 'calls-active.yaml',
    nodesInProcess: 2,
    flags: ({ audio }) => variables({ service: audio.address }),
    traffic: ({ audio }) => audio.calls(),
    expected: Array(8).fill({ offered: ['audio'], audioPackets: atLeast(125), hasHungUp: true }),
  },
  {
    file: 'shedding.yaml',
    nodesInProcess: 1,
    flags: ({ shop }) => variables({ service: shop.url }),
    traffic: ({ shop }) => shop.responses,
    expected: { 200: atLeast(30), 503: atLeast(10) },
  },
  {
    file: 'shedding.js',
    nodesInProcess: 1,
    need: k6,
    flags: ({ shop }) => [...variables({ SERVICE: shop.url }), '--target', shop.url],
    traffic: ({ shop }) => shop.responses,
    expected: { 200: atLeast(30), 503: atLeast(10) },
  },
  {
    file: 'default-account.js',
    need: k6,
    flags: ({ web }) => [...variables({ SERVICE: web.url }), '--target', web.url, '--include-system-env-vars=false'],
    traffic: ({ web }) => web.paths,
    expected: Array(6).fill('/accounts/test-account'),
  },
];

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
  // As in a login shell, for default-account.js.
  harness.environment.USER = 'operator';
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

async function expectFilePasses(path: string, flags: readonly string[], nodesInProcess: number | undefined): Promise<void> {
  if (nodesInProcess === undefined) {
    const { code, out, err } = await harness.run('run', path, ...flags, '--json');
    expectPassed(code, out(), err());
  } else {
    const { code, json } = await runScenario(path, { flags, nodes: nodesInProcess });
    expectPassed(code, json);
  }
}

describe('a test of a healthy target', { timeout: 2 * SWARM_TIMEOUT_MS }, () => {
  for (const { file, need = needFor(''), nodesInProcess, flags, traffic, expected } of ROWS) {
    it.skipIf(need.isMissing)(need.title(`passes: ${file}`), async (context) => {
      const [target, web, shop, audio] = await Promise.all([startTarget(), startRequestLog(), startShop(), startAudioService()]);
      context.onTestFinished(async () => void (await Promise.all([target.stop(), web.close(), shop.close(), audio.close()])));
      const servers = { target, web, shop, audio };
      await expectFilePasses(join(FOLDER, file), flags(servers), nodesInProcess);
      expect(traffic(servers)).toEqual(expected);
    });
  }
});

it('stops a run without a terminal on SIGHUP with QUILT_ON_HANGUP=stop', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const web = await startRequestLog();
  onTestFinished(web.close);
  harness.environment.QUILT_ON_HANGUP = 'stop';
  const run = harness.start('run', `${web.url}/`, '--rate', '5', '--for', '10m', '--json');
  await until('the load has begun', () => web.paths.length > 0, SWARM_TIMEOUT_MS);
  run.child.kill('SIGHUP');
  expect(await run.ended, run.err()).toBe(EXIT.stoppedByOperator);
  expect((JSON.parse(run.out()) as Summary).run.end).toBe('stopped');
});
