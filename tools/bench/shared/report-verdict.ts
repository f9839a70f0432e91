// Reports whether a run in a known state of a lab got the right verdict.

import { out } from '../../../node/adapters/terminal.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { publish } from '../../bench-helpers.ts';

export interface Judgment {
  readonly isCorrect: boolean;
  readonly outcome: string;
}

/** Prints the outcome. A wrong one is also published, and printed with the reasons that the run gave. */
export function reportVerdict(name: string, { isCorrect, outcome }: Judgment, { verdict }: Summary): void {
  out(`${isCorrect ? 'correct' : 'WRONG  '} ${name}: ${outcome}`);
  if (isCorrect) return;
  for (const { message } of verdict.reasons) out(`        ${message}`);
  publish(`Wrong: ${name}`, outcome);
}
