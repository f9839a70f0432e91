// An HTTP server whose capacity follows from its settings: `limited-server.ts PORT SETTINGS`, with the JSON of ServerSettings.
// It exposes its pool at /metrics, and the mean time for which it really served a request at /service-time.

import { createServer } from 'node:http';
import { promisify } from 'node:util';
import { out } from '../../node/adapters/terminal.ts';
import { keyedRng } from '../../node/base/rng.ts';

export interface ServerSettings {
  /** The service time of each path, in milliseconds. */
  readonly routes: Readonly<Record<string, number>>;
  /** The number of requests that it serves at once. The others wait in order. One slot is a lock. */
  readonly slots?: number;
  /** The service time is CPU time of its only thread. Otherwise it sleeps. */
  readonly burnsCpu?: boolean;
  /** Multiplies each service time by a log-normal factor with this sigma. */
  readonly noise?: number;
  /** Each request reads a random key. The first read of a key takes `missMs` longer. */
  readonly cache?: { readonly keyCount: number; readonly missMs: number };
}

const [port, settingsJson = ''] = process.argv.slice(2);
const { routes, slots = 1000, burnsCpu = false, noise = 0, cache }: ServerSettings = JSON.parse(settingsJson);
const sleep = promisify(setTimeout);
const rng = keyedRng(1);

const waiting: Array<() => void> = [];
const cachedKeys = new Set<number>();
let busyCount = 0;
let servedCount = 0;
let servedMs = 0;

/** The Box-Muller transform. */
const standardNormal = (): number => Math.sqrt(-2 * Math.log(1 - rng.float())) * Math.cos(2 * Math.PI * rng.float());

function cacheDelayMs(): number {
  if (cache === undefined) return 0;
  const key = rng.below(cache.keyCount);
  const isHit = cachedKeys.has(key);
  cachedKeys.add(key);
  return isHit ? 0 : cache.missMs;
}

function burn(cpuMs: number): void {
  const start = process.cpuUsage();
  for (let usedUs = 0; usedUs < cpuMs * 1000;) {
    const { user, system } = process.cpuUsage(start);
    usedUs = user + system;
  }
}

async function serve(routeMs: number): Promise<void> {
  if (busyCount < slots) busyCount += 1;
  else await new Promise<void>((resume) => waiting.push(resume));
  const startedMs = performance.now();
  const serviceMs = routeMs * Math.exp(noise * standardNormal()) + cacheDelayMs();
  if (burnsCpu) burn(serviceMs);
  else await sleep(serviceMs);
  servedCount += 1;
  servedMs += performance.now() - startedMs;
  const next = waiting.shift();
  if (next === undefined) busyCount -= 1;
  else next();
}

createServer({ keepAliveTimeout: 120_000 }, async ({ url = '' }, response) => {
  if (url === '/metrics') return response.end(`pool_busy ${busyCount}\npool_max ${slots}\npool_waiting ${waiting.length}\n`);
  if (url === '/service-time') return response.end(String(servedMs / servedCount));
  const routeMs = routes[url.slice(1)];
  if (routeMs === undefined) return response.writeHead(404).end();
  await serve(routeMs);
  return response.end('{}');
}).listen(Number(port), '127.0.0.1', () => out('ready'));
