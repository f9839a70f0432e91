// The verdict table. Precedence follows k6 where it applies: an abort outranks failed thresholds, and Ctrl-C exits with
// 105 even if thresholds failed. An invalid measurement (tainted windows, missing windows of surviving nodes, undelivered
// load) also outranks thresholds, because a threshold on such data proves nothing.

import type { ExitName } from '../../base/errors.ts';
import type { EndReason } from '../../core/messages.ts';
import { HOOK_ABORTED, HOOK_THREW } from '../../stats/metrics/builtin-metrics.ts';
import { formatCount, formatPercent, plural } from '../../stats/units.ts';
import { stopBreachText, uncertainMissesText } from './breaches.ts';
import { limitText, VERDICT_LIMITS } from './limits.ts';
import {
  causeSuffix,
  missingGroups,
  missingText,
  missingWindowFraction,
  shortfallCause,
  shortGroups,
  startedText,
} from './load-reasons.ts';
import { NOTE_RULES } from './note-rules.ts';
import { endedBy, endRow, faultRow, ruleOf, targetRow, textRow, type VerdictRow, withEndMessage } from './rule.ts';
import { failedThresholdsText, unmetThresholds } from './target-reasons.ts';

export const STORAGE_FAILED = 'the results could not be written to disk';

/** Gives k6's exit code to a setup or teardown that the target broke. A run that was cut short keeps the code of its end. */
const hookRow = (cause: string, exit: ExitName, action: string): VerdictRow => ({
  code: cause,
  description: `The setup or teardown of a k6 script ${action} after a failure of the target.`,
  when: (facts) => facts.hookFailure === cause && endedBy('setup-failed', 'completed')(facts),
  exit,
  message: ({ end }) => `the k6 script ${action} after the target had failed${end === 'completed' ? ' in teardown()' : ''}`,
});

const partialRow = (code: string, end: EndReason, exit: ExitName, event: string): VerdictRow =>
  textRow(code, exit, `The report is partial, because its node ${event} before the run ended, so no later rule applies.`, (facts) =>
    facts.isPartial === true && facts.end === end
      ? `this report is partial and is not the verdict of the run: ${facts.soleReporter ?? 'the seed'} ${event} before the run ended`
      : '',
  );

export const PARTIAL_RULES: readonly VerdictRow[] = [
  partialRow('partial-left', 'stopped', 'stoppedByOperator', 'left'),
  partialRow('partial-lost', 'coordinator-lost', 'quorumLost', 'was lost'),
];

/** Ordered by precedence: the first matching row determines the verdict and exit code. */
const ROWS: readonly VerdictRow[] = [
  // A pipeline reads only the exit code, and must learn that a host may be broken whatever else went wrong.
  faultRow('fault-stuck', 'faultNotReverted', 'A host reported that it could not heal a fault.'),
  faultRow('fault-unconfirmed', 'faultNotReverted', 'A host never confirmed that it had healed a fault.'),
  endRow('internal-fault', 'internalFault', 'An error in quilt-swarm itself ended the run.', 'quilt-swarm itself failed'),
  {
    code: 'fault-not-reverted',
    description: 'A fault could not be reverted, and the run does not record on which host.',
    when: (facts) => facts.faultsNotReverted > 0 && !facts.faults?.['fault-stuck'],
    exit: 'faultNotReverted',
    message: (facts) => `${plural(facts.faultsNotReverted, 'fault')} could not be reverted and may still affect the target`,
  },
  endRow('storage-failed', 'storageFailed', 'The results could not be written to disk.', STORAGE_FAILED),
  ...PARTIAL_RULES,
  hookRow(HOOK_THREW, 'simulatorBrokeContract', 'threw an exception'),
  hookRow(HOOK_ABORTED, 'abortedByScenario', 'aborted the test'),
  endRow('setup-failed', 'setupFailed', 'The setup of the scenario, a group or the meetings failed.', 'the load did not start'),
  endRow('target-unresolved', 'badConfiguration', 'No machine could resolve the name of a target.', 'the load did not start'),
  endRow(
    'unplaceable',
    'capacityNeverReached',
    'The nodes lacked the endpoint types or labels that the load needs.',
    'the load could not be assigned to the available nodes',
  ),
  endRow('capacity-never-reached', 'capacityNeverReached', 'The expected nodes did not join in time.', 'the expected nodes did not join'),
  {
    code: 'contract-broken',
    description: 'An endpoint program violated its contract.',
    when: (facts) => facts.end === 'contract-broken' || facts.contractBreaks > 0,
    exit: 'simulatorBrokeContract',
    message: (facts) =>
      facts.contractBreaks > 0
        ? `endpoint programs violated their contract ${facts.contractBreaks === 1 ? 'once' : `${formatCount(facts.contractBreaks)} times`}`
        : withEndMessage('an endpoint program violated its contract')(facts),
  },
  textRow(
    'script-error',
    'simulatorBrokeContract',
    'A script or plug-in threw an exception of its own, or a script measured nothing.',
    ({ scriptErrors }) => scriptErrors ?? '',
  ),
  endRow(
    'quorum-lost',
    'quorumLost',
    'A majority of the voters became unreachable.',
    'quorum was lost: a majority of the nodes became unreachable',
  ),
  endRow('coordinator-lost', 'quorumLost', 'The coordinator was lost and was not replaced.', 'the coordinator was lost'),
  endRow('node-lost', 'abortedBySwarm', 'More nodes were lost than the loss policy allows.', 'more nodes were lost than the policy allows'),
  {
    code: 'aborted-by-scenario',
    description: 'A script aborted the run.',
    when: (facts) => facts.end === 'aborted-by-scenario' || facts.abortReason !== undefined,
    exit: 'abortedByScenario',
    message: (facts) => withEndMessage('the scenario aborted the run')({ ...facts, endMessage: facts.abortReason ?? facts.endMessage }),
  },
  textRow('stop-condition', 'thresholdFailed', 'A stop condition was breached.', ({ stopCondition }) =>
    stopCondition === undefined || stopCondition.isUncertain ? '' : stopBreachText(stopCondition),
  ),
  {
    code: 'aborted-by-threshold',
    description: 'A threshold with abortOnFail failed during the run.',
    when: (facts) => facts.end === 'aborted-by-threshold' && facts.stopCondition === undefined,
    exit: 'thresholdFailed',
    message: withEndMessage('a threshold with abortOnFail failed'),
  },
  endRow('wall-limit', 'budgetReached', 'The run reached its time limit.', 'the time limit of the run was reached'),
  endRow('cost-limit', 'budgetReached', 'The run reached its cost limit.', 'the cost limit of the run was reached'),
  endRow('stopped', 'stoppedByOperator', 'The operator stopped the run.', 'the run was stopped early'),
  {
    code: 'pool-exhausted',
    description: `The run failed with slow or unanswered requests, and more than ${limitText(VERDICT_LIMITS.taintedFractionMax)} of a group's requests had waited for a shared HTTP/1.1 connection, which made them slower than any response of the target.`,
    exit: 'generatorOverloaded',
    message: ({ exhaustedPools = '' }) => exhaustedPools,
  },
  {
    code: 'connections-dropped',
    description:
      'The run failed, all its errors are timeouts or failed lookups, and EC2 dropped as many packets of new connections or lookups.',
    exit: 'generatorOverloaded',
    message: ({ droppedConnections = '' }) => droppedConnections,
    cause: () => 'network-allowance',
  },
  targetRow('not-in', 'Too many users of a group failed to join, were disconnected or had no successful request (`lost_sessions`).'),
  targetRow(
    'stopped-answering',
    'All requests of a group failed until the end of its load, or most of its users left while waiting for a response (`broken_requests`).',
  ),
  {
    code: 'tainted',
    description: `The generator fell behind in more than ${limitText(VERDICT_LIMITS.taintedFractionMax)} of the seconds with load, and \`briefly-late\` does not apply.`,
    when: (facts) => facts.taintedShare > VERDICT_LIMITS.taintedFractionMax && facts.isBrieflyLate !== true,
    exit: 'generatorOverloaded',
    message: (facts) =>
      `the generator fell behind in ${formatPercent(facts.taintedShare)} of the seconds with load${causeSuffix(facts.taintCause)}`,
    cause: ({ taintCause }) => taintCause,
  },
  {
    code: 'windows-missing',
    description: `More than ${limitText(VERDICT_LIMITS.missingFractionMax)} of the windows of the surviving nodes never arrived.`,
    when: (facts) => missingWindowFraction(facts) > VERDICT_LIMITS.missingFractionMax,
    exit: 'generatorOverloaded',
    message: (facts) =>
      `${plural(facts.windowsMissing, 'second')} of measurements from surviving nodes never arrived, so the results are incomplete`,
  },
  {
    code: 'merged-claim-lost',
    description: 'Two nodes claimed the same shard after its samples had been merged with others.',
    when: (facts) => facts.hasInseparableClaims === true,
    exit: 'generatorOverloaded',
    message: () => 'two nodes claimed the same shard after its samples had been merged with others, so the totals may be wrong',
  },
  {
    code: 'load-short',
    description: `More than ${limitText(VERDICT_LIMITS.shortfallFractionMax)} of a group's sessions never started, beyond what the loss policy tolerates.`,
    when: (facts) => facts.end === 'completed' && shortGroups(facts).length > 0,
    exit: 'generatorOverloaded',
    message: (facts) => `only ${startedText(shortGroups(facts))} were started${causeSuffix(shortfallCause(facts))}`,
    cause: shortfallCause,
  },
  {
    code: 'load-missing',
    description: `More than ${limitText(VERDICT_LIMITS.missingLoadFractionMax)} of a group's planned load did not run, beyond what the loss policy tolerates.`,
    when: (facts) => missingGroups(facts, true).length > 0,
    exit: 'generatorOverloaded',
    message: (facts) => `${missingText(facts, true)}${facts.isLoadUnknown ? '' : causeSuffix(shortfallCause(facts))}`,
    cause: (facts) => (facts.isLoadUnknown ? undefined : shortfallCause(facts)),
  },
  {
    code: 'generator-errors',
    description: 'The load generator had at least one error of its own.',
    when: (facts) => facts.generatorErrors > 0,
    exit: 'generatorOverloaded',
    message: (facts) =>
      `${plural(facts.generatorErrors, 'error')} in the load generator, not in the target: ${facts.generatorErrorSummary}`,
  },
  targetRow('request-lost', 'A request always failed, or always had the wrong content (`broken_requests`).'),
  targetRow('transport-lost', 'A WebRTC group always failed to join over one transport (`broken_requests`).'),
  targetRow(
    'stream-lost',
    "Too many of a group's streams of one name never began or stopped for good (`lost_sessions`), or its verified conversation was undelivered for too long (`downtime`).",
  ),
  targetRow('request-stopped', 'A request that had worked failed until the end of the load (`broken_requests`).'),
  targetRow('requests-failed', "Too many of a group's requests failed or timed out (`failed_requests`)."),
  targetRow('downtime', 'A stream was down for too much of the time in which its group expected it (`downtime`).'),
  faultRow('steady-not-back', 'thresholdFailed', 'The target did not return to its steady state after a scheduled fault.'),
  faultRow('not-steady', 'thresholdFailed', 'A scheduled fault was skipped because the target was not in its steady state.'),
  faultRow('fault-not-applied', 'thresholdFailed', 'A scheduled fault was not applied, or hit nothing.'),
  faultRow('fault-uncounted', 'thresholdFailed', 'A host never reported what a scheduled fault hit.'),
  {
    code: 'threshold-failed',
    description: 'A threshold was not met, or had no samples in a completed run.',
    when: (facts) => unmetThresholds(facts).length > 0,
    exit: 'thresholdFailed',
    message: failedThresholdsText,
  },
  // These exceptions must neither hide the target's failure nor let a run pass whose iterations were cut short.
  {
    code: 'ambiguous-exceptions',
    description: 'A k6 script threw more exceptions than the target had errors, so either may be the cause.',
    when: ({ ambiguousExceptions = [] }) => ambiguousExceptions.length > 0,
    exit: 'generatorOverloaded',
    message: ({ ambiguousExceptions = [] }) => {
      const total = ambiguousExceptions.reduce((sum, { count }) => sum + count, 0);
      return `an earlier error of the target or a bug in the script caused ${plural(total, 'exception')}: ${ambiguousExceptions[0]?.example}`;
    },
  },
  {
    code: 'teardown-failed',
    description: 'A teardown failed or did not finish.',
    when: (facts) => facts.teardownFailures > 0 || facts.teardownProblem !== undefined,
    exit: 'teardownFailed',
    message: ({ teardownFailures, teardownProblem }) =>
      [teardownFailures > 0 && `${plural(teardownFailures, 'meeting')} could not be torn down`, teardownProblem].filter(Boolean).join('; '),
  },
  // This row comes last, so that it hides no certain failure.
  {
    code: 'latency-uncertain',
    description:
      'A threshold or stop condition on a latency was missed, but could hold with `ep_latency_uncertainty` subtracted. So could one on a latency or on packet loss without the packets of `net_allowance_exceeded`.',
    exit: 'generatorOverloaded',
    message: ({ thresholds, stopCondition }) => uncertainMissesText(thresholds, stopCondition),
    cause: ({ thresholds, stopCondition, taintCause }) => {
      const isAboveAllowance = [stopCondition, ...thresholds].some((miss) => miss?.isUncertain && miss.why !== undefined);
      return isAboveAllowance ? 'network-allowance' : taintCause;
    },
  },
  ...NOTE_RULES,
];

export const VERDICT_TABLE = ROWS.map(ruleOf);
