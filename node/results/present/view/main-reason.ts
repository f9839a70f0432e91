// Chooses the one sentence and hint that close a run's summary. The verdict lists all reasons in order of precedence, but
// a failed threshold explains little when the target never responded, so the errors are consulted too.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { formatCount } from '../../../stats/units.ts';
import {
  diagnoseError,
  type ErrorDiagnosis,
  fatalPageErrors,
  hintAfterReconnection,
  likelyJoinError,
} from '../../explain/errors/diagnosis.ts';
import { isAnsweredCallRow } from '../../judge/delivery.ts';
import { TARGET_CODES } from '../../judge/facts.ts';
import { legacyReasonCause } from '../../measure/sections/legacy-error-fields.ts';
import type { Summary, Verdict, VerdictReason } from '../../schemas/summary-types.ts';
import { MORE_NODES_ADVICE, TAINT_CAUSES } from '../../schemas/taint-causes.ts';
import { disclosuresOf } from './disclosures.ts';

export interface MainReason {
  readonly text: string;
  readonly hint: string | null;
}

/** Reasons whose root cause can be an unavailable target. */
const TARGET_REASON_CODES: ReadonlySet<string> = new Set([
  ...TARGET_CODES,
  'threshold-failed',
  'aborted-by-threshold',
  'setup-failed',
  'hook-threw',
  'hook-aborted',
]);

/** After a run that passed, the first note with one of these codes is repeated in the closing sentence. */
const REPEATED_NOTES: ReadonlySet<string> = new Set([
  // Only in the stored verdicts of earlier releases.
  'fault-unconfirmed',
  'fault-search',
  'fault-forced-kill',
  'fault-ended-early',
  'proxy-errors',
  'fault-not-recovered',
  'default-threshold',
  'not-judged',
  'loss-allowed',
  'threshold-warning',
  'stream-degraded',
  'remarks',
]);

/** For a tainted run whose nodes measured no cause. */
const SEE_GENERATOR = 'the generator section of the full summary (`--summary-mode full`) shows the CPU use and delays of each node';
const HINTS: Readonly<Record<string, string>> = {
  'fault-stuck': 'on those hosts, run `quilt-swarm heal` or the commands at the top of this report',
  'fault-unconfirmed': 'on those hosts, run the commands at the top of this report',
  'fault-uncounted': 'the output of that scout or node shows why it, or the watchdog of the fault, ended early',
  'fault-not-applied': '`quilt-swarm plan` shows the fault schedule and which faults the hosts allow',
  'storage-failed': 'free some space, or choose another disk with --run-folder or --data',
  'script-error': '`quilt-swarm run --once` runs one user and prints every step',
  'pool-exhausted': 'raise `connectionsMax`, or use `connections: per-endpoint`',
  'latency-uncertain': `run on an idle machine, or ${MORE_NODES_ADVICE}`,
  tainted: SEE_GENERATOR,
  'load-short': SEE_GENERATOR,
  'load-missing': SEE_GENERATOR,
  'capacity-never-reached': 'check the logs of the missing nodes; with `seed` or `launch`, --join-within allows them more time',
};

interface CountedDiagnosis extends ErrorDiagnosis {
  readonly count: number;
  /** Other requests failed in the same way, at addresses that were not recorded. */
  readonly isAddressAnExample: boolean;
}

/** Returns the diagnoses of the target's errors, the most frequent first. */
function diagnosesOf({ errors, requests, delivery = [] }: Summary): CountedDiagnosis[] {
  const failures = (requests?.rows ?? []).filter(({ group, failed }) => group === null && failed > 0);
  const found = new Map<string, CountedDiagnosis>();
  for (const error of errors.causes) {
    const { side, count } = error;
    if (side !== 'target') continue;
    const diagnosis = diagnoseError(error);
    const connections = delivery.find(({ group, stream }) => group === error.group && stream === 'connection');
    const hasReconnected = connections !== undefined && connections.delivered > 0 && connections.stopped === 0;
    const failedRequest = diagnosis.address === null ? undefined : failures.find(({ name }) => name === diagnosis.request);
    const isAddressOfOneRequest = failedRequest !== undefined && failedRequest.failed < count;
    const key = `${diagnosis.text} at ${diagnosis.address}`;
    const previous = found.get(key);
    found.set(key, {
      ...diagnosis,
      ...(hasReconnected && {
        hint: hintAfterReconnection(diagnosis.hint),
        unresponsiveHint: hintAfterReconnection(diagnosis.unresponsiveHint),
      }),
      count: count + (previous?.count ?? 0),
      isAddressAnExample: isAddressOfOneRequest || previous?.isAddressAnExample === true,
    });
  }
  return [...found.values()].sort((left, right) => right.count - left.count);
}

const addressTextOf = ({ address, isAddressAnExample }: CountedDiagnosis): string =>
  address === null ? '' : isAddressAnExample ? `, for example at ${address}` : ` at ${address}`;

/** Excludes errors that are less than a tenth as frequent as the most frequent one. */
const isNoticeable = ({ count }: CountedDiagnosis, _index: number, [worst]: readonly CountedDiagnosis[]): boolean =>
  count * 10 >= (worst?.count ?? 0);

/** Formats the two most frequent diagnoses. */
const formatDiagnoses = (diagnoses: readonly CountedDiagnosis[], total: number): string =>
  diagnoses
    .filter(isNoticeable)
    .slice(0, 2)
    .map((diagnosis) => `${diagnosis.text}${addressTextOf(diagnosis)}, ${formatCount(diagnosis.count)} of ${formatCount(total)} errors`)
    .join('; ');

/** Returns true if every request failed or, in a run without requests, every endpoint. */
function isAllFailed({ load, requests }: Summary): boolean {
  const overall = (requests?.rows ?? []).filter(({ group, count }) => group === null && count > 0);
  return overall.length > 0
    ? overall.every(({ failed, count, judged = count }) => judged > 0 && failed >= judged)
    : load.total.failed >= load.total.started;
}

/** Returns a diagnosis of the target if it explains more than the reason does, and null otherwise. */
function targetDiagnosisOf(summary: Summary, reason: VerdictReason): MainReason | null {
  const { errors, requests } = summary;
  const diagnoses = diagnosesOf(summary);
  const [worst] = diagnoses;
  if (worst === undefined) return null;
  const { text, hint, unresponsiveHint, isNoResponse, count } = worst;
  const total = errors.targetTotal;
  const failedSessions = summary.load.total.failed;
  const targetErrors = errors.causes.filter(({ side }) => side === 'target');
  // The reason then names the failed step, which says more than the page's most frequent errors.
  const isExplained = reason.code === 'not-in' && fatalPageErrors(targetErrors, failedSessions).length > 0;
  if (isAllFailed(summary) && !isExplained) {
    const isUnresponsive = diagnoses.every((diagnosis) => diagnosis.isNoResponse);
    const attempt = requests?.rows.some(isAnsweredCallRow) ? 'call' : 'request';
    const allFailed = requests?.rows.length ? `every ${attempt} failed` : 'every endpoint failed';
    if (isUnresponsive && diagnoses.filter(isNoticeable).length === 1 && !worst.isAddressAnExample)
      return {
        text: `no response${worst.address === null ? '' : ` from ${worst.address}`}: ${text}, ${formatCount(count)} of ${formatCount(total)} errors`,
        hint: unresponsiveHint,
      };
    return {
      text: `${isUnresponsive ? 'no response' : allFailed}: ${formatDiagnoses(diagnoses, total)}`,
      hint: isUnresponsive ? unresponsiveHint : hint,
    };
  }
  if (reason.code === 'stopped-answering')
    return { text: `${reason.message}: ${formatDiagnoses(diagnoses, total)}`, hint: unresponsiveHint };
  if (reason.code === 'not-in') {
    const cause = likelyJoinError(targetErrors, failedSessions);
    return { text: reason.message, hint: cause === null ? hint : diagnoseError(cause).hint };
  }
  if (TARGET_CODES.some((code) => code === reason.code)) {
    // The hint for a missing response assumes that the target is still down.
    const hasRecovered = isNoResponse && summary.verdict.reasons.some(({ code }) => code === 'interrupted');
    return { text: `${reason.message}; most frequent errors: ${formatDiagnoses(diagnoses, total)}`, hint: hasRecovered ? null : hint };
  }
  // Isolated failures do not explain a verdict, but failures of half of all requests do.
  const requestCount = (requests?.rows ?? []).reduce((sum, row) => sum + (row.group === null ? row.count : 0), 0);
  return isNoResponse && requestCount > 0 && count * 2 >= requestCount ? { text: formatDiagnoses([worst], total), hint } : null;
}

/** Notes that state what a command was run to find out. Such a note is the first reason of a run that passed. */
const RESULT_NOTES: ReadonlySet<string> = new Set(['capacity', 'budget-met', 'budget-inconclusive']);

const isLeading = ({ level, code }: VerdictReason, index: number): boolean => level !== 'note' || (index === 0 && RESULT_NOTES.has(code));

/** Returns the reasons that a page shows next to the verdict. */
export const leadingReasonsOf = ({ reasons }: Verdict): VerdictReason[] => reasons.filter(isLeading);
export const otherNotesOf = ({ reasons }: Verdict): VerdictReason[] => reasons.filter((reason, index) => !isLeading(reason, index));

export function mainReasonOf(summary: Summary): MainReason {
  const { verdict, thresholds } = summary;
  const decisive = verdict.reasons.find(({ level }) => level !== 'note');
  if (decisive === undefined) {
    const met = thresholds.length === 1 ? 'the threshold is met' : 'all thresholds are met';
    const [first] = verdict.reasons;
    const repeatedNote = verdict.reasons.find(({ code }) => REPEATED_NOTES.has(code));
    const text = thresholds.length > 0 && leadingReasonsOf(verdict).length === 0 ? met : (first?.message ?? 'the run completed as planned');
    // The remarks would state the rate of failed checks a second time.
    const isRedundant = repeatedNote?.code === 'remarks' && summary.toleratedFailures?.some(({ metric }) => metric === METRIC.checks);
    const notes = repeatedNote === undefined || isRedundant || text === repeatedNote.message ? [] : [repeatedNote.message];
    const disclosures = disclosuresOf(summary);
    // A note that stands in for the result says less than the disclosures do.
    const isMinorNote = text === first?.message && !isLeading(first, 0);
    const parts = isMinorNote ? [...disclosures, text] : [text, ...disclosures];
    return { text: [...parts, ...notes].join('; '), hint: null };
  }
  const found = TARGET_REASON_CODES.has(decisive.code) ? targetDiagnosisOf(summary, decisive) : null;
  return found ?? { text: [decisive.message, ...disclosuresOf(summary)].join('; '), hint: hintOf(decisive) };
}

function hintOf(reason: VerdictReason): string | null {
  const cause = reason.cause ?? legacyReasonCause(reason);
  if (cause === 'capacity') return MORE_NODES_ADVICE;
  // More nodes do not help when none has the endpoint type or label that a group needs.
  if (cause === undefined || cause === 'constraints') return HINTS[reason.code] ?? null;
  return TAINT_CAUSES[cause].advice;
}
