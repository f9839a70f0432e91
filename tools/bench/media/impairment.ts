// Benchmark `impairment`: the CPU cost and the accuracy of last-mile impairment in the packet engine. Cost is packets
// per CPU-second for audio and video endpoints against echo.c, with loss, delay and jitter in both directions, compared
// with no impairment; both run concurrently on one core, because machine speed varies more than they differ, and
// deliberately dropped packets are not counted. For accuracy, a plain node:dgram socket measures loss from sequence
// numbers and delay from timestamps. The benchmark fails if a measurement is more than 5% off.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { type Impairment, impairmentOf } from '../../../node/plan/impairment.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { measureDeltas } from './harness/deltas.ts';
import { METRICS, startEngineLoad } from './harness/engine-load.ts';
import { type BenchHarness, describeCores, HOST, sleep, withBenchHarness } from './harness/harness.ts';

export const about =
  'packets per CPU-second with and without last-mile impairment; measured loss, delay and jitter compared with the configured values';

const ENDPOINTS = 700;
const PORT = 21_000;
const PORTS = 4;
/** The JIT compiler shares the core, and is not finished until the first RTCP reports have gone both ways. */
const WARM_UP_MS = 5_000;
const SENDING = { isSending: true, localPorts: 1, localPort: null, remoteSsrc: null } as const;
const CONFIGURED = { loss: 0.1, delay: 100, jitter: 10 };
const ERROR_MAX = 0.05;
/** RTP clock rate of G.711. */
const TICKS_PER_MS = 8;

/** Returns the packets per CPU-second against the echo server. */
async function rateOf(harness: BenchHarness, seconds: number, impairment?: Impairment): Promise<number> {
  const { program } = await startEngineLoad(harness, {
    ...SENDING,
    endpoints: ENDPOINTS,
    profiles: ['audio-80k', 'video-150k'],
    isReceiving: true,
    remotePort: PORT,
    remotePorts: PORTS,
    impairment,
  });
  await sleep(WARM_UP_MS);
  const { cpuSeconds, tally } = await measureDeltas(program, seconds);
  await program.stop('SIGKILL');
  // Loss is equal in both directions, so the geometric mean is the number of packets that were sent and read back.
  const echoed = Math.sqrt(tally.sum(METRICS.packetsSent) * tally.sum(METRICS.packetsReceived));
  return (2 * echoed) / cpuSeconds;
}

async function measureAtReceiver(harness: BenchHarness, seconds: number): Promise<typeof CONFIGURED> {
  const socket = createSocket({ type: 'udp4', recvBufferSize: 4_000_000 }).bind(0, HOST);
  await once(socket, 'listening');
  const { program } = await startEngineLoad(harness, {
    ...SENDING,
    endpoints: 200,
    profiles: ['audio-80k'],
    isReceiving: false,
    remotePort: socket.address().port,
    remotePorts: 1,
    impairment: impairmentOf(CONFIGURED),
  });
  await sleep(WARM_UP_MS);
  const lastBySsrc = new Map<number, { sequence: number; transitMs: number }>();
  const sums = { expected: 0, received: 0, transitMs: 0, differenceMs: 0 };
  socket.on('message', (packet) => {
    if ((packet.readUint8(1) & 0x7f) !== 0) return;
    const sequence = packet.readUint16BE(2);
    const transitMs = ((Math.round(monotonicNowMs() * TICKS_PER_MS) - packet.readUint32BE(4)) | 0) / TICKS_PER_MS;
    const last = lastBySsrc.get(packet.readUint32BE(8));
    lastBySsrc.set(packet.readUint32BE(8), { sequence, transitMs });
    if (last === undefined) return;
    sums.expected += (sequence - last.sequence) & 0xffff;
    sums.received += 1;
    sums.transitMs += transitMs;
    sums.differenceMs += Math.abs(transitMs - last.transitMs);
  });
  await sleep(seconds * 1000);
  socket.close();
  await program.stop('SIGKILL');
  const { expected, received, transitMs, differenceMs } = sums;
  // Two uniform samples from -j to j differ by two thirds of j on average.
  return { loss: 1 - received / expected, delay: transitMs / received, jitter: (1.5 * differenceMs) / received };
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [rounds, seconds] = quick ? [1, 3] : [2, 6];
  out(`${ENDPOINTS} endpoints of 230 kbit/s each way; ${describeCores()}`);
  return withBenchHarness(async (harness) => {
    const echo = harness.baseline('echo', 'peer', [HOST, PORT, PORTS]);
    await echo.line();
    let figure = 0;
    let baseline = 0;
    for (let round = 0; round < rounds; round++) {
      const [unimpaired, impaired] = await Promise.all([
        rateOf(harness, seconds),
        rateOf(harness, seconds, impairmentOf({ preset: 'bad-wifi' })),
      ]);
      out(
        `  none ${unimpaired.toFixed(0)}, all on bad-wifi ${impaired.toFixed(0)} packets/CPU-second: ${(impaired / unimpaired).toFixed(2)} times`,
      );
      baseline += unimpaired / rounds;
      figure += impaired / rounds;
    }
    await echo.stop('SIGKILL');
    publish(`Packets per CPU-second on \`bad-wifi\` (${ENDPOINTS} ran)`, amount(figure), `No impairment: ${amount(baseline)}`);
    const measured = await measureAtReceiver(harness, 6);
    const mismatches: string[] = [];
    for (const key of ['loss', 'delay', 'jitter'] as const) {
      const ratio = measured[key] / CONFIGURED[key];
      publish(`Measured ${key}, relative to the configured ${CONFIGURED[key]}`, amount(ratio));
      if (!(Math.abs(ratio - 1) <= ERROR_MAX)) mismatches.push(key);
    }
    if (mismatches.length > 0) throw new Error(`measurements differ from the configured values: ${mismatches.join(', ')}`);
    return { figure, unit: 'packets/CPU-second', baseline, reach: 0.9, reachIs: 'ratio', better: 'higher' };
  });
}
