// A row of the verdict table, and shorthands for the common kinds of rows.

import type { ExitName } from '../../base/errors.ts';
import type { EndReason } from '../../core/messages.ts';
import { plural } from '../../stats/units.ts';
import type { VerdictReason } from '../schemas/summary-types.ts';
import type { TaintCause } from '../schemas/taint-causes.ts';
import type { GroupVerdictFacts, TargetCode, VerdictFacts } from './facts.ts';
import type { FaultReasons } from './fault-reasons.ts';

export interface VerdictRow {
  readonly code: string;
  /** The condition in one sentence, for the manual. */
  readonly description: string;
  /** By default, the row applies if its message is not empty. */
  readonly when?: (facts: VerdictFacts) => boolean;
  /** A note has none. */
  readonly exit?: ExitName;
  readonly message: (facts: VerdictFacts) => string;
  readonly cause?: (facts: VerdictFacts) => TaintCause | undefined;
}

export const endedBy =
  (...reasons: EndReason[]) =>
  (facts: VerdictFacts): boolean =>
    reasons.includes(facts.end);
export const withEndMessage =
  (text: string) =>
  (facts: VerdictFacts): string =>
    facts.endMessage === '' ? text : `${text}: ${facts.endMessage}`;

export function ruleOf({ exit = 'pass', message, when = (facts) => message(facts) !== '', ...row }: VerdictRow) {
  const level: VerdictReason['level'] = exit === 'pass' ? 'note' : exit === 'generatorOverloaded' ? 'taint' : 'fail';
  return { ...row, exit, level, when, message };
}

export const textRow = (code: string, exit: ExitName, description: string, message: VerdictRow['message']): VerdictRow => ({
  code,
  description,
  exit,
  message,
});

export const targetRow = (code: TargetCode, description: string): VerdictRow =>
  textRow(code, 'thresholdFailed', description, ({ target }) => target.failures[code] ?? '');

export const faultRow = (code: keyof FaultReasons, exit: ExitName, description: string): VerdictRow =>
  textRow(code, exit, description, ({ faults }) => faults?.[code] ?? '');

/** A row that applies if the run ended for this reason. */
export const endRow = (end: EndReason, exit: ExitName, description: string, text: string): VerdictRow =>
  textRow(end, exit, description, (facts) => (facts.end === end ? withEndMessage(text)(facts) : ''));

/** Describes the first few groups. */
export function describeGroups<Group extends GroupVerdictFacts>(
  groups: readonly Group[],
  textOf: (group: Group) => string,
  separator = ', ',
): string {
  const shown = groups.slice(0, 3).map(textOf);
  return [...shown, ...(groups.length > shown.length ? [`and ${plural(groups.length - shown.length, 'more group')}`] : [])].join(separator);
}
