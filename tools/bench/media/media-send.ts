// Measures the RTP packets that the packet engine sends per CPU-second, against send.c with sendmmsg: 172-byte packets
// of 4,000 streams, with advancing sequence, timestamp and SSRC. The engine paces each stream on its own 20 ms grid,
// whereas the C program sends as fast as it can, which is its best case. The engine uses segmentation offload
// (GSO), because the streams share four ports, so the C program runs both without and with it. A second comparison gives
// each stream its own port, as most SIP servers do, which rules out GSO.
//
// Both send to receive.c on the other core, which drains the sockets. Sending to an unread socket would cost only half
// as much, because the kernel drops the packets early.

import { out } from '../../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { measureDeltas } from './harness/deltas.ts';
import { METRICS, startEngineLoad } from './harness/engine-load.ts';
import { type BenchHarness, type BenchProcess, describeCores, HOST, sleep, withBenchHarness } from './harness/harness.ts';
import { parseNumbers } from './harness/parse.ts';
import { alternate, type Contender, UPPER_BOUND } from './harness/rounds.ts';

export const about = 'RTP packets sent per CPU-second by the packet engine against C with sendmmsg';

interface Layout {
  readonly streams: number;
  readonly ports: number;
}

const SHARED_PORTS: Layout = { streams: 4_000, ports: 4 };
/** Without GSO, 4,000 streams would saturate the core. */
const OWN_PORTS: Layout = { streams: 2_000, ports: 2_000 };
const PORT = 21_000;
const IDLE_S = 30;
const WARM_UP_MS = 2_000;

async function startSink(harness: BenchHarness, { ports }: Layout): Promise<BenchProcess> {
  const sink = harness.baseline('receive', 'peer', [HOST, PORT, ports, IDLE_S, 0]);
  await sink.line();
  return sink;
}

/** Stops the sink and describes the fraction of packets that it drained. */
async function describeSink(sink: BenchProcess): Promise<string> {
  await sink.stop();
  const { packets, drops } = parseNumbers(await sink.line(), ['packets', 'drops']);
  return `${((100 * packets) / (packets + drops)).toFixed(1)} % drained`;
}

function engine(harness: BenchHarness, seconds: number, layout: Layout): Contender {
  return {
    name: 'quilt engine',
    async run() {
      const sink = await startSink(harness, layout);
      const { program, network } = await startEngineLoad(harness, {
        endpoints: layout.streams,
        profiles: ['audio-80k'],
        isSending: true,
        isReceiving: false,
        remotePort: PORT,
        remotePorts: layout.ports,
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

function baseline(harness: BenchHarness, seconds: number, layout: Layout, name: string, rate: number, ...mode: 'gso'[]): Contender {
  return {
    name,
    async run() {
      const sink = await startSink(harness, layout);
      const sender = harness.baseline('send', 'generator', [HOST, 0, PORT, layout.ports, layout.streams, seconds, rate, ...mode]);
      const counters = parseNumbers(await sender.line(), ['packets', 'cpuSeconds', 'seconds']);
      const details = `${(counters.packets / counters.seconds).toFixed(0)} per second at ${(counters.cpuSeconds / counters.seconds).toFixed(2)} core, ${await describeSink(sink)}`;
      return { figure: counters.packets / counters.cpuSeconds, words: details };
    },
  };
}

export const contendersOf = (harness: BenchHarness, seconds: number): Contender[] => [
  engine(harness, seconds, SHARED_PORTS),
  baseline(harness, seconds, SHARED_PORTS, 'C, flat out', 0),
  baseline(harness, seconds, SHARED_PORTS, 'C with GSO, flat out', 0, 'gso'),
];

export const ownPortContendersOf = (harness: BenchHarness, seconds: number): Contender[] => [
  engine(harness, seconds, OWN_PORTS),
  baseline(harness, seconds, OWN_PORTS, 'C, flat out', 0),
  baseline(harness, seconds, OWN_PORTS, UPPER_BOUND, OWN_PORTS.streams * 50),
];

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [rounds, seconds] = quick ? [1, 4] : [5, 6];
  out(
    `${SHARED_PORTS.streams} streams of 50 packets of 172 bytes per second to ${SHARED_PORTS.ports} ports of a reader; ${describeCores()}`,
  );
  return withBenchHarness(async (harness) => {
    const contenders = [
      ...contendersOf(harness, seconds),
      baseline(harness, seconds, SHARED_PORTS, 'C, same pace', SHARED_PORTS.streams * 50),
    ];
    const [figure, best] = (await alternate(contenders, rounds, 'packets/CPU-second')) as [number, number];
    return { figure, unit: 'packets/CPU-second', baseline: best, reach: 0.95, reachIs: 'ratio', better: 'higher' };
  });
}
