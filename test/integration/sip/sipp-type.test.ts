// Tests the sipp endpoint type with the real SIPp as both caller and callee: call concurrency, user-supplied XML and
// CSV files, failed calls, and each way in which a process can exit. No process may be left behind.

import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { globSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { freePort } from '../../../tools/lab/ports.ts';
import { needs } from '../../support/prerequisites.ts';
import {
  counterOf,
  hasErrors,
  hasJoined,
  startWorkerHarness,
  trendOf,
  type WorkerCondition,
  type WorkerHarness,
} from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';

const cleanups: (() => Promise<unknown> | unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Starts SIPp as the callee and returns its port once it is bound. */
async function startCallee(...scenario: string[]): Promise<number> {
  const port = await freePort();
  const control = await freePort();
  const addressArgs = ['-i', '127.0.0.1', '-p', String(port), '-cp', String(control), '-ci', '127.0.0.1'];
  const child = spawn('sipp', [...(scenario.length > 0 ? scenario : ['-sn', 'uas']), ...addressArgs, '-nostdin'], { stdio: 'ignore' });
  cleanups.push(() => child.kill('SIGKILL'));
  const hex = `:${port.toString(16).toUpperCase().padStart(4, '0')} `;
  await until('the callee is bound', () => readFileSync('/proc/net/udp', 'utf8').includes(hex), 5000);
  return port;
}

const createFolderWith = (files: Readonly<Record<string, string>>): string => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-sipp-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return folder;
};

interface Run {
  readonly endpoints?: number;
  readonly shape?: readonly object[];
  readonly gracefulStop?: string;
  readonly folder?: string;
  readonly isDone?: WorkerCondition;
}

async function start(
  port: number,
  behavior: object,
  { endpoints = 1, shape, gracefulStop = '5s', folder }: Run = {},
): Promise<WorkerHarness> {
  const calls = {
    type: 'sipp',
    load: { endpoints, shape: shape ?? [{ step: endpoints, for: '50s' }] },
    gracefulStop,
    behavior: { server: `127.0.0.1:${port}`, localIp: '127.0.0.1', calls: { length: '200ms' }, ...behavior },
  };
  const scenario = JSON.stringify({ name: 'sipp', groups: { calls } });
  const harness = await startWorkerHarness({
    scenario,
    targets: [`127.0.0.1:${port}`],
    ...(folder === undefined ? {} : { scenarioFolder: folder }),
  });
  cleanups.push(() => harness.close());
  return harness;
}

async function run(port: number, behavior: object, { isDone, ...runOptions }: Run = {}): Promise<WorkerHarness> {
  const harness = await start(port, behavior, runOptions);
  await (isDone === undefined ? harness.runAll() : harness.runUntil(isDone));
  return harness;
}

const causesOf = (harness: WorkerHarness): string[] => [...new Set(harness.errors().map(({ side, cause }) => `${side} ${cause}`))].sort();
const examplesOf = (harness: WorkerHarness): string =>
  harness
    .errors()
    .map(({ example }) => example)
    .join('\n');
const foldersOf = (harness: WorkerHarness): string[] => readdirSync(harness.workFolder).filter((name) => name.startsWith('sipp-'));
const sumOf = (harness: WorkerHarness, ...names: string[]): number => names.reduce((sum, name) => sum + counterOf(harness.metric(name)), 0);
const activeCallsOf = (harness: WorkerHarness): { last: number; max: number } => {
  const levels = harness.sent
    .flatMap((message) => (message.type === 'delta' ? message.series : []))
    .flatMap(({ metric, data }) => (metric === 'sipp_calls_active' && data.kind === 'gauge' ? [data] : []));
  return { last: levels.at(-1)?.last ?? -1, max: Math.max(0, ...levels.map(({ max }) => max)) };
};

/** Returns the call rate that each process last reported as its target, in ascending order. */
const targetRatesOf = (harness: WorkerHarness): number[] =>
  globSync(`${harness.workFolder}/sipp-*/statistics.csv`)
    .map((path) => {
      const [header = [], ...rows] = readFileSync(path, 'utf8')
        .trim()
        .split('\n')
        .map((line) => line.split(';'));
      return Number(rows.at(-1)?.[header.indexOf('TargetRate')]);
    })
    .sort((a, b) => a - b);

/** Returns the PIDs of this test's processes, identified by the server address in their command lines. */
function processesTo(port: number): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => {
      try {
        return readFileSync(join('/proc', pid, 'cmdline'), 'utf8')
          .split('\0')
          .includes(`127.0.0.1:${port}`);
      } catch {
        return false;
      }
    })
    .map(Number);
}

const uac = (steps: string): string => `<?xml version="1.0" encoding="UTF-8"?><scenario name="own">
<send retrans="200"><![CDATA[
OPTIONS sip:[service]@[remote_ip]:[remote_port] SIP/2.0
Via: SIP/2.0/[transport] [local_ip]:[local_port];branch=[branch]
From: <sip:[field0]@[local_ip]>;tag=[call_number]
To: <sip:[service]@[remote_ip]>
Call-ID: [call_id]
CSeq: 1 OPTIONS
Contact: <sip:[field0]@[local_ip]:[local_port]>
Subject: [room]
Content-Length: 0

]]></send>${steps}</scenario>`;

/** Responds to requests from ann or bob whose subject contains "blue". */
const UAS_XML = `<?xml version="1.0" encoding="UTF-8"?><scenario name="answer">
<recv request="OPTIONS"><action>
<ereg regexp="sip:(ann|bob)@" search_in="hdr" header="From:" check_it="true" assign_to="1"/>
<ereg regexp="blue" search_in="hdr" header="Subject:" check_it="true" assign_to="2"/>
</action></recv><Reference variables="1,2"/>
<send><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_From:]
[last_To:];tag=[call_number]
[last_Call-ID:]
[last_CSeq:]
Content-Length: 0

]]></send></scenario>`;

const sipp = needs('sipp');
describe.skipIf(sipp.isMissing)(sipp.title('calls'), () => {
  it('run concurrently, one per endpoint, in one process, and are all counted', async () => {
    const port = await startCallee();
    const harness = await start(port, {}, { endpoints: 2 });
    const startMs = harness.nowMs();
    const scaleTo = (endpoints: number): void =>
      harness.host.handle({ type: 'scale', scale: { group: '*', factor: endpoints / 2, atMs: harness.nowMs() - startMs } });
    const stop = await harness.startUntil(hasJoined(2));
    scaleTo(6);
    await harness.waitUntil(() => hasJoined(6)(harness) && activeCallsOf(harness).max >= 6 && sumOf(harness, 'sipp_calls') > 20);
    scaleTo(1);
    await harness.waitUntil(({ counts }) => counts().finished >= 5);
    await stop();
    const calls = sumOf(harness, 'sipp_calls');
    expect(calls).toBeGreaterThan(20);
    expect(sumOf(harness, 'sipp_calls_succeeded')).toBe(calls);
    expect(sumOf(harness, 'sipp_calls_cut', 'sipp_calls_failed')).toBe(0);
    expect(trendOf(harness.metric('sipp_response_time', { timer: '1' })).count).toBe(calls);
    expect(trendOf(harness.metric('sipp_call_length')).min).toBeGreaterThan(150);
    expect(activeCallsOf(harness)).toEqual({ last: 0, max: 6 });
    expect(trendOf(harness.metric('ep_join_duration')).count).toBe(6);
    expect(causesOf(harness)).toEqual([]);
    expect(harness.counts()).toEqual({ started: 6, finished: 6, failed: 0 });
    expect(foldersOf(harness)).toHaveLength(1);
    expect(processesTo(port)).toEqual([]);
  });

  it('are placed at a per-endpoint rate across several processes', async () => {
    const port = await startCallee();
    const behavior = { calls: { rate: 4, length: '50ms' }, endpointsPerProcess: 2 };
    const harness = await start(port, behavior, { endpoints: 5 });
    const startMs = harness.nowMs();
    const stop = await harness.startUntil(() => hasJoined(5)(harness) && sumOf(harness, 'sipp_calls') > 30);
    await expect.poll(() => targetRatesOf(harness)).toEqual([4, 8, 8]);
    await stop();
    const elapsedS = (harness.nowMs() - startMs) / 1000;
    expect(foldersOf(harness)).toHaveLength(3);
    const calls = sumOf(harness, 'sipp_calls');
    expect(calls).toBeGreaterThan(30);
    // Each endpoint may place its first call at once.
    expect(calls).toBeLessThanOrEqual(5 * (1 + 4 * elapsedS));
    expect(sumOf(harness, 'sipp_calls_succeeded')).toBe(calls);
    expect(harness.counts()).toEqual({ started: 5, finished: 5, failed: 0 });
  });

  it('follow user-supplied XML and CSV files, with keys', async () => {
    const uacXml = uac('<recv response="200"/>');
    const folder = createFolderWith({ 'ask.xml': uacXml, 'answer.xml': UAS_XML, 'users.csv': 'SEQUENTIAL\nann;\nbob;\n' });
    const port = await startCallee('-sf', join(folder, 'answer.xml'));
    const behavior = { scenario: './ask.xml', inject: ['./users.csv'], keys: { room: 'blue-${endpoint.id}' }, calls: { rate: 10 } };
    const harness = await run(port, behavior, {
      endpoints: 2,
      folder,
      isDone: (worker) => hasJoined(2)(worker) && sumOf(worker, 'sipp_calls_succeeded') > 10,
    });
    // Without a response timer in the XML, an endpoint counts as joined after a completed call.
    expect(sumOf(harness, 'sipp_calls_succeeded')).toBeGreaterThan(10);
    expect(trendOf(harness.metric('ep_join_duration')).count).toBe(2);
    expect(trendOf(harness.metric('sipp_response_time')).count).toBe(0);
    // The key differs per endpoint, so each endpoint has its own process.
    expect(foldersOf(harness)).toHaveLength(2);
    expect(causesOf(harness)).toEqual([]);
  });

  it.each(['MARKER-plain', 'MARKER "a b" ë&<'])('authenticate with the password %s, which is on no command line', async (password) => {
    const server = createSocket('udp4');
    cleanups.push(() => server.close());
    const authorized = Promise.withResolvers<string>();
    server.on('message', (bytes, from) => {
      const request = String(bytes);
      if (request.includes('Authorization:')) return authorized.resolve(request);
      const challenge = 'WWW-Authenticate: Digest realm="r", nonce="n"\r\nContent-Length';
      server.send(request.replace(/^.*/, 'SIP/2.0 401 Unauthorized').replace('Content-Length', challenge), from.port, from.address);
    });
    await once(server.bind(0, '127.0.0.1'), 'listening');
    const { port } = server.address();
    const again = /<send.*<\/send>/s.exec(uac(''))?.[0].replace('Subject: [room]', 'Subject: [pin]\n[authentication]');
    const xml = uac(`<recv response="401" auth="true"/>${again}<recv response="200"/>`);
    const folder = createFolderWith({ 'ask.xml': xml, 'users.csv': 'SEQUENTIAL\nann;\n' });
    const behavior = {
      scenario: './ask.xml',
      inject: ['./users.csv'],
      keys: { room: 'a', pin: 'MARKER[1]' },
      auth: { user: 'ann', password },
    };
    // The folder is relative, as a run folder usually is, although SIPp runs in a folder of its own.
    const harness = await start(port, behavior, { folder: relative('.', folder), shape: [{ step: 1, for: '1m' }] });
    void harness.runAll().catch(() => {});
    const request = await authorized.promise;
    const md5 = (text: string): string => createHash('md5').update(text).digest('hex');
    const uri = /uri="([^"]+)"/.exec(request)?.[1];
    expect(request).toContain(`response="${md5(`${md5(`ann:r:${password}`)}:n:${md5(`OPTIONS:${uri}`)}`)}"`);
    expect(request).toContain('Subject: MARKER[1]\r\n');
    const commandLines = processesTo(port).map((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8'));
    expect(commandLines.join()).toContain('-au\0ann');
    expect(commandLines.join()).not.toContain('MARKER');
    expect(readdirSync(harness.workFolder, { recursive: true }).join()).not.toContain('inject');
    await harness.close();
    await expect.poll(() => readdirSync(folder).sort()).toEqual(['ask.xml', 'users.csv']);
  });

  it("that fail are attributed to the target, with SIPp's reason", async () => {
    const port = await startCallee();
    const folder = createFolderWith({ 'ask.xml': uac('<recv response="486"/>').replaceAll('[field0]', 'x') });
    const harness = await run(
      port,
      { scenario: './ask.xml', keys: { room: 'blue' }, timeouts: { receive: '300ms' } },
      { folder, isDone: (worker) => sumOf(worker, 'sipp_calls_failed') > 2 },
    );
    expect(counterOf(harness.metric('sipp_calls_failed', { cause: 'receive-timeout' }))).toBeGreaterThan(2);
    expect(causesOf(harness)).toEqual(['target receive-timeout']);
    expect(harness.counts()).toEqual({ started: 1, finished: 0, failed: 1 });
  });

  it('that are rejected report the response, and log it without secrets', async () => {
    const answer = ['SIP/2.0 503 Overloaded', '[last_Via:]', '[last_From:]', '[last_To:];tag=1', '[last_Call-ID:]', '[last_CSeq:]'];
    const send = `<send><![CDATA[\n${[...answer, 'Warning: 399 pbx "MARKER-PASSWORD"', 'Content-Length: 0'].join('\n')}\n\n]]></send>`;
    const folder = createFolderWith({
      'busy.xml': `<?xml version="1.0" encoding="UTF-8"?><scenario name="busy"><recv request="INVITE"/>${send}<recv request="ACK"/></scenario>`,
    });
    const harness = await run(
      await startCallee('-sf', join(folder, 'busy.xml')),
      { auth: { user: 'ann', password: 'MARKER-PASSWORD' } },
      { isDone: hasErrors(1) },
    );
    expect(causesOf(harness)).toEqual(['target unexpected-message']);
    expect(examplesOf(harness)).toContain('503 Overloaded, in response to a SIPp call to 127.0.0.1');
    const logs = globSync(`${harness.workFolder}/*/*`).map((path) => readFileSync(path, 'utf8'));
    expect(logs.join('')).toContain('Warning: 399 pbx "..."');
    const { examples } = await harness.waitForMessage('examples', (message) => message.examples[0]?.reason.kind === 'error');
    expect(logs.join('')).toContain(`Call-ID: ${examples[0]?.identifiers[0]?.value}`);
    expect(logs.join('')).not.toContain('MARKER');
  });

  it('that outlast the graceful stop are cut', async () => {
    const port = await startCallee();
    const harness = await run(
      port,
      { calls: { length: '60s' } },
      { endpoints: 3, gracefulStop: '1s', isDone: (worker) => activeCallsOf(worker).max >= 3 },
    );
    expect(sumOf(harness, 'sipp_calls_cut')).toBe(3);
    expect(activeCallsOf(harness)).toEqual({ last: 0, max: 3 });
    expect(causesOf(harness)).toEqual([]);
    expect(processesTo(port)).toEqual([]);
  });
});

describe.skipIf(sipp.isMissing)(sipp.title('a process that exits unexpectedly'), () => {
  it.each([
    ['invalid XML', '<scenario><bad/></scenario>', {}, /bad\.xml|bad/],
    ['an unknown SIPp argument', uac(''), { inject: ['./users.csv'], args: ['-quilt', '1'] }, /-quilt/],
  ])('is a generator error for %s', async (_name, xml, overrides, example) => {
    const harness = await run(
      9,
      { scenario: './bad.xml', ...overrides },
      { folder: createFolderWith({ 'bad.xml': xml, 'users.csv': 'SEQUENTIAL\nann;one\n' }) },
    );
    expect(causesOf(harness)).toEqual(['generator simulator-crashed']);
    expect(examplesOf(harness)).toMatch(example);
  });

  it('is a target error when the target refuses connections', async () => {
    const harness = await run(await freePort(), { transport: 't1' }, { endpoints: 2 });
    expect(causesOf(harness)).toEqual(['target connect-refused']);
    expect(harness.counts()).toEqual({ started: 2, finished: 0, failed: 2 });
  });

  it('is a generator error when it is killed', async () => {
    const port = await startCallee();
    const harness = await start(port, {}, { shape: [{ step: 1, for: '30s' }] });
    harness.grant(60_000);
    harness.load(harness.shards[0] as NonNullable<(typeof harness.shards)[0]>);
    await expect.poll(() => sumOf(harness, 'sipp_calls_succeeded'), { timeout: 10_000 }).toBeGreaterThan(0);
    const pids = processesTo(port).filter((pid) => readFileSync(`/proc/${pid}/comm`, 'utf8') === 'sipp\n');
    expect(pids).toHaveLength(1);
    for (const pid of pids) process.kill(pid, 'SIGSEGV');
    await until('the exit is reported', () => causesOf(harness).length > 0, 5000);
    expect(causesOf(harness)).toEqual(['generator simulator-crashed']);
  });
});

describe.skipIf(sipp.isMissing)(sipp.title('nothing is left behind'), () => {
  it('when the worker closes in the middle of calls to a silent target', async () => {
    const sockets = new Set<Socket>();
    const server = createServer((socket) => sockets.add(socket.on('error', () => {}))).listen(0, '127.0.0.1');
    await once(server, 'listening');
    cleanups.push(() => server.close());
    const { port } = server.address() as { port: number };
    const harness = await start(port, { transport: 't1' }, { endpoints: 3, shape: [{ step: 3, for: '30s' }] });
    harness.grant(60_000);
    harness.load(harness.shards[0] as NonNullable<(typeof harness.shards)[0]>);
    await expect.poll(() => sockets.size, { timeout: 10_000 }).toBeGreaterThan(0);
    expect(processesTo(port).length).toBeGreaterThan(0);
    await harness.close();
    await until('no process is left', () => processesTo(port).length === 0, 5000);
  });

  it('when the grant expires', async () => {
    const port = await startCallee();
    const harness = await start(port, {}, { endpoints: 2, shape: [{ step: 2, for: '30s' }] });
    harness.grant(900);
    harness.load(harness.shards[0] as NonNullable<(typeof harness.shards)[0]>);
    expect(await harness.waitForMessage('stopped')).toMatchObject({ finished: false });
    await until('no process is left', () => processesTo(port).length === 0, 5000);
  });
});
