// Runs one step of a load ladder, with endpoints that exchange audio-80k and video-150k with echo.c, and formats it as
// a table row. A step is sustained if the generator's pinned core keeps up (`isSustained`), and the echo returns
// the packets.

import { readFileSync } from 'node:fs';
import { scriptPacketsPerSecond } from '../../../../node/protocols/media/packet-script.ts';
import { profileScript } from '../../../../node/protocols/media/sources.ts';
import { type MeasuredSpan, measureDeltas } from './deltas.ts';
import { METRICS, startEngineLoad } from './engine-load.ts';
import { type BenchHarness, HOST, sleep } from './harness.ts';
import { parseNumbers } from './parse.ts';

export const PROFILES = ['audio-80k', 'video-150k'] as const;
const PORT = 21_000;
/** Several ports, so that their receive buffers can hold the packets that arrive while the echo waits for its core. */
const PORTS = 8;
/** The streams start within 3 s. Their quality intervals and RTCP reports begin 5 s later, and V8 then compiles that code. */
const WARM_UP_MS = 12_000;
const WARM_UP_MS_QUICK = 3_000;
/** Maximum send lateness of a packet. */
export const LATENESS_MS_MAX = 5;
const SATURATED_CORES = 0.97;

export interface LadderStep {
  readonly endpoints: number;
  readonly network: string;
  readonly span: MeasuredSpan;
  readonly cores: number;
  readonly latenessMsP99: number;
  /** Fraction of the due packets that were sent. */
  readonly sentFraction: number;
  /** Fraction of the expected echoes that were lost, as measured by the engine. */
  readonly lostFraction: number;
  /** Packets dropped at the generator's sockets, and at the echo's. */
  readonly ownDrops: number;
  readonly echoDrops: number;
  readonly echoCores: number;
  /** CPU time that a hypervisor withheld from the machine. Packets are late during it, whatever the generator does. */
  readonly stolenCores: number;
}

/** The steal column of /proc/stat counts ticks of 10 ms. */
const stolenMs = (): number => Number(readFileSync('/proc/stat', 'latin1').split(/\s+/, 9)[8]) * 10;

export async function runStep(harness: BenchHarness, endpoints: number, seconds: number, quick: boolean): Promise<LadderStep> {
  const echo = harness.baseline('echo', 'peer', [HOST, PORT, PORTS, 'gso']);
  await echo.line();
  const readEchoCounters = async (): Promise<Record<'dropsEver' | 'cpuSecondsEver', number>> => {
    echo.child.stdin?.write('\n');
    return parseNumbers(await echo.line(), ['dropsEver', 'cpuSecondsEver']);
  };
  const { program, network } = await startEngineLoad(harness, {
    endpoints,
    profiles: PROFILES,
    remotePort: PORT,
    remotePorts: PORTS,
  });
  await sleep(quick ? WARM_UP_MS_QUICK : WARM_UP_MS);
  const before = await readEchoCounters();
  const [startMs, stolenBeforeMs] = [performance.now(), stolenMs()];
  const span = await measureDeltas(program, seconds);
  const stolenCores = (stolenMs() - stolenBeforeMs) / (performance.now() - startMs);
  const after = await readEchoCounters();
  await program.stop('SIGKILL');
  await echo.stop('SIGKILL');
  const { tally, elapsedMs } = span;
  const lost = tally.rate(METRICS.lost);
  const duePerS = endpoints * PROFILES.reduce((sum, profile) => sum + scriptPacketsPerSecond(profileScript(profile)), 0);
  return {
    endpoints,
    network,
    span,
    cores: (span.cpuSeconds * 1000) / elapsedMs,
    latenessMsP99: tally.percentile(METRICS.sendLateness, 99),
    sentFraction: tally.sum(METRICS.packetsSent) / (duePerS * span.deltas),
    lostFraction: lost.total === 0 ? 0 : lost.pass / lost.total,
    ownDrops: tally.health.reduce((sum, { socketDrops }) => sum + socketDrops, 0),
    echoDrops: after.dropsEver - before.dropsEver,
    echoCores: ((after.cpuSecondsEver - before.cpuSecondsEver) * 1000) / elapsedMs,
    stolenCores,
  };
}

/** Whether the generator is saturated: too busy, or dropping packets itself. */
export const isSaturated = ({ cores, ownDrops }: LadderStep): boolean => cores > SATURATED_CORES || ownDrops > 0;

/** Whether one core sent, received and measured 99 % of the packets on time, without a tainted window. */
export const isSustained = (step: LadderStep): boolean =>
  !isSaturated(step) &&
  step.latenessMsP99 <= LATENESS_MS_MAX &&
  step.span.deltasTainted === 0 &&
  step.sentFraction >= 0.99 &&
  step.lostFraction <= 0.01;

const columns: readonly (readonly [title: string, value: (step: LadderStep) => string])[] = [
  ['endpoints', ({ endpoints }) => String(endpoints)],
  ['cores', ({ cores }) => cores.toFixed(3)],
  ['us/s each', ({ cores, endpoints }) => ((cores * 1e6) / endpoints).toFixed(0)],
  ['late p99 ms', ({ latenessMsP99 }) => latenessMsP99.toFixed(2)],
  ['sent %', ({ sentFraction }) => (sentFraction * 100).toFixed(1)],
  ['lost %', ({ lostFraction }) => (lostFraction * 100).toFixed(2)],
  ['own drops', ({ ownDrops }) => String(ownDrops)],
  ['resident MB', ({ span }) => (span.residentBytes / 1e6).toFixed(0)],
  ['tainted', ({ span }) => `${span.deltasTainted}/${span.deltas}`],
  ['echo cores', ({ echoCores }) => echoCores.toFixed(2)],
  ['echo drops', ({ echoDrops }) => String(echoDrops)],
  ['stolen cores', ({ stolenCores }) => stolenCores.toFixed(2)],
];

const formatRow = (cells: readonly string[]): string =>
  cells.map((cell, index) => cell.padStart((columns[index]?.[0].length ?? 0) + 2)).join('');

export const ladderTitle = (): string => formatRow(columns.map(([title]) => title));

export function ladderRow(step: LadderStep): string {
  const reasons = step.span.taints.length === 0 ? '' : `  (${step.span.taints.join('; ')})`;
  return formatRow(columns.map(([, value]) => value(step))) + reasons;
}
