// The programs of the row `media-calls`: the `sip` endpoint type in a real worker with all statistics, and SIPp's uac with
// rtp_stream. Both call the same SIPp uas and exchange media with echo.c on the other core, which independently measures how far
// packets lag their 20 ms grid.

import { join } from 'node:path';
import { workerFlags } from '../../../../node/runtime/worker-pool/worker-process.ts';
import { measureDeltas } from '../../media/harness/deltas.ts';
import { METRICS } from '../../media/harness/engine-load.ts';
import { type BenchHarness, type BenchProcess, HOST, root, sleep } from '../../media/harness/harness.ts';
import { parseNumbers } from '../../media/harness/parse.ts';
import { type Contender, UPPER_BOUND } from '../../media/harness/rounds.ts';
import { requireCallsEstablished, startSipWorker } from '../../media/harness/sip-worker.ts';
import { startUacWithAudio, startUas } from '../../media/harness/sipp.ts';

const UAS_PORT = 5_070;
const UAC_PORT = 5_071;
const ECHO_PORT = 21_000;
const RAMP_S = 4;
const PACKET_MS = 20;

/** One generator's measurement at steady state. */
interface SteadyResult {
  readonly cores: number;
  readonly words: string;
}

interface Peer {
  readonly uas: BenchProcess;
  readonly echo: BenchProcess;
  /** Returns the echo's counters since the previous call. */
  readonly readCounters: () => Promise<Record<'packets' | 'latenessMsP50' | 'latenessMsP99' | 'dropsEver', number>>;
}

async function startPeer(harness: BenchHarness): Promise<Peer> {
  const echo = harness.baseline('echo', 'peer', [HOST, ECHO_PORT, 1]);
  await echo.line();
  const uas = await startUas(harness, UAS_PORT, ECHO_PORT);
  return {
    uas,
    echo,
    async readCounters() {
      echo.child.stdin?.write('\n');
      return parseNumbers(await echo.line(), ['packets', 'latenessMsP50', 'latenessMsP99', 'dropsEver']);
    },
  };
}

const describeEcho = (
  { packets, latenessMsP50, latenessMsP99, dropsEver }: Awaited<ReturnType<Peer['readCounters']>>,
  seconds: number,
): string =>
  `echo saw ${(packets / seconds).toFixed(0)} packets/s, behind their grid p50 ${latenessMsP50} p99 ${latenessMsP99} ms, ${dropsEver} dropped`;

export interface CallLoad {
  readonly calls: number;
  /** The time from the end of the ramp to the measurement. */
  readonly warmUpMs: number;
}

/** With fewer packets at the echo, the measured load would not be the stated one. */
function requireAudio(packets: number, calls: number, elapsedMs: number): void {
  const due = (calls * elapsedMs) / PACKET_MS;
  if (packets < 0.95 * due) throw new Error(`the echo saw only ${packets} of ${Math.round(due)} packets`);
}

async function measureWorker(harness: BenchHarness, { calls, warmUpMs }: CallLoad, seconds: number): Promise<SteadyResult> {
  const peer = await startPeer(harness);
  const program = await startSipWorker(harness, {
    calls,
    uasPort: UAS_PORT,
    mediaPorts: [ECHO_PORT],
    rampS: RAMP_S,
  });
  await sleep(RAMP_S * 1000 + warmUpMs);
  await peer.readCounters();
  const span = await measureDeltas(program, seconds);
  const echoed = await peer.readCounters();
  for (const each of [program, peer.uas, peer.echo]) await each.stop('SIGKILL');
  const { tally, elapsedMs } = span;
  requireCallsEstablished(tally, calls);
  requireAudio(echoed.packets, calls, elapsedMs);
  const cores = (span.cpuSeconds * 1000) / elapsedMs;
  const latenessMsP99 = tally.percentile(METRICS.sendLateness, 99);
  const lost = tally.rate(METRICS.lost);
  const details =
    `${calls} calls at ${cores.toFixed(3)} core, late p99 ${latenessMsP99.toFixed(2)} ms, received ${tally.sum(METRICS.packetsReceived)} lost ${lost.pass}, ` +
    `tainted ${span.deltasTainted}/${span.deltas}, ${(span.residentBytes / 1e6).toFixed(0)} MB; ${describeEcho(echoed, elapsedMs / 1000)}`;
  return { cores, words: details };
}

function startSipp(harness: BenchHarness, { calls, warmUpMs }: CallLoad, seconds: number): BenchProcess {
  const holdMs = RAMP_S * 1000 + warmUpMs + seconds * 1000 + 30_000;
  return startUacWithAudio(harness, { uasPort: UAS_PORT, port: UAC_PORT, rate: calls / RAMP_S, calls, holdMs });
}

const startAudioOnly = (harness: BenchHarness, { calls }: CallLoad): BenchProcess =>
  harness.start('generator', process.execPath, [
    ...workerFlags(),
    join(root, 'tools/bench/media/harness/audio-only.ts'),
    HOST,
    ECHO_PORT,
    calls,
  ]);

/** Measures a generator that reports no statistics. */
async function measureProgram(harness: BenchHarness, load: CallLoad, seconds: number, start: typeof startSipp): Promise<SteadyResult> {
  const { calls, warmUpMs } = load;
  const peer = await startPeer(harness);
  const uac = start(harness, load, seconds);
  await sleep(RAMP_S * 1000 + warmUpMs);
  await peer.readCounters();
  const startMs = performance.now();
  const startCpu = uac.cpuSeconds();
  await sleep(seconds * 1000);
  const elapsedMs = performance.now() - startMs;
  const cpuSeconds = uac.cpuSeconds() - startCpu;
  const echoed = await peer.readCounters();
  for (const each of [uac, peer.uas, peer.echo]) await each.stop('SIGKILL');
  requireAudio(echoed.packets, calls, elapsedMs);
  const cores = (cpuSeconds * 1000) / elapsedMs;
  return { cores, words: `${calls} calls at ${cores.toFixed(3)} core; ${describeEcho(echoed, elapsedMs / 1000)}` };
}

function contender(name: string, calls: number, measure: () => Promise<SteadyResult>): Contender {
  return {
    name,
    async run() {
      const { cores, words: details } = await measure();
      return { figure: calls / cores, words: details };
    },
  };
}

export const contendersOf = (harness: BenchHarness, load: CallLoad, seconds: number): Contender[] => [
  contender('quilt sip', load.calls, () => measureWorker(harness, load, seconds)),
  contender('SIPp', load.calls, () => measureProgram(harness, load, seconds, startSipp)),
  contender(UPPER_BOUND, load.calls, () => measureProgram(harness, load, seconds, startAudioOnly)),
];
