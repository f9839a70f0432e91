// Computes a run's verdict from VerdictFacts with one table, in which the first matching row decides and every matching
// row is listed as a reason. Precedence follows k6 where it applies: an abort outranks failed thresholds, and Ctrl-C
// exits with 105 even if thresholds failed.
//
// An invalid measurement (tainted windows, missing windows of surviving nodes, undelivered load) also outranks
// thresholds, because a threshold on such data proves nothing. Load is evaluated per group, so one group's surplus
// never offsets another's shortfall.

import { EXIT, type ExitName } from '../../base/errors.ts';
import type { StopBreach } from '../../core/fault-injection.ts';
import type { EndReason } from '../../core/messages.ts';
import type { NodeLossPolicy } from '../../plan/plan-types.ts';
import { formatCount, formatElapsed, formatPercent, plural, truncatedList } from '../../stats/units.ts';
import type { Outage } from '../aggregate/outages.ts';
import type { FaultCode, FaultReasons } from '../impact/reasons.ts';
import type { RequestsSummary, StreamDelivery, ThresholdResult, Verdict, VerdictReason } from '../schemas/summary-types.ts';
import { TAINT_CAUSES, type TaintCause } from '../schemas/taint-causes.ts';
import { stopBreachText } from './breaches.ts';
import type { MissingLoad } from './missing-load.ts';
import { degradedStreamsText, lostRequestsText, lostStreamsText } from './summary-delivery.ts';

export const VERDICT_LIMITS = {
  /** Fraction of load windows that may be tainted. A one-second GC pause on one node in ten does not invalidate a minute. */
  taintedFractionMax: 0.05,
  /** Fraction of due endpoint sessions that may fail to start, in addition to a tolerated node loss. */
  shortfallFractionMax: 0.02,
  /** Fraction of planned endpoint time that may be missing, because reassigning a lost node's load takes seconds. */
  missingLoadFractionMax: 0.1,
  /** Fraction of a group's endpoints that may fail to join. */
  failedFractionMax: 0.1,
  /** Fraction of a group's endpoints that may leave while still waiting for a response. */
  unansweredFractionMax: 0.5,
  /** Fraction of the surviving nodes' windows that may be missing. Normally none is. */
  missingFractionMax: 0.001,
} as const;

export interface GroupVerdictFacts {
  readonly group: string;
  readonly type?: string;
  /** Endpoint sessions that were due before the end, and those that started. A restart does not make up for a session that never ran. */
  readonly livesDue: number;
  readonly livesStarted: number;
  readonly livesFinished: number;
  /** Sessions that failed to join. */
  readonly livesFailed: number;
  /** The number of target errors, set if the generator had errors too. Each can account for one failed session. */
  readonly targetErrors?: number;
  readonly activePeakPlanned: number;
  /** Null if no load was missing. */
  readonly missing: MissingLoad | null;
  /** Additional fraction of the planned load that was missing because faults stopped nodes. */
  readonly lostOnPurposeShare?: number;
  /** Endpoints that left while waiting for a response from the target. */
  readonly unanswered: number;
  readonly outages: readonly Outage[];
  /** Description of the most frequent error, or empty if there was none. */
  readonly errorSummary: string;
}

export interface VerdictFacts {
  readonly end: EndReason;
  readonly endMessage: string;
  readonly endCause?: VerdictReason['cause'];
  /** A script aborted the run. The load may have ended before the coordinator learned of it. */
  readonly abortReason?: string | undefined;
  readonly stopCondition?: StopBreach | undefined;
  readonly madeAloneBy?: string | undefined;
  readonly piecedFrom?: readonly string[] | undefined;
  readonly thresholds: readonly ThresholdResult[];
  readonly groups: readonly GroupVerdictFacts[];
  /** Both are undefined in runs without a delivery account. */
  readonly delivery?: readonly StreamDelivery[];
  readonly requests?: RequestsSummary | null;
  /** Descriptions of the requests that never had the expected content. */
  readonly wrongResponses?: readonly string[];
  /** Descriptions of the WebRTC transports on which a group never joined. */
  readonly lostTransports?: readonly { readonly group: string; readonly text: string }[];
  readonly onNodeLoss: NodeLossPolicy;
  /** The number of load nodes in the roster, and the number of them that were lost. */
  readonly nodesLoad: number;
  readonly nodesLost: number;
  /** Lost nodes that were declared lost before the load ended. */
  readonly nodesLostUnderLoad: number;
  /** A node died under load, even if it was restarted or declared lost only after the load had ended. */
  readonly hasNodeDied?: boolean;
  readonly windows: number;
  readonly taintedShare: number;
  /** The most frequent cause of the tainted windows, if the nodes measured one. */
  readonly taintCause?: TaintCause | undefined;
  /** Windows that surviving nodes will never deliver, and seconds of data lost with dead nodes (null if unknown). */
  readonly windowsMissing: number;
  readonly lostSeconds: number | null;
  /** A claim was lost after its samples had been summed with those of other nodes (P3). */
  readonly hasInseparableClaims?: boolean;
  /** Load for which there is no window may have run nevertheless. */
  readonly isLoadUnknown?: boolean;
  readonly contractBreaks: number;
  /** Description of the exceptions in scripts, or empty if there were none. */
  readonly scriptErrors?: string;
  /** Number of generator errors of any other cause. */
  readonly generatorErrors: number;
  /** Description of their most frequent causes. */
  readonly generatorErrorSummary: string;
  readonly teardownFailures: number;
  readonly meetingsLeft?: string | undefined;
  readonly teardownProblem?: string | undefined;
  readonly faultsNotReverted: number;
  /** Undefined in runs without faults and scouts. */
  readonly faults?: FaultReasons | undefined;
  /** Description of the connections that fault proxies could not forward, or empty if there were none. */
  readonly proxyErrors?: string;
  /** Whether a steady state was evaluated. */
  readonly hasSteady?: boolean;
  /** Description of the operator commands that changed the load, or empty if there were none. */
  readonly orders: string;
  /** Notes from endpoint types about conditions that are not failures. */
  readonly remarks: readonly string[];
}

interface VerdictRule {
  readonly code: string;
  readonly when: (facts: VerdictFacts) => boolean;
  readonly level: VerdictReason['level'];
  readonly exit: ExitName;
  readonly message: (facts: VerdictFacts) => string;
  readonly cause?: (facts: VerdictFacts) => TaintCause | undefined;
}

const causeSuffix = (cause: TaintCause | undefined): string => (cause === undefined ? '' : `: ${TAINT_CAUSES[cause].reason}`);

const shortfallCause = ({ nodesLostUnderLoad, hasNodeDied, taintCause }: VerdictFacts): TaintCause | undefined =>
  nodesLostUnderLoad > 0 || hasNodeDied === true ? 'node-lost' : taintCause;

const endedBy =
  (...reasons: EndReason[]) =>
  (facts: VerdictFacts): boolean =>
    reasons.includes(facts.end);
const withEndMessage =
  (text: string) =>
  (facts: VerdictFacts): string =>
    facts.endMessage === '' ? text : `${text}: ${facts.endMessage}`;
const toleratedFraction = ({ onNodeLoss }: VerdictFacts): number => (onNodeLoss.kind === 'tolerate' ? onNodeLoss.percent / 100 : 0);

const isShortBy = ({ livesDue, livesStarted, lostOnPurposeShare = 0 }: GroupVerdictFacts, share: number): boolean =>
  livesDue - livesStarted > livesDue * (share + lostOnPurposeShare);

/** Returns the groups with more unstarted sessions than the loss policy and the shortfall limit allow. */
function shortGroups(facts: VerdictFacts): readonly GroupVerdictFacts[] {
  const share = toleratedFraction(facts) + VERDICT_LIMITS.shortfallFractionMax;
  return facts.groups.filter((group) => isShortBy(group, share));
}

/** Returns the groups whose unstarted sessions the loss policy tolerates, and that have no missing load time to report instead. */
function toleratedShortGroups(facts: VerdictFacts): readonly GroupVerdictFacts[] {
  const short = new Set(shortGroups(facts));
  return facts.groups.filter(
    (group) => !short.has(group) && group.missing === null && isShortBy(group, VERDICT_LIMITS.shortfallFractionMax),
  );
}

const startedText = (groups: readonly GroupVerdictFacts[]): string =>
  describeGroups(
    groups,
    ({ group, livesDue, livesStarted }) => `${formatPercent(livesStarted / livesDue)} of the planned endpoints of ${group}`,
  );

/** Returns the groups with missing load, either above the limit or within it. */
function missingGroups(facts: VerdictFacts, isOverLimit: boolean): readonly GroupVerdictFacts[] {
  const share = toleratedFraction(facts) + VERDICT_LIMITS.missingLoadFractionMax;
  return facts.groups.filter(({ missing }) => missing !== null && missing.share > share === isOverLimit);
}

function missingText(facts: VerdictFacts, isOverLimit: boolean): string {
  const load = describeGroups(missingGroups(facts, isOverLimit), ({ group, missing }) => {
    const { share, seconds, endpoints } = missing as MissingLoad;
    return `${formatPercent(share)} of the planned load of ${group} (up to ${plural(endpoints, 'endpoint')}, ${plural(seconds, 'second')})`;
  });
  return facts.isLoadUnknown ? `it is unknown whether ${load} ran: there are no measurements for that time` : `no node ran ${load}`;
}

function originText({ madeAloneBy, piecedFrom }: VerdictFacts): string {
  if (piecedFrom === undefined) return `only the data that ${madeAloneBy} had`;
  return `the windows of ${truncatedList(piecedFrom, 5, (rest) => ` and ${rest} more`)}, whose last seconds may be missing`;
}

/** Returns the groups in which the target rejected too many endpoints. */
const rejectedGroups = ({ groups }: VerdictFacts): readonly GroupVerdictFacts[] =>
  groups.filter(
    ({ livesStarted, livesFailed, targetErrors = livesFailed }) =>
      Math.min(livesFailed, targetErrors) > livesStarted * VERDICT_LIMITS.failedFractionMax,
  );

function rejectedText({ group, type, livesStarted, livesFailed, errorSummary }: GroupVerdictFacts): string {
  // An HTTP endpoint counts as joined after its first successful request, and nothing disconnects it.
  const outcome = type === 'http' ? 'had no successful request' : 'failed to join or were disconnected';
  return `group ${group}: ${formatCount(livesFailed)} of ${plural(livesStarted, 'user')} ${outcome}: ${errorSummary}`;
}

const lastOutage = ({ outages }: GroupVerdictFacts): Outage | undefined => outages.find(({ toMs }) => toMs === null);

/** Returns the groups to which the target was no longer responding when the load ended. */
const stalledGroups = ({ groups }: VerdictFacts): readonly GroupVerdictFacts[] =>
  groups.filter(
    (group) =>
      lastOutage(group) !== undefined ||
      group.unanswered > Math.max(group.activePeakPlanned, group.livesStarted) * VERDICT_LIMITS.unansweredFractionMax,
  );

const faultSuffix = (fault: string | undefined): string => (fault === undefined ? '' : ` during the fault ${fault}`);

function stalledText(group: GroupVerdictFacts): string {
  const outage = lastOutage(group);
  if (outage === undefined) return `group ${group.group} (${plural(group.unanswered, 'user')} stopped while waiting for a response)`;
  return `group ${group.group} after ${formatElapsed(outage.fromMs)}${faultSuffix(outage.fault)} (${formatCount(outage.failures)} failed)`;
}

/** Returns the groups with a temporary outage. */
const interruptedGroups = ({ groups }: VerdictFacts): readonly GroupVerdictFacts[] =>
  groups.filter(({ outages }) => outages.some(({ toMs }) => toMs !== null));

function interruptedText({ group, outages }: GroupVerdictFacts): string {
  const endedOutages = outages.filter(({ toMs }) => toMs !== null);
  const spans = endedOutages.map(
    ({ fromMs, toMs, fault }) => `from ${formatElapsed(fromMs)} to ${formatElapsed(toMs ?? 0)}${faultSuffix(fault)}`,
  );
  return `group ${group} ${truncatedList(spans, 3, (rest) => ` and ${rest} more times`)}`;
}

/** Returns the streams of the groups that no other reason already describes as down. */
function streamsToExplain(facts: VerdictFacts): readonly StreamDelivery[] {
  const explained = new Set([...rejectedGroups(facts), ...stalledGroups(facts)].map(({ group }) => group));
  return facts.end === 'completed' ? (facts.delivery ?? []).filter(({ group }) => !explained.has(group)) : [];
}

/** Describes the first few groups. */
function describeGroups(groups: readonly GroupVerdictFacts[], textOf: (group: GroupVerdictFacts) => string, separator = ', '): string {
  const shown = groups.slice(0, 3).map(textOf);
  return [...shown, ...(groups.length > shown.length ? [`and ${plural(groups.length - shown.length, 'more group')}`] : [])].join(separator);
}

const missingWindowFraction = (facts: VerdictFacts): number => facts.windowsMissing / Math.max(1, facts.windows + facts.windowsMissing);

function lossOutcome({ onNodeLoss: policy, nodesLostUnderLoad }: VerdictFacts): string {
  // A node that is declared lost only after the load has ended has nothing to reassign.
  if (policy.kind === 'reassign') return nodesLostUnderLoad > 0 ? ' and the load was reassigned' : '';
  return policy.kind === 'tolerate' ? `, which the policy tolerates up to ${policy.percent} %` : '';
}

/** A run that ended early may not have produced a threshold's samples, so their absence is then not a failure. */
function unmetThresholds({ thresholds, end }: VerdictFacts): ThresholdResult[] {
  return thresholds.filter(({ state }) => state === 'fail' || (state === 'no-samples' && end === 'completed'));
}

function failedThresholdsText(facts: VerdictFacts): string {
  const failed = unmetThresholds(facts);
  const names = failed.map(
    ({ selector, expression, state, why = state === 'no-samples' ? 'no samples' : '' }) =>
      `${selector} ${expression}${why === '' ? '' : ` (${why})`}`,
  );
  const ellipsis = names.length > 3 ? ', ...' : '';
  return `${failed.length} of ${plural(facts.thresholds.length, 'threshold')} not met: ${names.slice(0, 3).join(', ')}${ellipsis}`;
}

/** A row that applies if its message is not empty. */
const textRow = (code: string, exit: ExitName, message: VerdictRule['message']): VerdictRule => ({
  code,
  when: (facts) => message(facts) !== '',
  level: exit === 'pass' ? 'note' : 'fail',
  exit,
  message,
});

const faultRow = (code: FaultCode, exit: ExitName = 'pass'): VerdictRule => textRow(code, exit, ({ faults }) => faults?.[code] ?? '');

const STORAGE_FAILED = 'the results could not be written to disk';

/** Ordered by precedence: the first matching row determines the verdict and exit code. */
export const VERDICT_TABLE: readonly VerdictRule[] = [
  // A pipeline reads only the exit code, and must learn that a host may be broken whatever else went wrong.
  faultRow('fault-stuck', 'faultNotReverted'),
  faultRow('fault-unconfirmed', 'faultNotReverted'),
  {
    code: 'internal-fault',
    when: endedBy('internal-fault'),
    level: 'fail',
    exit: 'internalFault',
    message: withEndMessage('quilt-swarm itself failed'),
  },
  {
    code: 'fault-not-reverted',
    when: (facts) => facts.faultsNotReverted > 0 && !facts.faults?.['fault-stuck'],
    level: 'fail',
    exit: 'faultNotReverted',
    message: (facts) => `${plural(facts.faultsNotReverted, 'fault')} could not be reverted and may still affect the target`,
  },
  {
    code: 'storage-failed',
    when: endedBy('storage-failed'),
    level: 'fail',
    exit: 'storageFailed',
    message: withEndMessage(STORAGE_FAILED),
  },
  {
    code: 'setup-failed',
    when: endedBy('setup-failed'),
    level: 'fail',
    exit: 'setupFailed',
    message: (facts) => (facts.endMessage.startsWith('the setup ') ? facts.endMessage : withEndMessage('setup failed')(facts)),
  },
  {
    code: 'unplaceable',
    when: endedBy('unplaceable'),
    level: 'fail',
    exit: 'capacityNeverReached',
    message: withEndMessage('the load could not be assigned to the available nodes'),
  },
  {
    code: 'capacity-never-reached',
    when: endedBy('capacity-never-reached'),
    level: 'fail',
    exit: 'capacityNeverReached',
    message: withEndMessage('the expected nodes did not join'),
  },
  {
    code: 'contract-broken',
    when: (facts) => facts.end === 'contract-broken' || facts.contractBreaks > 0,
    level: 'fail',
    exit: 'simulatorBrokeContract',
    message: (facts) =>
      facts.contractBreaks > 0
        ? `endpoint programs violated their contract ${facts.contractBreaks === 1 ? 'once' : `${formatCount(facts.contractBreaks)} times`}`
        : withEndMessage('an endpoint program violated its contract')(facts),
  },
  textRow('script-error', 'simulatorBrokeContract', ({ scriptErrors }) => scriptErrors ?? ''),
  {
    code: 'quorum-lost',
    when: endedBy('quorum-lost'),
    level: 'fail',
    exit: 'quorumLost',
    message: withEndMessage('quorum was lost: a majority of the nodes became unreachable'),
  },
  {
    code: 'coordinator-lost',
    when: endedBy('coordinator-lost'),
    level: 'fail',
    exit: 'quorumLost',
    message: withEndMessage('the coordinator was lost'),
  },
  {
    code: 'node-lost',
    when: endedBy('node-lost'),
    level: 'fail',
    exit: 'abortedBySwarm',
    message: withEndMessage('more nodes were lost than the policy allows'),
  },
  {
    code: 'aborted-by-scenario',
    when: (facts) => facts.end === 'aborted-by-scenario' || facts.abortReason !== undefined,
    level: 'fail',
    exit: 'abortedByScenario',
    message: (facts) => withEndMessage('the scenario aborted the run')({ ...facts, endMessage: facts.abortReason ?? facts.endMessage }),
  },
  textRow('stop-condition', 'thresholdFailed', ({ stopCondition }) => (stopCondition === undefined ? '' : stopBreachText(stopCondition))),
  {
    code: 'aborted-by-threshold',
    when: (facts) => facts.end === 'aborted-by-threshold' && facts.stopCondition === undefined,
    level: 'fail',
    exit: 'thresholdFailed',
    message: withEndMessage('a threshold with abortOnFail failed'),
  },
  {
    code: 'wall-limit',
    when: endedBy('wall-limit'),
    level: 'fail',
    exit: 'budgetReached',
    message: withEndMessage('the time limit of the run was reached'),
  },
  {
    code: 'cost-limit',
    when: endedBy('cost-limit'),
    level: 'fail',
    exit: 'budgetReached',
    message: withEndMessage('the cost limit of the run was reached'),
  },
  {
    code: 'stopped',
    when: endedBy('stopped'),
    level: 'fail',
    exit: 'stoppedByOperator',
    message: withEndMessage('the run was stopped early'),
  },
  {
    code: 'not-in',
    when: (facts) => facts.end === 'completed' && rejectedGroups(facts).length > 0,
    level: 'fail',
    exit: 'thresholdFailed',
    message: (facts) => describeGroups(rejectedGroups(facts), rejectedText, '; '),
  },
  {
    code: 'stopped-answering',
    when: (facts) => stalledGroups(facts).length > 0,
    level: 'fail',
    exit: 'thresholdFailed',
    message: (facts) => `the target stopped serving ${describeGroups(stalledGroups(facts), stalledText)}`,
  },
  {
    code: 'tainted',
    when: (facts) => facts.taintedShare > VERDICT_LIMITS.taintedFractionMax,
    level: 'taint',
    exit: 'generatorOverloaded',
    message: (facts) =>
      `the generator fell behind in ${formatPercent(facts.taintedShare)} of the seconds with load${causeSuffix(facts.taintCause)}`,
    cause: ({ taintCause }) => taintCause,
  },
  {
    code: 'windows-missing',
    when: (facts) => missingWindowFraction(facts) > VERDICT_LIMITS.missingFractionMax,
    level: 'taint',
    exit: 'generatorOverloaded',
    message: (facts) => `${plural(facts.windowsMissing, 'window')} from surviving nodes never arrived, so the results are incomplete`,
  },
  {
    code: 'merged-claim-lost',
    when: (facts) => facts.hasInseparableClaims === true,
    level: 'taint',
    exit: 'generatorOverloaded',
    message: () => 'two nodes claimed the same shard after its samples had been merged with others, so the totals may be wrong',
  },
  {
    code: 'load-short',
    when: (facts) => facts.end === 'completed' && shortGroups(facts).length > 0,
    level: 'taint',
    exit: 'generatorOverloaded',
    message: (facts) => `only ${startedText(shortGroups(facts))} were started${causeSuffix(shortfallCause(facts))}`,
    cause: shortfallCause,
  },
  {
    code: 'load-missing',
    when: (facts) => missingGroups(facts, true).length > 0,
    level: 'taint',
    exit: 'generatorOverloaded',
    message: (facts) => `${missingText(facts, true)}${facts.isLoadUnknown ? '' : causeSuffix(shortfallCause(facts))}`,
    cause: (facts) => (facts.isLoadUnknown ? undefined : shortfallCause(facts)),
  },
  {
    code: 'generator-errors',
    when: (facts) => facts.generatorErrors > 0,
    level: 'taint',
    exit: 'generatorOverloaded',
    message: (facts) =>
      `${plural(facts.generatorErrors, 'error')} in the load generator, not in the target: ${facts.generatorErrorSummary}`,
  },
  textRow('request-lost', 'thresholdFailed', (facts) =>
    streamsToExplain(facts).length > 0 ? lostRequestsText(facts.requests ?? null, facts.wrongResponses) : '',
  ),
  textRow('transport-lost', 'thresholdFailed', (facts) => {
    const explained = new Set(rejectedGroups(facts).map(({ group }) => group));
    const lost = facts.end === 'completed' ? (facts.lostTransports ?? []) : [];
    return lost.flatMap(({ group, text }) => (explained.has(group) ? [] : text)).join('; ');
  }),
  textRow('stream-lost', 'thresholdFailed', (facts) => lostStreamsText(streamsToExplain(facts))),
  faultRow('steady-not-back', 'thresholdFailed'),
  faultRow('not-steady', 'thresholdFailed'),
  faultRow('fault-not-applied', 'thresholdFailed'),
  faultRow('fault-uncounted', 'thresholdFailed'),
  {
    code: 'threshold-failed',
    when: (facts) => unmetThresholds(facts).length > 0,
    level: 'fail',
    exit: 'thresholdFailed',
    message: failedThresholdsText,
  },
  {
    code: 'teardown-failed',
    when: (facts) => facts.teardownFailures > 0 || facts.teardownProblem !== undefined,
    level: 'fail',
    exit: 'teardownFailed',
    message: ({ teardownFailures, teardownProblem }) =>
      [teardownFailures > 0 && `${plural(teardownFailures, 'meeting')} could not be torn down`, teardownProblem].filter(Boolean).join('; '),
  },
  faultRow('fault-forced-kill'),
  faultRow('fault-ended-early'),
  textRow('proxy-errors', 'pass', ({ proxyErrors }) => proxyErrors ?? ''),
  textRow('meetings-left', 'pass', ({ meetingsLeft }) => meetingsLeft ?? ''),
  {
    code: 'one-node',
    when: (facts) => facts.madeAloneBy !== undefined || facts.piecedFrom !== undefined,
    level: 'note',
    exit: 'pass',
    message: (facts) => `no report of the whole run was written; this one is built from ${originText(facts)}`,
  },
  faultRow('scouts-lost'),
  faultRow('fault-search'),
  faultRow('fault-not-recovered'),
  faultRow('fault-refused'),
  faultRow('fault-missed'),
  faultRow('lost-on-purpose'),
  {
    code: 'interrupted',
    when: (facts) => interruptedGroups(facts).length > 0,
    level: 'note',
    exit: 'pass',
    message: (facts) => `temporary outage: ${describeGroups(interruptedGroups(facts), interruptedText)}`,
  },
  textRow('stream-degraded', 'pass', (facts) => degradedStreamsText(streamsToExplain(facts))),
  {
    code: 'no-thresholds',
    when: (facts) => facts.thresholds.length === 0 && facts.hasSteady !== true && facts.end === 'completed',
    level: 'note',
    exit: 'pass',
    message: () => 'no thresholds defined, so performance was not evaluated',
  },
  {
    code: 'ordered',
    when: (facts) => facts.orders !== '',
    level: 'note',
    exit: 'pass',
    message: (facts) => `the operator changed the planned load: ${facts.orders}`,
  },
  {
    code: 'remarks',
    when: (facts) => facts.remarks.length > 0,
    level: 'note',
    exit: 'pass',
    message: (facts) => facts.remarks.join('; '),
  },
  {
    code: 'some-load-missing',
    when: (facts) => missingGroups(facts, false).length > 0,
    level: 'note',
    exit: 'pass',
    message: (facts) => missingText(facts, false),
  },
  {
    code: 'some-load-short',
    when: (facts) => facts.end === 'completed' && toleratedShortGroups(facts).length > 0,
    level: 'note',
    exit: 'pass',
    message: (facts) => `only ${startedText(toleratedShortGroups(facts))} were started, which the loss policy tolerates`,
  },
  {
    code: 'nodes-lost',
    when: (facts) => facts.nodesLost > 0 && facts.end !== 'node-lost',
    level: 'note',
    exit: 'pass',
    message: (facts) =>
      `${formatCount(facts.nodesLost)} of ${plural(facts.nodesLoad, 'node')} ${facts.nodesLost === 1 ? 'was' : 'were'} lost${lossOutcome(facts)}`,
  },
  {
    code: 'seconds-lost',
    when: (facts) => facts.lostSeconds === null || facts.lostSeconds > 0,
    level: 'note',
    exit: 'pass',
    message: (facts) =>
      facts.lostSeconds === null
        ? 'an unknown number of seconds of measurements from lost nodes and workers is missing'
        : `at most ${plural(facts.lostSeconds, 'second')} of measurements from lost nodes and workers ${facts.lostSeconds === 1 ? 'is' : 'are'} missing`,
  },
  {
    code: 'some-tainted',
    when: (facts) => facts.taintedShare > 0 && facts.taintedShare <= VERDICT_LIMITS.taintedFractionMax,
    level: 'note',
    exit: 'pass',
    message: (facts) => `${formatPercent(facts.taintedShare)} of the seconds with load are tainted${causeSuffix(facts.taintCause)}`,
  },
];

/** Amends a verdict whose files could not be written. A fault that was not reverted still outranks that. */
export function withStorageFailure(verdict: Verdict, message: string): Verdict {
  if (verdict.reasons.some(({ code }) => code === 'storage-failed')) return verdict;
  const reason = { code: 'storage-failed', level: 'fail', message: `${STORAGE_FAILED}: ${message}` } as const;
  if (verdict.exit === 'faultNotReverted') return { ...verdict, reasons: verdict.reasons.toSpliced(1, 0, reason) };
  return { verdict: 'fail', exit: 'storageFailed', exitCode: EXIT.storageFailed, reasons: [reason, ...verdict.reasons] };
}

export function computeVerdict(facts: VerdictFacts): Verdict {
  const rows = VERDICT_TABLE.filter((row) => row.when(facts));
  const decisive = rows.find(({ level }) => level !== 'note');
  // Reasons are in table order. The first row that is not a note decides, and notes come last in the table.
  const reasons = rows.map((row): VerdictReason => {
    const cause = row.code === facts.end ? facts.endCause : row.cause?.(facts);
    return { code: row.code, message: row.message(facts), level: row.level, ...(cause && { cause }) };
  });
  const verdict = decisive === undefined ? 'pass' : decisive.level === 'taint' ? 'tainted' : 'fail';
  const exit = decisive?.exit ?? 'pass';
  return { verdict, exit, exitCode: EXIT[exit], reasons };
}
