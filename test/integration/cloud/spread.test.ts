// Tests peer-to-peer distribution of the program bundle with real python3 processes on loopback addresses, the real
// seed, and a proxy between them that counts and interferes. It checks bytes and files, not timing: the seed sends far
// less than one copy per instance even if peers lie or die, unauthorized clients get nothing, and an impossible
// download fails so that the boot script can fall back.

import { type ChildProcess, spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request as httpRequest, type Server } from 'node:http';
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { type BundleServer, serveBundle } from '../../../bootstrap/bundle/server.ts';
import type { TrackerResponse } from '../../../bootstrap/bundle/tracker.ts';
import { needs } from '../../support/prerequisites.ts';
import { lowerTestPriority } from '../../support/test-priority.ts';
import { until } from '../../support/until.ts';

const python = needs('python3');
const script = resolve(import.meta.dirname, '../../../bootstrap/bundle/spread.py');
const TOKEN = 'a1b2c3d4e5f6a7b8';
const BLOCKS = 12;
const bytes = randomBytes(BLOCKS * 1024 * 1024 - 1000);
const sha256 = createHash('sha256').update(bytes).digest('hex');

let folder: string;
let seed: BundleServer;
let started: ChildProcess[];
let servers: Server[];

async function startSeed(instances: number): Promise<void> {
  const path = join(folder, 'program.tar.gz');
  writeFileSync(path, bytes);
  const served = await serveBundle({
    bundle: { path, sha256, sizeBytes: bytes.length },
    host: '127.0.0.1',
    port: 0,
    token: TOKEN,
    machines: instances,
  });
  if (!served.ok) throw new Error('not served');
  seed = served.value;
}

interface SeedProxy {
  readonly port: number;
  /** Blocks that an instance has received completely. */
  readonly given: Set<string>;
  /** Number of reports by instance. */
  readonly reports: ReadonlyMap<string, number>;
  close(): void;
}

/**
 * Starts a proxy to the seed. `mayServe` is checked before each block is served, and `onDelivered` is called once the
 * client has all of it.
 */
async function startProxy(mayServe: () => boolean, onDelivered: (proxy: SeedProxy) => void): Promise<SeedProxy> {
  const given = new Set<string>();
  const reports = new Map<string, number>();
  const server = createServer((request, response) => {
    const block = request.url?.split('/block/')[1];
    if (request.method === 'POST')
      request.once('data', (text) => {
        const { id } = JSON.parse(text);
        reports.set(id, (reports.get(id) ?? 0) + 1);
      });
    if (block !== undefined && (given.has(block) || !mayServe())) return void response.writeHead(404).end();
    const { url: path, method, headers } = request;
    const upstreamRequest = httpRequest({ port: seed.port, host: '127.0.0.1', path, method, headers }, (upstreamResponse) => {
      // The upstream headers describe the upstream connection, so they are not forwarded.
      response.writeHead(upstreamResponse.statusCode ?? 500);
      upstreamResponse.pipe(response);
      if (block === undefined) return;
      request.socket.on('close', () => {
        given.add(block);
        onDelivered(proxy);
      });
    });
    upstreamRequest.on('error', () => response.destroy());
    request.pipe(upstreamRequest);
  });
  const proxy: SeedProxy = {
    port: await listen(server),
    given,
    reports,
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
  return proxy;
}

async function listen(server: Server): Promise<number> {
  servers.push(server);
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  return (server.address() as AddressInfo).port;
}

interface ProcessResult {
  readonly code: number | null;
  readonly output: string;
}

interface BootedInstance {
  readonly child: ChildProcess;
  readonly path: string;
  readonly ended: Promise<ProcessResult>;
}

/** A `listen` of null means that the instance serves no peers. */
function boot(index: number, changes: { port?: number; blocks?: string; listen?: string | null } = {}): BootedInstance {
  const path = join(folder, `machine-${index}`);
  const { port = seed.port, blocks = seed.spread.blocksSha256, listen: listenAddress = `127.0.0.${index + 2}:4001` } = changes;
  const args = [
    '--seed',
    `http://127.0.0.1:${port}/${TOKEN}`,
    '--blocks',
    blocks,
    '--out',
    path,
    ...(listenAddress === null ? [] : ['--listen', listenAddress]),
  ];
  const child = spawn('python3', ['-I', '-B', script, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  started.push(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text) => {
      output += text;
    });
  return { child, path, ended: new Promise((done) => child.on('close', (code) => done({ code, output }))) };
}

/** Asserts that each instance exited successfully and has the bundle. */
async function expectAllHaveBundle(instances: readonly BootedInstance[]): Promise<string> {
  const ended = await Promise.all(instances.map(({ ended }) => ended));
  expect(ended.map(({ code, output }) => (code === 0 ? 'well' : output))).toEqual(instances.map(() => 'well'));
  for (const { path } of instances) expect(createHash('sha256').update(readFileSync(path)).digest('hex')).toBe(sha256);
  return ended.map(({ output }) => output).join('');
}

const report = async (port: number, changes: Record<string, unknown>): Promise<TrackerResponse> => {
  const emptyBitmap = '00'.repeat(Math.ceil(BLOCKS / 8));
  const body = JSON.stringify({ id: 'e'.repeat(32), port: null, host: null, have: emptyBitmap, taking: [], avoid: [], ...changes });
  return (await fetch(`http://127.0.0.1:${port}/${TOKEN}/peers`, { method: 'POST', body })).json() as Promise<TrackerResponse>;
};
/** The bitmap of all blocks, as an instance reports it. */
const FULL_BITMAP = Buffer.from([0xff, (1 << (BLOCKS - 8)) - 1]).toString('hex');

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-spread-'));
  started = [];
  servers = [];
});
afterEach(async () => {
  for (const child of started) child.kill('SIGKILL');
  for (const server of servers) {
    server.close();
    server.closeAllConnections();
  }
  await seed.close();
  rmSync(folder, { recursive: true, force: true });
});

lowerTestPriority();
describe.skipIf(python.isMissing)(python.title('peer-to-peer bundle distribution'), { timeout: 60_000 }, () => {
  it('reaches six instances while the seed sends far fewer than six copies', async () => {
    await startSeed(6);
    await expectAllHaveBundle(Array.from({ length: 6 }, (_, index) => boot(index)));
    expect(seed.counters().served).toBe(0);
    expect(seed.counters().bytes).toBeGreaterThanOrEqual(bytes.length);
    expect(seed.counters().bytes).toBeLessThan(2 * bytes.length);
    // No temporary files remain.
    expect(readdirSync(folder).sort()).toEqual([...Array.from({ length: 6 }, (_, index) => `machine-${index}`), 'program.tar.gz']);
  });

  it('reaches instances that accept no connections', async () => {
    await startSeed(3);
    await expectAllHaveBundle([boot(0), boot(1, { listen: null }), boot(2, { listen: null })]);
  });

  it('completes if the seed disappears after sending one copy', async () => {
    await startSeed(6);
    let haveAllArrived = false;
    // Serve no block until the tracker has introduced all instances to each other.
    const proxy = await startProxy(
      () => haveAllArrived,
      ({ given, close }) => {
        if (given.size === BLOCKS) close();
      },
    );
    const instances = Array.from({ length: 6 }, (_, index) => boot(index, { port: proxy.port }));
    await until('all six report', async () => (await report(seed.port, {})).peers.length === 6);
    const before = new Map(proxy.reports);
    // The response to the second-to-last report listed all other peers.
    await until('all instances know each other', () => [...proxy.reports].every(([id, count]) => count >= (before.get(id) ?? 0) + 2));
    haveAllArrived = true;
    const output = await expectAllHaveBundle(instances);
    expect(output).toContain('cannot reach the tracker');
    expect(seed.counters().bytes).toBe(bytes.length);
  });

  it('completes if an instance is killed halfway', async () => {
    await startSeed(5);
    // The instance that will be killed gets only half of the blocks. The others know it as a peer, and start with its
    // blocks.
    const halfProxy = await startProxy(
      () => halfProxy.given.size < BLOCKS / 2,
      () => {},
    );
    const killedInstance = boot(5, { port: halfProxy.port });
    await until('it has half', () => halfProxy.given.size >= BLOCKS / 2);
    const proxy = await startProxy(
      () => proxy.reports.size === 5 && (killedInstance.child.killed || killedInstance.child.kill('SIGKILL')),
      // Lost blocks may be requested again.
      () => proxy.given.clear(),
    );
    await expectAllHaveBundle(Array.from({ length: 5 }, (_, index) => boot(index, { port: proxy.port })));
    expect(await killedInstance.ended).toMatchObject({ code: null });
    expect(seed.counters().bytes).toBeLessThan(3 * bytes.length);
  });

  it('yields the correct file if a peer sends corrupt data for every block', async () => {
    await startSeed(3);
    let corruptResponses = 0;
    const corruptPeer = createServer((_request, response) => {
      corruptResponses += 1;
      response.end(Buffer.alloc(1024 * 1024, 7));
    });
    await report(seed.port, { host: '127.0.0.1', port: await listen(corruptPeer), have: FULL_BITMAP });
    const output = await expectAllHaveBundle([boot(0), boot(1), boot(2)]);
    expect(output).toMatch(/127\.0\.0\.1:\d+ sent a corrupt block \d+ and is banned/);
    // Each instance makes at most two concurrent requests to a peer before banning it.
    expect(corruptResponses).toBeLessThanOrEqual(6);
  });

  it('yields the correct file if a peer that advertises all blocks sends nothing or an endless response', async () => {
    await startSeed(3);
    const silent = createServer((_request, response) => response.destroy());
    const endless = createServer((_request, response) => {
      const more = (): void => {
        while (response.write(Buffer.alloc(64 * 1024)));
        response.once('drain', more);
      };
      more();
    });
    for (const [index, server] of [silent, endless].entries())
      await report(seed.port, { id: `${index}`.repeat(32), host: '127.0.0.1', port: await listen(server), have: FULL_BITMAP });
    await expectAllHaveBundle([boot(0), boot(1), boot(2)]);
  });
});

/** Sends raw bytes and returns everything received until the server closes the connection. */
const sendRaw = (host: string, text: string): Promise<string> =>
  new Promise((done) => {
    let received = '';
    const socket = connect(4001, host, () => socket.write(text));
    socket.on('data', (part) => {
      received += part.toString('latin1');
    });
    socket.on('error', () => {}).on('close', () => done(received));
  });

describe.skipIf(python.isMissing)(python.title('an instance that serves blocks'), { timeout: 60_000 }, () => {
  it('serves blocks only under the token path, and releases its port', async () => {
    await startSeed(2);
    const { path, ended } = boot(0);
    await until('it has all', () => existsSync(path));
    const host = '127.0.0.2';
    const invalidRequests = [
      `GET /${TOKEN}/../../../../etc/passwd HTTP/1.1\r\n\r\n`,
      `GET /${TOKEN}/block/../../etc/passwd HTTP/1.1\r\n\r\n`,
      `GET /${TOKEN}/block/%2e%2e/1 HTTP/1.1\r\n\r\n`,
      `GET /${TOKEN}/block/${BLOCKS} HTTP/1.1\r\n\r\n`,
      `GET /${TOKEN}/block/-1 HTTP/1.1\r\n\r\n`,
      `GET /${TOKEN}/block/999999999999 HTTP/1.1\r\n\r\n`,
      `GET /${TOKEN}x/block/0 HTTP/1.1\r\n\r\n`,
      'GET /wrongwrongwrongwrong/block/0 HTTP/1.1\r\n\r\n',
      `POST /${TOKEN}/block/0 HTTP/1.1\r\n\r\n`,
      `GET /${TOKEN}/block/0\r\n\r\n`,
      '\0\xff\r\n\r\n',
    ];
    for (const text of invalidRequests)
      expect({ text, answer: await sendRaw(host, text) }).toMatchObject({ answer: expect.stringMatching(/^HTTP\/1.0 404 /) });
    // An oversized request closes the connection without a response.
    expect(await sendRaw(host, `GET /${TOKEN}/block/0 HTTP/1.1\r\nx: ${'y'.repeat(100_000)}\r\n\r\n`)).not.toContain('200');
    const lastBlock = await fetch(`http://${host}:4001/${TOKEN}/block/${BLOCKS - 1}`);
    expect(Buffer.from(await lastBlock.arrayBuffer())).toEqual(bytes.subarray((BLOCKS - 1) * 1024 * 1024));
    expect(await (await fetch(`http://${host}:4001/${TOKEN}/have`)).text()).toBe(FULL_BITMAP);
    // Once the second instance is complete too, this one is no longer needed.
    await report(seed.port, { have: FULL_BITMAP });
    expect(await ended).toMatchObject({ code: 0 });
    const next = createTcpServer();
    await new Promise<void>((done, failed) => next.once('error', failed).listen(4001, host, done));
    next.close();
  });

  it('keeps serving while idle clients hold connections open', async () => {
    await startSeed(2);
    const { path } = boot(0);
    await until('it has all', () => existsSync(path));
    const idleSockets = Array.from({ length: 40 }, () => connect(4001, '127.0.0.2').on('error', () => {}));
    const response = await fetch(`http://127.0.0.2:4001/${TOKEN}/block/0`);
    expect((await response.arrayBuffer()).byteLength).toBe(1024 * 1024);
    for (const socket of idleSockets) socket.destroy();
  });
});

describe.skipIf(python.isMissing)(python.title('a download that cannot succeed'), { timeout: 60_000 }, () => {
  it.each([
    ['the port is in use', async () => ({ listen: `127.0.0.1:${await listen(createServer())}` }), 'Address already in use'],
    ['there is no seed', async () => ({ port: 9 }), 'Connection refused'],
    ['the block list has the wrong hash', async () => ({ blocks: '0'.repeat(64) }), 'does not have the expected hash'],
    ['the listen address is invalid', async () => ({ listen: 'nowhere' }), 'ValueError'],
  ])('fails and leaves no file: %s', async (_what, changes, expectedText) => {
    await startSeed(1);
    expect(await boot(0, await changes()).ended).toMatchObject({ code: 1, output: expect.stringContaining(expectedText) });
    expect(readdirSync(folder)).toEqual(['program.tar.gz']);
  });

  it('rejects invalid and oversized reports', async () => {
    await startSeed(1);
    const post = async (path: string, body: string) =>
      (await fetch(`http://127.0.0.1:${seed.port}/${path}`, { method: 'POST', body }).catch(() => ({ status: 'cut' }))).status;
    expect(await post(`${TOKEN}/peers`, '{}')).toBe(400);
    expect(await post('wrongwrongwrongwrong/peers', '{}')).toBe(404);
    expect(await post(`${TOKEN}/blocks`, '{}')).toBe(404);
    expect(await post(`${TOKEN}/peers`, 'x'.repeat(1_000_000))).toBe('cut');
  });
});
