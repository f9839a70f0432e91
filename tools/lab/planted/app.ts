// One app server of the planted-causes lab: `app.ts NAME DATA_ADDRESS LOG_FILE warm|cold`. It serves four requests from
// PostgreSQL, Redis and RabbitMQ, logs each, and exposes Prometheus metrics. Each line on stdin is the JSON of AppBugs.

import { randomInt } from 'node:crypto';
import { closeSync, createWriteStream, openSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { getHeapStatistics } from 'node:v8';
import { createClient } from '@redis/client';
import { type ConfirmChannel, connect } from 'amqplib';
import pg from 'pg';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { APP_PORT, type AppBugs, MEETING_COUNT, type RequestName } from './layout.ts';

const POOL_SIZE = 6;
const POOL_TIMEOUT_MS = 1000;
const RECONNECT_MS = 500;
const JOINS_QUEUE = 'joins';
/** With these, cold caches take about 20 s to fill, and the app grows by 20 MB meanwhile. */
const PAGE_COUNT = 50;
const PAGE_BYTES = 400_000;

const [name = '', dataAddress = '', logFile = '', caches] = process.argv.slice(2);
const sleep = promisify(setTimeout);
const logStream = createWriteStream(logFile, { flags: 'a' });
const log = (level: string, text: string): void => void logStream.write(`${new Date(wallNowMs()).toISOString()} ${level} ${text}\n`);

const pool = new pg.Pool({
  host: dataAddress,
  user: 'nobody',
  database: 'postgres',
  max: POOL_SIZE,
  connectionTimeoutMillis: POOL_TIMEOUT_MS,
});
pool.on('error', (error) => log('ERROR', `database: ${error.message}`));
const redis = createClient({ socket: { host: dataAddress, reconnectStrategy: RECONNECT_MS }, disableOfflineQueue: true });
redis.on('error', (error: Error) => log('ERROR', `cache: ${error.message}`));

const counters = { requests: 0, cache_hits: 0, cache_misses: 0, messages_published: 0, gc_pause_seconds: 0 };
const renderedPages = new Map<number, Buffer>();
const leaked: unknown[] = [];
let bugs: AppBugs = {};
let broker: ConfirmChannel | null = null;
let activeCount = 0;

async function connectToBroker(): Promise<void> {
  try {
    const connection = await connect(`amqp://${dataAddress}`);
    connection.on('error', (error: Error) => log('ERROR', `broker: ${error.message}`));
    connection.on('close', () => {
      broker = null;
      setTimeout(connectToBroker, RECONNECT_MS);
    });
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue(JOINS_QUEUE, { durable: false });
    await channel.consume(JOINS_QUEUE, () => {}, { noAck: true });
    broker = channel;
  } catch (error) {
    log('WARN', `broker: ${(error as Error).message}`);
    setTimeout(connectToBroker, RECONNECT_MS);
  }
}

/** The database sleeps for about `diskMs`, which stands for the disk reads of a larger one and costs no CPU time. */
async function query(sql: string, value: string | number, diskMs: number): Promise<string> {
  const sleepS = (diskMs * randomInt(50, 150)) / 100_000;
  const { rows } = await pool.query(`select (select json_agg(found) from (${sql}) found) as found, pg_sleep($2)`, [value, sleepS]);
  return JSON.stringify(rows[0].found);
}

async function listPage(page: number): Promise<string> {
  const cached = await redis.get(`page:${page}`);
  counters[cached === null ? 'cache_misses' : 'cache_hits'] += 1;
  const meetings = cached ?? (await query('select * from meetings where id > $1 order by id limit 10', page * 10, bugs.rebuildMs ?? 30));
  if (cached === null) await redis.set(`page:${page}`, meetings);
  if (!renderedPages.has(page)) renderedPages.set(page, Buffer.alloc(PAGE_BYTES, meetings));
  return meetings;
}

const findUser = (diskMs: number): Promise<string> => query('select * from users where id = $1', randomInt(1000), diskMs);

const HANDLERS: Readonly<Record<RequestName, () => Promise<string>>> = {
  async login() {
    const user = await findUser(25);
    await redis.set(`session:${randomInt(1000)}`, user);
    return user;
  },
  async list() {
    await findUser(8);
    return listPage(randomInt(PAGE_COUNT));
  },
  search: () => query('select * from meetings where lower(title) = $1', `meeting ${randomInt(MEETING_COUNT)}`, 12),
  async join() {
    const user = await findUser(15);
    if (broker === null) throw new Error('the broker is not connected');
    broker.sendToQueue(JOINS_QUEUE, Buffer.from(user));
    await broker.waitForConfirms();
    counters.messages_published += 1;
    return user;
  },
};

function holdFile(holdMs: number): void {
  try {
    setTimeout(closeSync, holdMs, openSync(logFile, 'r'));
  } catch (error) {
    // This is the C library's text, which most servers log.
    throw (error as NodeJS.ErrnoException).code === 'EMFILE' ? new Error('open() failed (24: Too many open files)') : error;
  }
}

async function holdConnection(holdMs: number): Promise<void> {
  const connection = await pool.connect();
  await sleep(holdMs);
  connection.release();
}

function pauseOnce(pauseMs: number): void {
  bugs = { ...bugs, pausesOnceMs: 0 };
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);
  counters.gc_pause_seconds += pauseMs / 1000;
  log('WARN', `full GC paused the app for ${pauseMs} ms`);
}

async function applyBugs(): Promise<void> {
  const {
    leakBytes,
    leaksConnection,
    leaksFile,
    holdsFileMs,
    holdsConnectionMs,
    locksRowMs,
    pausesOnceMs,
    delayMs,
    failureRatio = 0,
  } = bugs;
  if (pausesOnceMs) pauseOnce(pausesOnceMs);
  if (leakBytes !== undefined) leaked.push(Buffer.alloc(leakBytes, 1));
  if (leaksConnection) leaked.push(await pool.connect());
  if (leaksFile) openSync(logFile, 'r');
  if (holdsFileMs !== undefined) holdFile(holdsFileMs);
  if (holdsConnectionMs !== undefined) await holdConnection(holdsConnectionMs);
  if (locksRowMs !== undefined) await query('select * from users where id = $1 for update', 0, locksRowMs);
  if (delayMs !== undefined) await sleep(delayMs);
  if (randomInt(1e6) < failureRatio * 1e6) throw new Error('unexpected state');
}

function metricsPage(): string {
  const gauges = {
    pool_busy: pool.totalCount - pool.idleCount,
    pool_max: POOL_SIZE,
    pool_waiting: pool.waitingCount,
    requests_active: activeCount,
    // process.memoryUsage() opens a file, so it throws at the limit on open files.
    heap_used_bytes: getHeapStatistics().used_heap_size,
  };
  return [
    ...Object.entries(gauges).map(([metric, value]) => `# TYPE ${metric} gauge\n${metric} ${value}\n`),
    ...Object.entries(counters).map(([metric, value]) => `# TYPE ${metric}_total counter\n${metric}_total ${value}\n`),
  ].join('');
}

async function serve({ method, url = '', headers }: IncomingMessage, response: ServerResponse): Promise<unknown> {
  if (url === '/metrics') return response.end(metricsPage());
  const request = url.slice(1) as RequestName;
  if (!Object.hasOwn(HANDLERS, request)) return response.writeHead(404).end();
  const startedMs = performance.now();
  const logResult = (level: string, result: string): void =>
    log(level, `${headers['x-request-id']} ${method} ${url} ${Math.round(performance.now() - startedMs)} ms ${result}`);
  counters.requests += 1;
  activeCount += 1;
  try {
    if ((bugs.only ?? request) === request) await applyBugs();
    const body = await HANDLERS[request]();
    logResult('INFO', '200');
    return response.writeHead(200, { 'content-type': 'application/json' }).end(body);
  } catch (error) {
    logResult('ERROR', `500 ${(error as Error).message}`);
    return response.writeHead(500).end();
  } finally {
    activeCount -= 1;
  }
}

createInterface(process.stdin).on('line', (line) => {
  bugs = JSON.parse(line);
});
await Promise.all([redis.connect(), connectToBroker()]);
// All pages at once would wait for the pool, and time out on a busy machine.
if (caches === 'warm') for (let page = 0; page < PAGE_COUNT; page++) await listPage(page);
createServer({ keepAliveTimeout: 120_000 }, serve).listen(APP_PORT, () => out(`${name} is ready`));
