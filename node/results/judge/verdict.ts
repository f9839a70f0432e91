// Computes a run's verdict with one table (rules.ts), in which the first matching row decides and every matching row is
// listed as a reason.

import { EXIT } from '../../base/errors.ts';
import type { Verdict, VerdictReason } from '../schemas/summary-types.ts';
import { TARGET_CODES, type VerdictFacts } from './facts.ts';
import { PARTIAL_RULES, STORAGE_FAILED, VERDICT_TABLE } from './rules.ts';

const MISSING_LOAD_NOTES: readonly string[] = ['some-load-missing', 'some-load-short'];

/** Amends a verdict whose files could not be written. A fault that was not reverted still outranks that. */
export function withStorageFailure(verdict: Verdict, message: string): Verdict {
  if (verdict.reasons.some(({ code }) => code === 'storage-failed')) return verdict;
  const reason = { code: 'storage-failed', level: 'fail', message: `${STORAGE_FAILED}: ${message}` } as const;
  if (verdict.exit === 'faultNotReverted') return { ...verdict, reasons: verdict.reasons.toSpliced(1, 0, reason) };
  return { verdict: 'fail', exit: 'storageFailed', exitCode: EXIT.storageFailed, reasons: [reason, ...verdict.reasons] };
}

/** Brief lateness is excused only in a run that had all its load and passes, or has a failure that it cannot explain. */
export function computeVerdict(facts: VerdictFacts): Verdict {
  const verdict = applyTable(facts);
  const isComplete =
    verdict.verdict === (facts.isFailureCertain === true ? 'fail' : 'pass') &&
    !verdict.reasons.some(({ code }) => MISSING_LOAD_NOTES.includes(code));
  return facts.isBrieflyLate === true && !isComplete ? applyTable({ ...facts, isBrieflyLate: false }) : verdict;
}

function applyTable(facts: VerdictFacts): Verdict {
  const matching = VERDICT_TABLE.filter((row) => row.when(facts));
  // A node that did not see the end cannot judge the load, the thresholds or the teardown.
  const partialIndex = matching.findIndex((row) => PARTIAL_RULES.some(({ code }) => code === row.code));
  const isPartial = partialIndex >= 0;
  const rows = isPartial ? matching.slice(0, partialIndex + 1) : matching;
  const decisive = rows.find(({ level }) => level !== 'note');
  // Reasons are in table order. The first row that is not a note decides, and notes come last in the table.
  const reasons = rows.map((row): VerdictReason => {
    const cause = row.code === facts.end ? facts.endCause : row.cause?.(facts);
    return { code: row.code, message: row.message(facts), level: row.level, ...(cause && { cause }) };
  });
  const verdict = decisive === undefined ? 'pass' : decisive.level === 'taint' ? 'tainted' : 'fail';
  const exit = decisive?.exit ?? 'pass';
  const { declarations } = facts.target;
  const isDeclarable = declarations.length > 0 && rows.some(({ code }) => TARGET_CODES.some((each) => each === code));
  return { verdict, exit, exitCode: EXIT[exit], reasons, ...(isPartial && { isPartial }), ...(isDeclarable && { declarations }) };
}
