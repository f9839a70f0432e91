// Benchmark `sip-calls`: complete calls (INVITE, 180, 200, ACK, a short hold, BYE, 200) per CPU-second of the SIP
// stack, without media. The baseline is SIPp's uac scenario at the same rate and hold time, against the same SIPp uas
// on the other core. The stack runs a full dialog for each call, with transactions, timers and a recorded setup time,
// and is measured after a warm-up. SIPp needs no warm-up and is measured for its whole run.

import { out } from '../../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import type { PartyConfig } from './harness/call-party.ts';
import { type BenchHarness, describeCores, withBenchHarness } from './harness/harness.ts';
import { shellTimesOf } from './harness/parse.ts';
import { resultOf, startParty } from './harness/parties.ts';
import { alternate, type Contender, UPPER_BOUND } from './harness/rounds.ts';
import { requireSipp, startUas, uacCommand } from './harness/sipp.ts';

export const about = "complete SIP calls per CPU-second against SIPp's uac scenario";

const UAS_PORT = 5_070;
const UAC_PORT = 5_071;
const RATE_PER_S = 2_000;
const HOLD_MS = 100;
/** V8 optimizes the functions that run once per call only after 10,000 to 15,000 calls, and compiles them on the measured core. */
const WARM_UP_S = 12;
const LIMIT_S = 30;

function party(name: string, signalling: PartyConfig['signalling'], harness: BenchHarness, seconds: number): Contender {
  return {
    name,
    async run() {
      const uas = await startUas(harness, UAS_PORT);
      const rate = { ratePerS: RATE_PER_S, warmUpCalls: RATE_PER_S * WARM_UP_S, calls: RATE_PER_S * seconds, holdMs: HOLD_MS };
      const caller = await startParty(harness, { signalling, port: UAS_PORT, rate });
      const { completed, failed, cpuSeconds, elapsedMs, retransmissions } = await resultOf(caller);
      for (const each of [caller, uas]) await each.stop('SIGKILL');
      const details = `${completed} calls at ${((cpuSeconds * 1000) / elapsedMs).toFixed(2)} core, failed ${JSON.stringify(failed)}, ${retransmissions} retransmissions`;
      return { figure: completed / cpuSeconds, words: details };
    },
  };
}

function sipp(harness: BenchHarness, seconds: number): Contender {
  const calls = RATE_PER_S * seconds;
  return {
    name: 'SIPp uac',
    async run() {
      const uas = await startUas(harness, UAS_PORT);
      const { command, args } = uacCommand({ uasPort: UAS_PORT, port: UAC_PORT, rate: RATE_PER_S, calls, holdMs: HOLD_MS });
      // The shell's `times` reports the CPU time of its child, which /proc no longer has after it exits. Exit code 0
      // means that every call succeeded.
      const shell = harness.start('generator', '/bin/bash', [
        '-c',
        '"$@" >/dev/null 2>&1; echo "exit $?"; times',
        'bash',
        command,
        ...args,
      ]);
      const exit = await shell.line((seconds + LIMIT_S) * 1000);
      await shell.line();
      const cpuSeconds = shellTimesOf(await shell.line());
      await uas.stop('SIGKILL');
      if (exit !== 'exit 0') throw new Error(`SIPp did not complete all calls: ${exit}`);
      return { figure: calls / cpuSeconds, words: `${calls} calls at ${(cpuSeconds / seconds).toFixed(2)} core, none failed` };
    },
  };
}

export const contendersOf = (harness: BenchHarness, seconds: number): Contender[] => [
  party('quilt sip stack', { sip: 'udp' }, harness, seconds),
  sipp(harness, seconds),
  party(UPPER_BOUND, 'canned', harness, seconds),
];

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  requireSipp();
  const [rounds, seconds] = quick ? [1, 5] : [3, 6];
  out(`${RATE_PER_S} calls per second, each held for ${HOLD_MS} ms, against SIPp's uas; ${describeCores()}`);
  return withBenchHarness(async (harness) => {
    const [figure, baseline] = (await alternate(contendersOf(harness, seconds), rounds, 'calls/CPU-second')) as [number, number];
    return { figure, unit: 'calls/CPU-second', baseline, reach: 1, reachIs: 'ratio', better: 'higher' };
  });
}
