// What a person needs to know first when a run is over: one sentence, and what to do about it. The verdict's reasons are
// complete and in order of precedence; but that a threshold is not met says little when nothing answered at all.

import { keptOutBy, type Trouble, troubleOf } from './cause-words.ts';
import type { Reason, Summary } from './summary-types.ts';
import { formatCount } from './units.ts';

export interface FirstReason {
  readonly text: string;
  readonly remedy: string | null;
}

/** Reasons behind which there may be a target that is not there. */
const BY_TARGET: ReadonlySet<string> = new Set(['not-in', 'threshold-failed', 'aborted-by-threshold', 'stopped-answering', 'setup-failed']);

/** Notes of which the first is told again at the end of a run that passed. */
const WORTH_A_WORD: ReadonlySet<string> = new Set(['fault-unconfirmed', 'fault-search', 'fault-not-recovered', 'remarks']);

const MORE_NODES = 'use more nodes or machines (`quilt-swarm join`, `launch`), or put fewer endpoints on each';
const REMEDIES: Readonly<Record<string, string>> = {
  'fault-stuck': 'run the commands at the top of this report on those hosts, or `quilt-swarm heal` there',
  'fault-not-applied': '`quilt-swarm plan` shows the timetable, and what the hosts allow',
  tainted: MORE_NODES,
  'load-short': MORE_NODES,
  'capacity-never-reached': 'start the missing nodes sooner, or allow them more time (--join-within)',
};

interface Counted extends Trouble {
  readonly count: number;
  /** Other requests failed in the same way, and nobody has kept where. */
  readonly isPlaceOfOne: boolean;
}

/** What went wrong by the target, the commonest first. */
function troublesOf({ errors, requests }: Summary): Counted[] {
  const failures = (requests?.rows ?? []).filter(({ group, failed }) => group === null && failed > 0);
  const found = new Map<string, Counted>();
  for (const { side, cause, count, example } of errors.causes) {
    if (side !== 'target') continue;
    const trouble = troubleOf({ cause, example });
    const ofOne = failures.find(({ name }) => example.startsWith(`${name} at `));
    const isPlaceOfOne = ofOne !== undefined && ofOne.failed < count;
    const key = `${trouble.text} at ${trouble.place}`;
    const known = found.get(key);
    found.set(key, { ...trouble, count: count + (known?.count ?? 0), isPlaceOfOne: isPlaceOfOne || known?.isPlaceOfOne === true });
  }
  return [...found.values()].sort((left, right) => right.count - left.count);
}

const whereOf = ({ place, isPlaceOfOne }: Counted): string =>
  place === null ? '' : isPlaceOfOne ? `, for example at ${place}` : ` at ${place}`;

/** Rarer ones, beside the commonest, explain nothing. */
const isNoticeable = ({ count }: Counted, _index: number, [worst]: readonly Counted[]): boolean => count * 10 >= (worst?.count ?? 0);

/** What happened to most, and to most of the others. */
const listed = (troubles: readonly Counted[], total: number): string =>
  troubles
    .filter(isNoticeable)
    .slice(0, 2)
    .map((trouble) => `${trouble.text}${whereOf(trouble)}, ${formatCount(trouble.count)} of ${formatCount(total)} errors`)
    .join('; ');

/** Whether not one request went well, or no endpoint where there are none. */
function isAllFailed({ load, requests }: Summary): boolean {
  const whole = (requests?.rows ?? []).filter(({ group }) => group === null);
  return whole.length > 0
    ? whole.every(({ failed, count, judged = count }) => judged > 0 && failed >= judged)
    : load.total.failed >= load.total.started;
}

/** What the target did, where that says more than the reason; null where it does not. */
function byTarget(summary: Summary, reason: Reason): FirstReason | null {
  const { errors, requests } = summary;
  const troubles = troublesOf(summary);
  const [worst] = troubles;
  if (worst === undefined) return null;
  const { text, remedy, deadRemedy, isSilence, count } = worst;
  const total = errors.targetTotal;
  if (isAllFailed(summary)) {
    const isSilent = troubles.every((trouble) => trouble.isSilence);
    if (isSilent && troubles.filter(isNoticeable).length === 1 && !worst.isPlaceOfOne)
      return { text: `nothing answered${whereOf(worst)}: ${text}, ${formatCount(count)} of ${formatCount(total)}`, remedy: deadRemedy };
    return { text: `nothing ${isSilent ? 'answered' : 'succeeded'}: ${listed(troubles, total)}`, remedy: isSilent ? deadRemedy : remedy };
  }
  if (reason.code === 'stopped-answering') {
    // Its own words are of a target that says nothing, and this one may say that it is broken.
    const [, since = reason.message] = /^[^:]*: (.*)$/s.exec(reason.message) ?? [];
    return { text: `${since}: ${listed(troubles, total)}`, remedy: deadRemedy };
  }
  if (reason.code === 'not-in') {
    const cause = keptOutBy(errors.causes.filter(({ side }) => side === 'target'));
    return { text: reason.message, remedy: cause === null ? remedy : troubleOf(cause).remedy };
  }
  // Single failures do not explain a verdict; half of all that was asked does.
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
    const text = thresholds.length > 0 ? met : (first?.message ?? 'the plan was carried out');
    return { text: remarks === undefined || text === remarks.message ? text : `${text}; ${remarks.message}`, remedy: null };
  }
  const found = BY_TARGET.has(decisive.code) ? byTarget(summary, decisive) : null;
  // What cannot be placed may also miss a type or a label, and then more of the same do not help.
  const isTooSmall = decisive.code === 'unplaceable' && decisive.message.includes('millicores');
  return found ?? { text: decisive.message, remedy: isTooSmall ? MORE_NODES : (REMEDIES[decisive.code] ?? null) };
}
