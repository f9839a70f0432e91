// Measures the CPU cost of SRTP: the `sip` endpoint type in a real worker, at 50 packets per second each way with all
// statistics, with and without `srtp: sdes`. Both call SIPp's uas and exchange media with echo.c on the other core, so
// every packet is encrypted and then decrypted on its return. The result is the number of calls divided by the cores
// used at a fixed load.

import { out } from '../../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { measureDeltas } from './harness/deltas.ts';
import { METRICS } from './harness/engine-load.ts';
import { type BenchHarness, describeCores, HOST, sleep, withBenchHarness } from './harness/harness.ts';
import { alternate, type Contender } from './harness/rounds.ts';
import { requireCallsEstablished, startSipWorker } from './harness/sip-worker.ts';
import { requireSipp, startUas } from './harness/sipp.ts';

export const about = 'secure SIP calls (srtp: sdes) per core, against plain ones';

const UAS_PORT = 5_070;
const ECHO_PORT = 21_000;
const CALLS = 1_000;
const PACKETS_PER_S = 50;
const RAMP_S = 4;
const SETTLE_MS = 1_500;

async function measure(harness: BenchHarness, srtp: 'off' | 'sdes', seconds: number): ReturnType<Contender['run']> {
  const echo = harness.baseline('echo', 'peer', [HOST, ECHO_PORT, 1]);
  await echo.line();
  const uas = await startUas(harness, UAS_PORT, ECHO_PORT, srtp);
  const worker = await startSipWorker(harness, {
    calls: CALLS,
    uasPort: UAS_PORT,
    mediaPorts: [ECHO_PORT],
    rampS: RAMP_S,
    audio: 'audio-80k',
    localPorts: 'shared',
    srtp,
  });
  await sleep(RAMP_S * 1000 + SETTLE_MS);
  const { tally, elapsedMs, cpuSeconds } = await measureDeltas(worker, seconds);
  for (const each of [worker, uas, echo]) await each.stop('SIGKILL');
  requireCallsEstablished(tally, CALLS);
  const received = Math.round((tally.sum(METRICS.packetsReceived) * 1000) / elapsedMs);
  if (received < 0.9 * CALLS * PACKETS_PER_S) throw new Error(`srtp ${srtp}: ${CALLS} calls received only ${received} packets per second`);
  const cores = (cpuSeconds * 1000) / elapsedMs;
  return { figure: CALLS / cores, words: `${CALLS} calls at ${cores.toFixed(3)} core, received ${received} packets/s` };
}

export const contendersOf = (harness: BenchHarness, seconds: number): Contender[] =>
  (['sdes', 'off'] as const).map((srtp) => ({ name: `srtp: ${srtp}`, run: () => measure(harness, srtp, seconds) }));

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  requireSipp();
  const [rounds, seconds] = quick ? [1, 4] : [3, 8];
  out(`${describeCores()}; a ${RAMP_S} s ramp, then measured`);
  return withBenchHarness(async (harness) => {
    const [figure, baseline] = (await alternate(contendersOf(harness, seconds), rounds, 'calls/core')) as [number, number];
    return { figure, unit: 'calls/core', baseline, reach: 0.8, reachIs: 'ratio', better: 'higher' };
  });
}
