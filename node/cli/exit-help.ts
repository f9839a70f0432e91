// Explains each exit code, for `help exit-codes` and the reference. The type makes a code without an explanation a compile error.

import { EXIT, type ExitName } from '../base/errors.ts';
import { wrap } from '../results/present/terminal/text.ts';

export const EXIT_HELP: Readonly<Record<ExitName, { readonly meaning: string; readonly advice: string }>> = {
  pass: {
    meaning: 'The run passed, or the command succeeded.',
    advice: 'If you expected a failure, check that the scenario has thresholds.',
  },
  internalFault: { meaning: 'An internal error occurred, or a check of `doctor` failed.', advice: "Read the message and the node's log." },
  abortedBySwarm: {
    meaning: 'More nodes were lost than the policy allows.',
    advice: 'Read the logs of the lost nodes. To continue after a loss, change `onNodeLoss`.',
  },
  thresholdFailed: {
    meaning: 'A threshold or regression budget failed, or the target did not serve the load.',
    advice: 'Read the reason below the verdict. A threshold on a metric without samples fails too.',
  },
  setupFailed: {
    meaning: 'Setup failed.',
    advice: 'Check the setup, the meeting provisioning requests and external programs, or raise `setupTimeout`.',
  },
  teardownFailed: {
    meaning: 'Teardown failed.',
    advice:
      'Remove the leftover meetings and what the setup created from the target. After ' +
      '`launch`, instances may still be running, so run `quilt-swarm reap`.',
  },
  badConfiguration: {
    meaning: 'The scenario, the configuration or the arguments are invalid.',
    advice: 'Run `quilt-swarm validate`, which reports all errors with their lines.',
  },
  stoppedByOperator: { meaning: 'A signal or the operator stopped the run.', advice: 'The summary covers the run up to the stop.' },
  simulatorBrokeContract: {
    meaning: 'A script or plug-in threw an exception, or an endpoint program violated its contract.',
    advice:
      'For a script or a plug-in, the summary names the file and line. Otherwise, read the ' +
      "program's output under `nodes/`, and compare it with the `exec` protocol.",
  },
  abortedByScenario: {
    meaning: 'A k6 script called `test.abort()` or `test.fail()`.',
    advice: "Read the script's message below the verdict.",
  },
  quorumLost: {
    meaning: 'The coordinator or the quorum was lost.',
    advice: 'Raise `--coordinator-timeout`, use `--on-coordinator-loss reelect`, or add seeds.',
  },
  capacityNeverReached: {
    meaning:
      'Too few nodes joined, none has the labels or endpoint type that a group needs, or ' +
      '`launch` refused instances with less than half of the estimated cores.',
    advice:
      'Check that the nodes can reach the seed. Check cores and labels with `quilt-swarm ' +
      'plan`. `--allow-overload` or `--ignore-checks` overrides the refusal of `launch`.',
  },
  faultNotReverted: {
    meaning: 'Healing a fault failed or was not confirmed. This code takes precedence over all others.',
    advice:
      'The host may still be broken. Run the commands that the summary prints on that ' +
      "host, and then `quilt-swarm heal` as the scout's user.",
  },
  budgetReached: {
    meaning: 'The cost or time limit was reached.',
    advice: "Raise `--max-cost`, `--max-run-time` or the scenario's `deadline`.",
  },
  generatorOverloaded: {
    meaning: 'The run is tainted: the load was not generated or measured as planned.',
    advice: 'The result proves nothing about the target. Follow the hint below the verdict, and repeat the run.',
  },
  inconclusive: {
    meaning: 'With `--fail-inconclusive`: the runs cannot decide a regression budget.',
    advice: 'Run both tests for as long as the output says, or widen the budget.',
  },
  storageFailed: {
    meaning: 'The disk is full, or a write to it failed.',
    advice: 'Free some space, or choose another disk with `--run-folder` or `--data`.',
  },
};

const HELP_COLUMNS = 80;
const MEANING_INDENT = ' '.repeat(7);

export function exitCodesHelp(): string[] {
  const rows = (Object.keys(EXIT) as ExitName[]).flatMap((name) => {
    const lines = wrap(EXIT_HELP[name].meaning.replaceAll('`', '"'), HELP_COLUMNS - MEANING_INDENT.length);
    return lines.map((line, index) => (index === 0 ? `  ${EXIT[name]}`.padEnd(MEANING_INDENT.length) : MEANING_INDENT) + line);
  });
  return ['Exit codes:', ...rows];
}
