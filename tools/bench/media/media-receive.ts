// Measures the RTP packets that the packet engine receives per CPU-second, with full RFC 3550 statistics for each of
// 1,000 streams, against receive.c, which only counts. Both read from send.c, and the CPU time is that of the receiving
// process.
//
// Each runs at a sustainable rate and at the sender's maximum. The C program runs twice: reading each packet
// immediately, and batching for 4 ms as the engine does. The final line compares the worse of the two rates
// with the better C variant.

import { out } from '../../../node/adapters/terminal.ts';
import { workerFlags } from '../../../node/runtime/worker-pool/worker-process.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { measureCounter, measureDeltas } from './harness/deltas.ts';
import { METRICS, startEngineLoad } from './harness/engine-load.ts';
import { type BenchHarness, describeCores, HOST, root, sleep, withBenchHarness } from './harness/harness.ts';
import { parseNumbers } from './harness/parse.ts';
import { alternate, type Contender, UPPER_BOUND } from './harness/rounds.ts';

export const about = 'RTP packets received with full statistics per CPU-second against C with recvmmsg that only counts';

const STREAMS = 1_000;
/** Equivalent to the audio of 2,000 calls. */
const PACED_PER_S = 100_000;
const RATES = [PACED_PER_S, 0];
const PORT = 21_000;
const SOURCE_PORT = 20_900;
const IDLE_S = 30;
/** The engine's batching delay at this rate. It is C's best case, because half-empty batches cost more. */
const GATHER_US = 4_000;
const WARM_UP_MS = 1_500;

const rateName = (rate: number): string => (rate === 0 ? 'flat out' : `${rate / 1000}k/s`);

function engine(harness: BenchHarness, seconds: number, rate: number): Contender {
  return {
    name: `quilt engine, ${rateName(rate)}`,
    async run() {
      const { program, network } = await startEngineLoad(harness, {
        endpoints: STREAMS,
        profiles: ['audio-80k'],
        isSending: false,
        isReceiving: true,
        remotePort: SOURCE_PORT,
        remotePorts: 1,
        localPorts: 1,
        localPort: PORT,
        remoteSsrc: 1,
      });
      const sender = harness.baseline('send', 'peer', [HOST, SOURCE_PORT, PORT, 1, STREAMS, seconds + 60, rate]);
      await sleep(WARM_UP_MS);
      const { cpuSeconds, elapsedMs, tally } = await measureDeltas(program, seconds);
      await sender.stop();
      await program.stop('SIGKILL');
      const received = tally.sum(METRICS.packetsReceived);
      const drops = tally.health.reduce((sum, { socketDrops }) => sum + socketDrops, 0);
      const details = `${network}, ${((received * 1000) / elapsedMs).toFixed(0)} per second at ${((cpuSeconds * 1000) / elapsedMs).toFixed(2)} core, ${drops} dropped`;
      return { figure: received / cpuSeconds, words: details };
    },
  };
}

function baseline(harness: BenchHarness, seconds: number, rate: number, gatherUs: number, ...mode: 'timestamps'[]): Contender {
  return {
    name: `C${gatherUs > 0 ? ', batching' : ''}, ${[...mode, rateName(rate)].join(', ')}`,
    async run() {
      const receiver = harness.baseline('receive', 'generator', [HOST, PORT, 1, IDLE_S, gatherUs, ...mode]);
      await receiver.line();
      const sender = harness.baseline('send', 'peer', [HOST, SOURCE_PORT, PORT, 1, STREAMS, seconds, rate]);
      await sender.line((seconds + 10) * 1000);
      await receiver.stop();
      const { packets, cpuSeconds, drops } = parseNumbers(await receiver.line(), ['packets', 'cpuSeconds', 'drops']);
      const details = `${(packets / seconds).toFixed(0)} per second at ${(cpuSeconds / seconds).toFixed(2)} core, ${drops} dropped`;
      return { figure: packets / cpuSeconds, words: details };
    },
  };
}

const networkOnly = (harness: BenchHarness, seconds: number): Contender => ({
  name: UPPER_BOUND,
  async run() {
    const script = `${root}tools/bench/media/harness/receive-only.ts`;
    const receiver = harness.start('generator', process.execPath, [...workerFlags(), script, HOST, PORT, GATHER_US / 1000]);
    await receiver.line();
    const sender = harness.baseline('send', 'peer', [HOST, SOURCE_PORT, PORT, 1, STREAMS, seconds + 60, PACED_PER_S]);
    await sleep(WARM_UP_MS);
    const { countPerS, cores } = await measureCounter(receiver, seconds);
    await Promise.all([sender.stop(), receiver.stop()]);
    return { figure: countPerS / cores, words: `${countPerS.toFixed(0)} per second at ${cores.toFixed(2)} core` };
  },
});

/** The `peers` benchmark compares the sustainable rate with C's best case. */
export const contendersOf = (harness: BenchHarness, seconds: number): Contender[] => [
  engine(harness, seconds, PACED_PER_S),
  baseline(harness, seconds, PACED_PER_S, GATHER_US),
  baseline(harness, seconds, PACED_PER_S, GATHER_US, 'timestamps'),
  networkOnly(harness, seconds),
];

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [rounds, seconds] = quick ? [1, 2] : [5, 6];
  out(`${STREAMS} streams to one port; ${describeCores()}`);
  const pairs = await withBenchHarness(async (harness) => {
    const contenders = RATES.flatMap((rate) => [
      engine(harness, seconds, rate),
      baseline(harness, seconds, rate, 0),
      baseline(harness, seconds, rate, GATHER_US),
    ]);
    const medians = await alternate(contenders, rounds, 'packets/CPU-second');
    return RATES.map((_, index) => {
      const [figure, eager, gathering] = medians.slice(3 * index) as [number, number, number];
      return { figure, baseline: Math.max(eager, gathering) };
    });
  });
  const [worse] = pairs.sort((one, other) => one.figure / one.baseline - other.figure / other.baseline);
  return { ...worse!, unit: 'packets/CPU-second', reach: 0.6, reachIs: 'ratio', better: 'higher' };
}
