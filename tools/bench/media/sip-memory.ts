// Measures the memory per SIP endpoint with media: the growth of a worker's resident set from 200 to 2,200 established
// calls with two-way audio, each in a fresh worker and after garbage collection. The peers are SIPp's uas and echo.c,
// so the far end is not included. Resident memory covers the heap, off-heap buffers and socket state in the process,
// but not the kernel's socket memory.

import { out } from '../../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { measureDeltas } from './harness/deltas.ts';
import { METRICS } from './harness/engine-load.ts';
import { type BenchHarness, describeCores, HOST, root, sleep, withBenchHarness } from './harness/harness.ts';
import { requireCallsEstablished, startSipWorker } from './harness/sip-worker.ts';
import { requireSipp, startUas } from './harness/sipp.ts';

export const about = 'resident memory per established SIP endpoint with audio, in a worker';

const UAS_PORT = 5_070;
const ECHO_PORT = 21_000;
const FEW = 200;
const MANY = 2_200;
const GOAL_KB = 30;
const COLLECT_MS = 1_000;
const BYTES_PER_KB = 1_000;

async function residentBytes(
  harness: BenchHarness,
  calls: number,
  rampS: number,
  holdMs: number,
  localPorts: 'shared' | 'own',
): Promise<number> {
  const echo = harness.baseline('echo', 'peer', [HOST, ECHO_PORT, 1]);
  await echo.line();
  const uas = await startUas(harness, UAS_PORT, ECHO_PORT);
  const nodeFlags = ['--expose-gc', '--import', `${root}tools/bench/media/harness/collect-garbage.ts`];
  const init = { calls, uasPort: UAS_PORT, mediaPorts: [ECHO_PORT], rampS, audio: 'audio-80k', localPorts, nodeFlags } as const;
  const program = await startSipWorker(harness, init);
  await sleep(rampS * 1000 + holdMs);
  const { tally } = await measureDeltas(program, 1);
  process.kill(program.pid, 'SIGUSR2');
  await sleep(COLLECT_MS);
  const bytes = program.residentBytes();
  for (const each of [program, uas, echo]) await each.stop('SIGKILL');
  const established = tally.level('sip_calls_active');
  const detail = `${(bytes / 1e6).toFixed(1)} MB resident, ${tally.sum(METRICS.packetsReceived)} packets received in the second before`;
  out(`  ${established} of ${calls} calls, ${localPorts} ports: ${detail}`);
  requireCallsEstablished(tally, calls);
  return bytes;
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  requireSipp();
  out(describeCores());
  const [rampS, holdMs] = quick ? [5, 1_000] : [10, 10_000];
  const results = await withBenchHarness(async (harness) => {
    const kilobytes: number[] = [];
    for (const localPorts of quick ? (['shared'] as const) : (['shared', 'own'] as const)) {
      const few = await residentBytes(harness, FEW, rampS, holdMs, localPorts);
      const many = await residentBytes(harness, MANY, rampS, holdMs, localPorts);
      kilobytes.push((many - few) / (MANY - FEW) / BYTES_PER_KB);
    }
    return kilobytes;
  });
  if (results[1] !== undefined) out(`with dedicated ports: ${results[1].toFixed(1)} kB per endpoint`);
  return { figure: results[0]!, unit: 'kB/endpoint', baseline: null, reach: GOAL_KB, better: 'lower' };
}
