// Tests the exec endpoint type with real programs: the documented examples against real servers, and programs that
// violate each rule of the protocol. No process may be left behind, whichever side exits.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { startProgram } from '../../node/base/programs/program.ts';
import { linux } from '../support/prerequisites.ts';
import {
  counterOf,
  hasJoined,
  rateOf,
  startWorkerHarness,
  trendOf,
  type WorkerCondition,
  type WorkerHarness,
} from '../support/swarm/worker-harness.ts';
import { usePrograms } from '../support/use-programs.ts';

const examples = fileURLToPath(new URL('../../node/endpoints/examples/', import.meta.url));
const cleanups: (() => Promise<unknown> | unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const causesOf = (harness: WorkerHarness): string[] => [...new Set(harness.errors().map(({ side, cause }) => `${side} ${cause}`))].sort();

async function listen(server: Server): Promise<number> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  cleanups.push(() => server.close());
  return (server.address() as AddressInfo).port;
}

interface Run {
  readonly endpoints?: number;
  readonly forMs?: string;
  readonly gracefulStop?: string;
  readonly variables?: object;
  readonly isDone?: WorkerCondition;
}

async function start(
  behavior: object,
  { endpoints = 1, forMs = '50s', gracefulStop = '10s', variables = {} }: Run = {},
): Promise<WorkerHarness> {
  const group = {
    type: 'exec',
    load: { endpoints, shape: [{ step: endpoints, for: forMs }] },
    gracefulStop,
    behavior: { targets: ['127.0.0.1:9'], ...behavior },
  };
  const targets = (behavior as { targets?: string[] }).targets ?? ['127.0.0.1:9'];
  const harness = await startWorkerHarness({
    scenario: JSON.stringify({ name: 'exec', variables, groups: { programs: group } }),
    targets,
    scenarioFolder: examples,
  });
  cleanups.push(() => harness.close());
  return harness;
}

async function run(behavior: object, { isDone, ...timing }: Run = {}): Promise<WorkerHarness> {
  const harness = await start(behavior, timing);
  await (isDone === undefined ? harness.runAll() : harness.runUntil(isDone));
  return harness;
}

/** Returns the processes whose command line contains the text. */
function processesWith(text: string): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => {
      try {
        return readFileSync(join('/proc', pid, 'cmdline'), 'utf8').includes(text);
      } catch {
        return false;
      }
    })
    .map(Number);
}

describe('examples', () => {
  it('tcp_echo.py: many endpoints in one process', async (context) => {
    usePrograms(context, 'python3');
    const port = await listen(createServer((socket) => socket.on('error', () => {}).pipe(socket)));
    const harness = await run(
      {
        command: ['python3', './tcp_echo.py'],
        settings: { host: '127.0.0.1', port, intervalMs: 100 },
        targets: [`127.0.0.1:${port}`],
        endpointsPerProcess: 10,
        metrics: { echo_rtt: { kind: 'trend', unit: 'ms' }, echo_lines: { kind: 'counter' } },
      },
      { endpoints: 5, isDone: (worker) => hasJoined(5)(worker) && counterOf(worker.metric('echo_lines')) > 25 },
    );
    expect(counterOf(harness.metric('echo_lines'))).toBeGreaterThan(25);
    expect(trendOf(harness.metric('echo_rtt', { group: 'programs' })).count).toBe(counterOf(harness.metric('echo_lines')));
    expect(trendOf(harness.metric('ep_join_duration')).count).toBe(5);
    expect(causesOf(harness)).toEqual([]);
    expect(harness.counts()).toEqual({ started: 5, finished: 5, failed: 0 });
  });

  it('tcp_echo.py: an unreachable target counts as a target error', async (context) => {
    usePrograms(context, 'python3');
    const harness = await run({ command: ['python3', './tcp_echo.py'], settings: { host: '127.0.0.1', port: 1 } });
    expect(causesOf(harness)).toEqual(['target connect-refused']);
    expect(harness.counts()).toEqual({ started: 1, finished: 0, failed: 1 });
  });

  it('probe.sh: one endpoint per process', async (context) => {
    usePrograms(context, 'curl');
    const port = await listen(createHttpServer((_request, response) => response.end('ok')));
    const url = `http://127.0.0.1:${port}/`;
    const metrics = { probe_ms: { kind: 'trend', unit: 'ms' }, probe_ok: { kind: 'rate', unit: 'percent' } };
    const harness = await run(
      { command: ['sh', './probe.sh', url], targets: [url], metrics },
      { endpoints: 2, isDone: ({ metric }) => rateOf(metric('probe_ok')).pass >= 2 },
    );
    expect(rateOf(harness.metric('probe_ok')).pass).toBeGreaterThanOrEqual(2);
    expect(trendOf(harness.metric('probe_ms')).count).toBe(rateOf(harness.metric('probe_ok')).pass);
    expect(causesOf(harness)).toEqual([]);
  });

  it.skipIf(linux.isMissing)(linux.title('sipp_supervisor.py: calls, failures and individual response times'), async (context) => {
    usePrograms(context, 'python3', 'sipp');
    const uas = spawn('sipp', ['-sn', 'uas', '-i', '127.0.0.1', '-p', '15072', '-nostdin'], { stdio: 'ignore' });
    cleanups.push(() => uas.kill('SIGKILL'));
    await expect.poll(() => readFileSync('/proc/net/udp', 'utf8').includes(':3AE0')).toBe(true);
    const metrics = {
      sip_calls: { kind: 'counter' },
      sip_calls_succeeded: { kind: 'counter' },
      sip_calls_failed: { kind: 'counter' },
      sip_calls_active: { kind: 'gauge' },
      sip_response_time: { kind: 'trend', unit: 'ms' },
    };
    const settings = { target: '127.0.0.1:15072', localIp: '127.0.0.1', rate: 50 };
    const timing: Run = { isDone: ({ metric }) => counterOf(metric('sip_calls')) > 50 };
    const harness = await run({ command: ['python3', './sipp_supervisor.py'], targets: ['127.0.0.1:15072'], settings, metrics }, timing);
    const calls = counterOf(harness.metric('sip_calls'));
    expect(calls).toBeGreaterThan(50);
    expect(counterOf(harness.metric('sip_calls_succeeded'))).toBe(calls);
    expect(counterOf(harness.metric('sip_calls_failed'))).toBe(0);
    expect(trendOf(harness.metric('sip_response_time')).count).toBe(calls);
    expect(causesOf(harness)).toEqual([]);
  });
});

/** A one-line shell program that reads `setup`, responds with `ready`, and then runs the script. */
const program = (script: string) => ({ command: ['sh', '-c', `read -r setup; echo '{"type":"ready"}'; read -r start; ${script}`] });

describe('the delivery account of a program', () => {
  const JOINED = { type: 'joined' };
  const ERROR = { type: 'error', side: 'target', cause: 'reset' };
  const stream = 'data';
  const DELIVERED = [
    { type: 'expect', stream },
    { type: 'delivered', stream, value: true },
  ];
  it.each([
    ['joins and ends', [JOINED], 'connection', 'delivered'],
    ['joins and ends after an error', [JOINED, ERROR], 'connection', 'stopped'],
    ['fails to join', [ERROR], 'connection', 'never'],
    ['closes its stream', [...DELIVERED, { type: 'close', stream }], stream, 'delivered'],
    ['ends with an open stream', DELIVERED, stream, 'stopped'],
  ])('that %s', async (_, messages, stream, outcome) => {
    const lines = [...messages, { type: 'done' }].map((message) => `echo '${JSON.stringify({ ...message, endpoint: 0 })}'`);
    const harness = await run(program(`${lines.join('; ')}; read -r exit`));
    expect(counterOf(harness.metric('ep_streams', { stream, outcome }))).toBe(1);
  });
});

describe('a program that violates the protocol', () => {
  const loop = 'while :; do echo \'{"type":"alive"}\'; done';
  it.each([
    ['exits before it is done', program('exit 3'), 'simulator-crashed'],
    ['exits and leaves a child behind', program('sleep 989.1 & exit 3'), 'simulator-crashed'],
    ['does not exist', { command: ['quilt-no-such-program'] }, 'simulator-crashed'],
    ['writes invalid JSON', program('echo hello; sleep 60'), 'simulator-garbage'],
    ['writes an unknown message', program('echo \'{"type":"dance"}\'; sleep 60'), 'simulator-garbage'],
    [
      'writes an unterminated line',
      { ...program('head -c 100000 /dev/zero | tr "\\0" x; sleep 60'), lineBytesMax: 1000 },
      'simulator-garbage',
    ],
    ['writes more lines than allowed', { ...program(loop), linesPerSecondMax: 100 }, 'simulator-flood'],
    ['reports an undeclared metric', program('echo \'{"type":"sample","metric":"what","value":1}\'; sleep 60'), 'simulator-unknown-metric'],
    [
      'reports a fraction instead of true or false',
      { ...program('echo \'{"type":"sample","metric":"ok","value":0.25}\'; sleep 60'), metrics: { ok: { kind: 'rate' } } },
      'simulator-unknown-metric',
    ],
    ['reports an undeclared stream', program('echo \'{"type":"close","endpoint":0,"stream":"data"}\'; sleep 60'), 'simulator-garbage'],
    ['stops sending heartbeats', { ...program('sleep 60'), heartbeat: '300ms' }, 'simulator-silent'],
    ['is never ready', { command: ['sleep', '61'], startTimeout: '300ms' }, 'simulator-silent'],
    ['ignores stop', program('while :; do echo \'{"type":"alive"}\'; sleep 0.2; done'), 'simulator-overstayed'],
  ])('%s', async (_name, behavior, cause) => {
    const harness = await run(behavior, { forMs: cause === 'simulator-overstayed' ? '300ms' : '20s', gracefulStop: '500ms' });
    expect(causesOf(harness)).toEqual([`generator ${cause}`]);
    expect(harness.counts()).toEqual({ started: 1, finished: 0, failed: 1 });
  });
});

describe.skipIf(linux.isMissing)(linux.title('process cleanup'), () => {
  it("kills a program's children along with it", async () => {
    const harness = await start(program('sleep 987.1 & sleep 987.2'), { forMs: '60s' });
    harness.grant(60_000);
    harness.load(harness.shards[0] as NonNullable<(typeof harness.shards)[0]>);
    await expect.poll(() => processesWith('987.').length, { timeout: 5000 }).toBeGreaterThan(1);
    await harness.close();
    await expect.poll(() => processesWith('987.'), { timeout: 5000 }).toEqual([]);
  });

  it('stops programs immediately when the grant expires', async () => {
    const harness = await start(program('sleep 988.1'), { forMs: '60s' });
    harness.grant(700);
    harness.load(harness.shards[0] as NonNullable<(typeof harness.shards)[0]>);
    await expect.poll(() => processesWith('988.').length, { timeout: 5000 }).toBeGreaterThan(0);
    expect(await harness.waitForMessage('stopped')).toMatchObject({ finished: false });
    await expect.poll(() => processesWith('988.'), { timeout: 5000 }).toEqual([]);
  });
});

it.skipIf(linux.isMissing)(linux.title('passes the environment to a program without putting it on a command line'), async () => {
  const script = 'echo "$API_TOKEN $PATH"; command -p cat /proc/$PPID/cmdline';
  const environment = { API_TOKEN: 'MARKER', PATH: '/own' };
  const program = startProgram({ command: ['/bin/sh', '-c', script], environment, folder: tmpdir(), logPath: '', logBytesMax: 0 });
  const [variables, ...parentCommand] = (await program.stdout.toArray()).join('').split('\n');
  expect(variables).toBe('MARKER /own');
  expect(parentCommand.join()).toMatch(/\0/);
  expect(parentCommand.join()).not.toContain('MARKER');
});

it('withholds only the marked secrets of the environment from a program, unless the scenario passes them on', async () => {
  for (const name of ['SHOP_TOKEN', 'OTHER_TOKEN']) vi.stubEnv(name, `MARKER-${name}`);
  cleanups.push(vi.unstubAllEnvs);
  const variables = { shop: { default: 'MARKER-SHOP_TOKEN', secret: true }, otherToken: 'MARKER-OTHER_TOKEN' };
  const script = 'echo "has $(env | grep MARKER- | cut -d= -f1 | sort | xargs)"; read line';
  const harness = await run({ command: ['sh', '-c', script], environment: { GIVEN_TOKEN: '${vars.shop}' } }, { variables });
  expect(harness.errors()[0]?.example).toBe('not JSON: has GIVEN_TOKEN OTHER_TOKEN');
});
