// Runs viewers against a server, by default the C webcast server, in one worker process or in a bare client. The connections
// stay open and periodically receive a message and a ping. Only the generator's process is measured.

import { type MeasuredSpan, measureDeltas } from '../../media/harness/deltas.ts';
import { type BenchHarness, type BenchProcess, HOST, root, sleep } from '../../media/harness/harness.ts';
import { startLoadedWorker } from '../../media/harness/loaded-worker.ts';

export const PORT = 9_310;
/** Connections per server process, which may have the same open file limit as a worker. */
export const CONNECTIONS_PER_PROCESS = 19_500;
const COLLECT_MS = 3_000;
const JOIN_MS_MAX = 180_000;
const GARBAGE_FLAGS = ['--expose-gc', '--import', `${root}tools/bench/media/harness/collect-garbage.ts`];

export interface AudienceService {
  readonly url: string;
  /** Additional options of the viewers. */
  readonly options?: object;
  /** Starts a server that prints at least `open` of the counts once per second. */
  readonly start: (harness: BenchHarness, everyMs: number) => Promise<BenchProcess>;
}

const WEBCAST: AudienceService = { url: `ws://${HOST}:${PORT}/`, start: (harness, everyMs) => startWebcast(harness, 1, everyMs, everyMs) };

export interface AudienceInit {
  readonly service?: AudienceService;
  /** Additional top-level keys. */
  readonly scenario?: object;
  readonly viewers: number;
  /** Interval between the messages that each viewer receives. */
  readonly everyMs: number;
  readonly joinPerS: number;
  /** Warm-up before measuring, for JIT compilation and for collecting startup garbage. */
  readonly settleS?: number;
}

export interface Audience {
  readonly residentBytes: number;
  readonly received: number;
  readonly cpuSeconds: number;
}

type MemoryUsage = Pick<Audience, 'residentBytes'>;
export const growthKb = (few: MemoryUsage, many: MemoryUsage, addedViewers: number): number =>
  (many.residentBytes - few.residentBytes) / addedViewers / 1000;

export interface WebcastCounts {
  readonly accepted: number;
  readonly open: number;
  readonly lost: number;
  readonly said: number;
  readonly sent: number;
  readonly unsent: number;
  readonly pings: number;
  readonly pongs: number;
  readonly broadcastMs: number;
}

export async function startWebcast(
  harness: BenchHarness,
  processes: number,
  everyMs: number,
  pingMs: number,
  port = PORT,
): Promise<BenchProcess> {
  const server = harness.baseline('webcast', 'peer', [port, processes, CONNECTIONS_PER_PROCESS, everyMs, pingMs]);
  if ((await server.line()) !== 'ready') throw new Error('the webcast server did not start');
  return server;
}

export async function countsOf(server: BenchProcess): Promise<WebcastCounts> {
  return JSON.parse(await server.line()) as WebcastCounts;
}

/** The behavior of a webcast viewer: stay connected, respond to pings, and measure delivery. */
export const viewerOf = (url: string): object => ({
  url,
  delivery: { when: { json: '$.id' }, id: '$.id', sentAt: '$.at', broadcast: true },
  reconnect: { wait: '1s', factor: 2, max: '30s', jitter: 0.5 },
});

export async function holdByWorker(
  harness: BenchHarness,
  { viewers, everyMs, joinPerS, settleS = 0, service = WEBCAST, scenario }: AudienceInit,
  seconds: number,
): Promise<Audience> {
  const server = await service.start(harness, everyMs);
  const rampS = Math.max(1, viewers / joinPerS);
  const load = { endpoints: viewers, shape: [{ ramp: '100%', over: `${rampS}s` }, { hold: '1h' }] };
  const viewersGroup = { type: 'websocket', load, behavior: { ...viewerOf(service.url), ...service.options } };
  const scenarioText = JSON.stringify({ name: 'audience', ...scenario, groups: { viewers: viewersGroup } });
  const worker = await startLoadedWorker(harness, { scenarioText, targets: [`${HOST}:${PORT}`], nodeFlags: GARBAGE_FLAGS });
  await untilOpen(server, viewers);
  await sleep(settleS * 1000);
  const span: MeasuredSpan = await measureDeltas(worker, seconds);
  const { open } = await lastCounts(server);
  if (open !== viewers) throw new Error(`${open} of ${viewers} viewers are connected: ${JSON.stringify(span.tally.errors.slice(0, 3))}`);
  const residentBytes = await residentAfterCollection(worker);
  await worker.stop('SIGKILL');
  await server.stop('SIGKILL');
  return { residentBytes, received: span.tally.sum('ws_msgs_received'), cpuSeconds: span.cpuSeconds };
}

/** Waits until all viewers are connected, which can take long on a busy machine. */
export async function untilOpen(server: BenchProcess, viewers: number): Promise<void> {
  const untilMs = performance.now() + JOIN_MS_MAX;
  while ((await countsOf(server)).open < viewers) if (performance.now() > untilMs) return;
}

/** Returns the latest counts, skipping buffered older lines. */
export async function lastCounts(server: BenchProcess): Promise<WebcastCounts> {
  let counts = await countsOf(server);
  for (;;) {
    const sinceMs = performance.now();
    counts = await countsOf(server);
    if (performance.now() - sinceMs > 100) return counts;
  }
}

async function residentAfterCollection(program: BenchProcess): Promise<number> {
  process.kill(program.pid, 'SIGUSR2');
  await sleep(COLLECT_MS);
  return program.residentBytes();
}

export async function holdByWs(
  harness: BenchHarness,
  { viewers, everyMs, joinPerS, settleS = 0, service = WEBCAST }: AudienceInit,
  seconds: number,
): Promise<Audience> {
  const server = await service.start(harness, everyMs);
  const script = `${root}tools/bench/web/websocket/ws-client.ts`;
  const client = harness.start('generator', process.execPath, [...GARBAGE_FLAGS, script, service.url, viewers, joinPerS]);
  if ((await client.line(120_000)) !== 'up') throw new Error('the ws client failed to connect');
  for (let second = 0; second < settleS; second++) await client.line();
  const receivedBefore = Number(await client.line());
  const cpuBefore = client.cpuSeconds();
  let received = receivedBefore;
  for (let second = 0; second < seconds; second++) received = Number(await client.line());
  const cpuSeconds = client.cpuSeconds() - cpuBefore;
  const residentBytes = await residentAfterCollection(client);
  await client.stop('SIGKILL');
  await server.stop('SIGKILL');
  return { residentBytes, received: received - receivedBefore, cpuSeconds };
}
