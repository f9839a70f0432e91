// Measures the calls with 50 packets per second each way that one generator core sustains: the `sip` endpoint type in a
// real worker with all statistics, against SIPp's uac with rtp_stream (which never reads the returned media). Both call
// the same SIPp uas and exchange media with echo.c on the other core, which independently measures how far packets lag
// their 20 ms grid.
//
// Calls per core is extrapolated from the CPU usage at a fixed load, so a full run finally tests that number and shows
// its p99 lateness.

import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { workerFlags } from '../../../node/runtime/worker-pool/worker-process.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { measureDeltas } from './harness/deltas.ts';
import { METRICS } from './harness/engine-load.ts';
import { type BenchHarness, type BenchProcess, describeCores, HOST, root, sleep, withBenchHarness } from './harness/harness.ts';
import { LATENESS_MS_MAX } from './harness/ladder.ts';
import { parseNumbers } from './harness/parse.ts';
import { alternate, type Contender, UPPER_BOUND } from './harness/rounds.ts';
import { requireCallsEstablished, startSipWorker } from './harness/sip-worker.ts';
import { requireSipp, startUacWithAudio, startUas } from './harness/sipp.ts';

export const about = 'calls with two-way audio that one core sustains with statistics, against SIPp with rtp_stream';

const UAS_PORT = 5_070;
const UAC_PORT = 5_071;
const ECHO_PORT = 21_000;
const RAMP_S = 4;
const PACKET_MS = 20;
/** Time for the calls to settle after the ramp. */
const SETTLE_MS = 1_500;
const LOADS = [500, 1_000, 2_000];
/** The load of a quick run and of the `peers` benchmark. */
const CALLS = 1_000;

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

/** With fewer packets at the echo, the measured load would not be the stated one. */
function requireAudio(packets: number, calls: number, elapsedMs: number): void {
  const due = (calls * elapsedMs) / PACKET_MS;
  if (packets < 0.95 * due) throw new Error(`the echo saw only ${packets} of ${Math.round(due)} packets`);
}

async function measureWorker(
  harness: BenchHarness,
  calls: number,
  seconds: number,
  localPorts: 'shared' | 'own',
): Promise<SteadyResult & { latenessMsP99: number }> {
  const peer = await startPeer(harness);
  const program = await startSipWorker(harness, {
    calls,
    uasPort: UAS_PORT,
    mediaPorts: [ECHO_PORT],
    rampS: RAMP_S,
    audio: 'audio-80k',
    localPorts,
  });
  await sleep(RAMP_S * 1000 + SETTLE_MS);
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
  return { cores, words: details, latenessMsP99 };
}

function startSipp(harness: BenchHarness, calls: number, seconds: number): BenchProcess {
  const holdMs = RAMP_S * 1000 + SETTLE_MS + seconds * 1000 + 30_000;
  return startUacWithAudio(harness, { uasPort: UAS_PORT, port: UAC_PORT, rate: calls / RAMP_S, calls, holdMs });
}

const startAudioOnly = (harness: BenchHarness, calls: number): BenchProcess =>
  harness.start('generator', process.execPath, [
    ...workerFlags(),
    join(root, 'tools/bench/media/harness/audio-only.ts'),
    HOST,
    ECHO_PORT,
    calls,
  ]);

/** Measures a generator that reports no statistics. */
async function measureProgram(harness: BenchHarness, calls: number, seconds: number, start: typeof startSipp): Promise<SteadyResult> {
  const peer = await startPeer(harness);
  const uac = start(harness, calls, seconds);
  await sleep(RAMP_S * 1000 + SETTLE_MS);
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

/** Runs decreasing fractions of the extrapolated count until p99 lateness is within the limit. */
async function verifyExtrapolation(harness: BenchHarness, extrapolated: number, seconds: number): Promise<void> {
  for (const fraction of [0.95, 0.9, 0.8, 0.7, 0.6]) {
    const calls = Math.floor((extrapolated * fraction) / 50) * 50;
    const { words: details, latenessMsP99 } = await measureWorker(harness, calls, seconds, 'shared');
    out(`  at ${(fraction * 100).toFixed(0)} % of the extrapolation: ${details}`);
    if (latenessMsP99 <= LATENESS_MS_MAX) return;
  }
}

export const contendersOf = (harness: BenchHarness, seconds: number, calls = CALLS): Contender[] => [
  contender('quilt sip', calls, () => measureWorker(harness, calls, seconds, 'shared')),
  contender('SIPp', calls, () => measureProgram(harness, calls, seconds, startSipp)),
  contender(UPPER_BOUND, calls, () => measureProgram(harness, calls, seconds, startAudioOnly)),
];

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  requireSipp();
  const [rounds, seconds] = quick ? [1, 4] : [3, 8];
  out(`${describeCores()}; a ${RAMP_S} s ramp, then measured; both call SIPp's uas, media to echo.c`);
  return withBenchHarness(async (harness) => {
    const results: [number, number][] = [];
    // One port per call costs more. Loads above its own extrapolation are skipped, because calls that go silent measure
    // nothing.
    let ownPortsCallsPerCore = quick ? 0 : Number.POSITIVE_INFINITY;
    for (const calls of quick ? [CALLS] : LOADS) {
      const contenders = contendersOf(harness, seconds, calls);
      const isOwnRun = ownPortsCallsPerCore > calls;
      if (isOwnRun) contenders.push(contender('quilt sip, own ports', calls, () => measureWorker(harness, calls, seconds, 'own')));
      else if (!quick)
        out(`  quilt sip, own ports      not run with ${calls} calls: it sustains ${ownPortsCallsPerCore.toFixed(0)} per core`);
      const [figure, baseline, , ownPortsResult] = (await alternate(contenders, rounds, 'calls/core')) as [number, number, number, number?];
      ownPortsCallsPerCore = ownPortsResult ?? ownPortsCallsPerCore;
      results.push([figure, baseline]);
    }
    const [figure, baseline] = results.at(-1)!;
    if (!quick) await verifyExtrapolation(harness, figure, seconds);
    return { figure, unit: 'calls/core', baseline, reach: 1.5, reachIs: 'ratio', better: 'higher' };
  });
}
