// The programs of the row `sip-calls`. Each makes complete calls (INVITE, 180, 200, ACK, a short hold, BYE, 200) without media to
// SIPp's uas on the other core. Our stack runs a full dialog for each call, with transactions, timers and a recorded setup time.

import type { PartyConfig } from '../../media/harness/call-party.ts';
import type { BenchHarness } from '../../media/harness/harness.ts';
import { shellTimesOf } from '../../media/harness/parse.ts';
import { resultOf, startCaller } from '../../media/harness/parties.ts';
import { type Contender, UPPER_BOUND } from '../../media/harness/rounds.ts';
import { startUas, uacCommand } from '../../media/harness/sipp.ts';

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
      const caller = await startCaller(harness, { signalling, port: UAS_PORT, rate });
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
  party('quilt sip stack', 'stack', harness, seconds),
  sipp(harness, seconds),
  party(UPPER_BOUND, 'canned', harness, seconds),
];
