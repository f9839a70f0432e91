// Measures the RTP packets that the packet engine sends per CPU-second, against send.c with sendmmsg: 172-byte packets
// of 4,000 streams, with advancing sequence, timestamp and SSRC. The engine paces each stream on its own 20 ms grid,
// whereas the C program sends as fast as it can, which is its best case. The engine uses segmentation offload
// (GSO), because the streams share four ports, so the C program runs both without and with it.
//
// Both send to receive.c on the other core, which drains the sockets. Sending to an unread socket would cost only half
// as much, because the kernel drops the packets early.

import { out } from '../../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { measureDeltas } from './harness/deltas.ts';
import { METRICS, startEngineLoad } from './harness/engine-load.ts';
import { type BenchHarness, type BenchProcess, describeCores, HOST, sleep, withBenchHarness } from './harness/harness.ts';
import { parseNumbers } from './harness/parse.ts';
import { alternate, type Contender } from './harness/rounds.ts';

export const about = 'RTP packets sent per CPU-second by the packet engine against C with sendmmsg';

const STREAMS = 4_000;
const PORT = 21_000;
const PORTS = 4;
const IDLE_S = 30;
const WARM_UP_MS = 2_000;

async function startSink(harness: BenchHarness): Promise<BenchProcess> {
  const sink = harness.baseline('receive', 'peer', [HOST, PORT, PORTS, IDLE_S, 0]);
  await sink.line();
  return sink;
}

/** Stops the sink and describes the fraction of packets that it drained. */
async function describeSink(sink: BenchProcess): Promise<string> {
  await sink.stop();
  const { packets, drops } = parseNumbers(await sink.line(), ['packets', 'drops']);
  return `${((100 * packets) / (packets + drops)).toFixed(1)} % drained`;
}

function engine(harness: BenchHarness, seconds: number): Contender {
  return {
    name: 'quilt engine',
    async run() {
      const sink = await startSink(harness);
      const { program, network } = await startEngineLoad(harness, {
        endpoints: STREAMS,
        profiles: ['audio-80k'],
        isSending: true,
        isReceiving: false,
        remotePort: PORT,
        remotePorts: PORTS,
        localPorts: 1,
        localPort: null,
        remoteSsrc: null,
      });
      await sleep(WARM_UP_MS);
      const { cpuSeconds, elapsedMs, tally } = await measureDeltas(program, seconds);
      await program.stop('SIGKILL');
      const sent = tally.sum(METRICS.packetsSent);
      const lateMs = tally.percentile(METRICS.sendLateness, 99);
      const details = `${network}, ${((sent * 1000) / elapsedMs).toFixed(0)} per second at ${((cpuSeconds * 1000) / elapsedMs).toFixed(2)} core, lateness p99 ${lateMs.toFixed(1)} ms, ${await describeSink(sink)}`;
      return { figure: sent / cpuSeconds, words: details };
    },
  };
}

function baseline(harness: BenchHarness, seconds: number, name: string, rate: number, ...mode: 'gso'[]): Contender {
  return {
    name,
    async run() {
      const sink = await startSink(harness);
      const sender = harness.baseline('send', 'generator', [HOST, 0, PORT, PORTS, STREAMS, seconds, rate, ...mode]);
      const counters = parseNumbers(await sender.line(), ['packets', 'cpuSeconds', 'seconds']);
      const details = `${(counters.packets / counters.seconds).toFixed(0)} per second at ${(counters.cpuSeconds / counters.seconds).toFixed(2)} core, ${await describeSink(sink)}`;
      return { figure: counters.packets / counters.cpuSeconds, words: details };
    },
  };
}

export const contendersOf = (harness: BenchHarness, seconds: number): Contender[] => [
  engine(harness, seconds),
  baseline(harness, seconds, 'C, flat out', 0),
  baseline(harness, seconds, 'C with GSO, flat out', 0, 'gso'),
];

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [rounds, seconds] = quick ? [1, 4] : [5, 6];
  out(`${STREAMS} streams of 50 packets of 172 bytes per second to ${PORTS} ports of a reader; ${describeCores()}`);
  return withBenchHarness(async (harness) => {
    const contenders = [...contendersOf(harness, seconds), baseline(harness, seconds, 'C, same pace', STREAMS * 50)];
    const [figure, best] = (await alternate(contenders, rounds, 'packets/CPU-second')) as [number, number];
    return { figure, unit: 'packets/CPU-second', baseline: best, reach: 0.95, reachIs: 'ratio', better: 'higher' };
  });
}
