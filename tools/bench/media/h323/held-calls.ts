// Holds established calls in a real worker, with all metrics on, against the embedded target's echo on the other core.
// `sip` and `h323` use the same media and peer, so each is the other's baseline.

import { measureDeltas } from '../harness/deltas.ts';
import { type BenchHarness, HOST, root, sleep } from '../harness/harness.ts';
import { startLoadedWorker } from '../harness/loaded-worker.ts';
import { requireCallsEstablished } from '../harness/sip-worker.ts';

export const CALL_TYPES = ['h323', 'sip'] as const;

export interface HeldCallsInit {
  readonly type: (typeof CALL_TYPES)[number];
  readonly calls: number;
  readonly video: 'video-150k' | false;
  /** Duration of the ramp, and of the measurement. */
  readonly seconds: number;
}

export interface HeldCallsResult {
  readonly cores: number;
  /** Measured after a garbage collection. */
  readonly residentBytes: number;
  readonly words: string;
}

const SETTLE_MS = 1_000;

export async function holdCalls(harness: BenchHarness, { type, calls, video, seconds }: HeldCallsInit): Promise<HeldCallsResult> {
  const target = harness.start('peer', process.execPath, [`${root}node/main.ts`, 'target', '--port', 0, '--h323-port', 0]);
  const ports = JSON.parse(await target.line()) as Record<`${typeof type}Port`, number>;
  const address = `${HOST}:${ports[`${type}Port`]}`;
  const behavior = { server: `${type}:${address}`, call: `${type}:echo@${address}`, media: { video } };
  const load = { endpoints: calls, shape: [{ ramp: '100%', over: `${seconds}s` }, { hold: '1h' }] };
  const worker = await startLoadedWorker(harness, {
    scenarioText: JSON.stringify({ name: 'bench-calls', groups: { rooms: { type, load, behavior } } }),
    targets: [`${HOST}:*`],
    nodeFlags: ['--expose-gc', '--import', `${root}tools/bench/media/harness/collect-garbage.ts`],
  });
  await sleep(seconds * 1000 + SETTLE_MS);
  const { tally, cpuSeconds, elapsedMs } = await measureDeltas(worker, seconds);
  process.kill(worker.pid, 'SIGUSR2');
  await sleep(SETTLE_MS);
  const residentBytes = worker.residentBytes();
  for (const each of [worker, target]) await each.stop('SIGKILL');
  requireCallsEstablished(tally, calls, type);
  const cores = (cpuSeconds * 1000) / elapsedMs;
  const [sent, received] = ['sent', 'received'].map((direction) =>
    Math.round((tally.sum(`${type}_rtp_bytes_${direction}`) * 8) / elapsedMs / calls),
  );
  const usage = `${cores.toFixed(3)} core and ${(residentBytes / 1e6).toFixed(1)} MB`;
  const lateness = `late p99 ${tally.percentile(`${type}_rtp_send_lateness`, 99).toFixed(1)} ms`;
  return { cores, residentBytes, words: `${calls} calls at ${usage}, each ${sent} kbit/s out and ${received} in, ${lateness}` };
}
