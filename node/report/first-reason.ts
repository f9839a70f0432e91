// Chooses the one sentence and hint that close a run's summary. The verdict lists all reasons in order of precedence, but
// a failed threshold explains little when the target never responded, so the errors are consulted too.

import { keptOutBy, type Trouble, troubleOf } from './cause-words.ts';
import { legacyReasonCause } from './legacy-error-fields.ts';
import type { Reason, Summary } from './summary-types.ts';
import { MORE_NODES, TAINT_CAUSES } from './taint-causes.ts';
import { formatCount } from './units.ts';

export interface FirstReason {
  readonly text: string;
  readonly remedy: string | null;
}

/** Reasons whose root cause can be an unavailable target. */
const BY_TARGET: ReadonlySet<string> = new Set(['not-in', 'threshold-failed', 'aborted-by-threshold', 'stopped-answering', 'setup-failed']);

/** After a run that passed, the first note with one of these codes is repeated in the closing sentence. */
const WORTH_A_WORD: ReadonlySet<string> = new Set(['fault-unconfirmed', 'fault-search', 'fault-not-recovered', 'remarks']);

/** For a tainted run whose nodes measured no cause. */
const SEE_GENERATOR = 'the generator section of the full summary (`--summary-mode full`) shows the CPU use and delays of each node';
const REMEDIES: Readonly<Record<string, string>> = {
  'fault-stuck': 'on those hosts, run `quilt-swarm heal` or the commands at the top of this report',
  'fault-not-applied': '`quilt-swarm plan` shows the fault schedule and which faults the hosts allow',
  tainted: SEE_GENERATOR,
  'load-short': SEE_GENERATOR,
  'load-missing': SEE_GENERATOR,
  'capacity-never-reached': 'check the logs of the missing nodes; with `seed` or `launch`, --join-within allows them more time',
};

interface Counted extends Trouble {
  readonly count: number;
  /** Other requests failed in the same way, at addresses that were not recorded. */
  readonly isPlaceOfOne: boolean;
}

/** Returns the diagnoses of the target's errors, the most frequent first. */
function troublesOf({ errors, requests }: Summary): Counted[] {
  const failures = (requests?.rows ?? []).filter(({ group, failed }) => group === null && failed > 0);
  const found = new Map<string, Counted>();
  for (const error of errors.causes) {
    const { side, count } = error;
    if (side !== 'target') continue;
    const trouble = troubleOf(error);
    const ofOne = trouble.place === null ? undefined : failures.find(({ name }) => name === trouble.request);
    const isPlaceOfOne = ofOne !== undefined && ofOne.failed < count;
    const key = `${trouble.text} at ${trouble.place}`;
    const known = found.get(key);
    found.set(key, { ...trouble, count: count + (known?.count ?? 0), isPlaceOfOne: isPlaceOfOne || known?.isPlaceOfOne === true });
  }
  return [...found.values()].sort((left, right) => right.count - left.count);
}

const whereOf = ({ place, isPlaceOfOne }: Counted): string =>
  place === null ? '' : isPlaceOfOne ? `, for example at ${place}` : ` at ${place}`;

/** Excludes errors that are less than a tenth as frequent as the most frequent one. */
const isNoticeable = ({ count }: Counted, _index: number, [worst]: readonly Counted[]): boolean => count * 10 >= (worst?.count ?? 0);

/** Formats the two most frequent diagnoses. */
const listed = (troubles: readonly Counted[], total: number): string =>
  troubles
    .filter(isNoticeable)
    .slice(0, 2)
    .map((trouble) => `${trouble.text}${whereOf(trouble)}, ${formatCount(trouble.count)} of ${formatCount(total)} errors`)
    .join('; ');

/** Returns true if every request failed or, in a run without requests, every endpoint. */
function isAllFailed({ load, requests }: Summary): boolean {
  const whole = (requests?.rows ?? []).filter(({ group }) => group === null);
  return whole.length > 0
    ? whole.every(({ failed, count, judged = count }) => judged > 0 && failed >= judged)
    : load.total.failed >= load.total.started;
}

/** Returns a diagnosis of the target if it explains more than the reason does, and null otherwise. */
function byTarget(summary: Summary, reason: Reason): FirstReason | null {
  const { errors, requests } = summary;
  const troubles = troublesOf(summary);
  const [worst] = troubles;
  if (worst === undefined) return null;
  const { text, remedy, deadRemedy, isSilence, count } = worst;
  const total = errors.targetTotal;
  if (isAllFailed(summary)) {
    const isSilent = troubles.every((trouble) => trouble.isSilence);
    const allFailed = requests?.rows.length ? 'every request failed' : 'every endpoint failed';
    if (isSilent && troubles.filter(isNoticeable).length === 1 && !worst.isPlaceOfOne)
      return {
        text: `no response${worst.place === null ? '' : ` from ${worst.place}`}: ${text}, ${formatCount(count)} of ${formatCount(total)} errors`,
        remedy: deadRemedy,
      };
    return { text: `${isSilent ? 'no response' : allFailed}: ${listed(troubles, total)}`, remedy: isSilent ? deadRemedy : remedy };
  }
  if (reason.code === 'stopped-answering') return { text: `${reason.message}: ${listed(troubles, total)}`, remedy: deadRemedy };
  if (reason.code === 'not-in') {
    const cause = keptOutBy(errors.causes.filter(({ side }) => side === 'target'));
    return { text: reason.message, remedy: cause === null ? remedy : troubleOf(cause).remedy };
  }
  // Isolated failures do not explain a verdict, but failures of half of all requests do.
  const asked = (requests?.rows ?? []).reduce((sum, row) => sum + (row.group === null ? row.count : 0), 0);
  return isSilence && asked > 0 && count * 2 >= asked ? { text: listed([worst], total), remedy } : null;
}

export function firstReason(summary: Summary): FirstReason {
  const { verdict, thresholds } = summary;
  const decisive = verdict.reasons.find(({ level }) => level !== 'note');
  if (decisive === undefined) {
    const met = thresholds.length === 1 ? 'the threshold is met' : 'all thresholds are met';
    const [first] = verdict.reasons;
    const remarks = verdict.reasons.find(({ code }) => WORTH_A_WORD.has(code));
    const text = thresholds.length > 0 ? met : (first?.message ?? 'the run completed as planned');
    return { text: remarks === undefined || text === remarks.message ? text : `${text}; ${remarks.message}`, remedy: null };
  }
  const found = BY_TARGET.has(decisive.code) ? byTarget(summary, decisive) : null;
  return found ?? { text: decisive.message, remedy: remedyOf(decisive) };
}

function remedyOf(reason: Reason): string | null {
  const cause = reason.cause ?? legacyReasonCause(reason);
  if (cause === 'capacity') return MORE_NODES;
  // More nodes do not help when none has the endpoint type or label that a group needs.
  if (cause === undefined || cause === 'constraints') return REMEDIES[reason.code] ?? null;
  return TAINT_CAUSES[cause].advice;
}
