// Benchmark `h323-calls`: complete H.323 calls without media (setup, a short hold, teardown) per core-second of caller
// and callee together, both warmed up and on loopback. The baseline is our SIP stack over TCP at the same rate, where
// all calls share one connection; each H.323 call opens its own. The result is for the type's default procedures, in
// the first row.

import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import type { Signalling } from './harness/call-party.ts';
import { type BenchHarness, describeCores, withBenchHarness } from './harness/harness.ts';
import { resultOf, startParty } from './harness/parties.ts';
import { alternate, type Contender } from './harness/rounds.ts';

export const about = 'complete H.323 calls per core-second of both ends, compared with our SIP over TCP';

const RATE_PER_S = 800;
const HOLD_MS = 100;
const GOAL = 800;
const VARIANTS: Readonly<Record<string, Signalling>> = {
  'h323, fast connect, tunnelled': { h323: { isFastConnect: true, isTunnelling: true, isEarlyH245: false } },
  'sip on TCP': { sip: 'tcp' },
  'h323, slow start, tunnelled': { h323: { isFastConnect: false, isTunnelling: true, isEarlyH245: false } },
  'h323, slow start, two connections': { h323: { isFastConnect: false, isTunnelling: false, isEarlyH245: false } },
};

/** A new port for each round, because the previous round's connections are still in TIME_WAIT. */
let nextPort = 11_720;

function contender(harness: BenchHarness, name: string, signalling: Signalling, seconds: number): Contender {
  const rate = { ratePerS: RATE_PER_S, warmUpCalls: RATE_PER_S * seconds, calls: RATE_PER_S * seconds, holdMs: HOLD_MS };
  return {
    name,
    async run() {
      const port = nextPort++;
      const callee = await startParty(harness, { signalling, port, rate: null });
      const caller = await startParty(harness, { signalling, port, rate });
      const calleeBefore = callee.cpuSeconds();
      const { completed, failed, cpuSeconds } = await resultOf(caller);
      const calleeSeconds = callee.cpuSeconds() - calleeBefore;
      for (const each of [caller, callee]) await each.stop('SIGKILL');
      const [callerUs, calleeUs] = [cpuSeconds, calleeSeconds].map((each) => Math.round((each * 1e6) / completed));
      const details = `caller ${callerUs} and callee ${calleeUs} µs per call; ${completed} calls, failed ${JSON.stringify(failed)}`;
      return { figure: completed / (cpuSeconds + calleeSeconds), words: details };
    },
  };
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [rounds, seconds, variantCount] = quick ? [1, 5, 2] : [3, 8, 4];
  out(`${RATE_PER_S} calls per second, each held for ${HOLD_MS} ms; ${describeCores()}`);
  return withBenchHarness(async (harness) => {
    const contenders = Object.entries(VARIANTS).map(([name, signalling]) => contender(harness, name, signalling, seconds));
    const medians = await alternate(contenders.slice(0, variantCount), rounds, 'calls/core-second');
    const [figure, baseline] = medians as [number, number];
    for (const [index, median] of medians.entries())
      publish(`Calls per CPU-second of both ends, ${contenders[index]!.name}`, amount(median));
    out(`a call uses ${(baseline / figure).toFixed(2)} times the CPU of a SIP call; the goal is at most 2`);
    return { figure, unit: 'calls/core-second', baseline, reach: GOAL, better: 'higher' };
  });
}
