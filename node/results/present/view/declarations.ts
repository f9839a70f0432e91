// The lines that would declare a failure as intended, by the place where they belong.

import type { Verdict } from '../../schemas/summary-types.ts';

export interface DeclarationBlock {
  readonly heading: string;
  readonly lines: readonly string[];
}

/** The run passes only with all blocks, so their headings form one sentence. */
export const declarationBlocks = ({ declarations = [] }: Verdict): DeclarationBlock[] =>
  [...Map.groupBy(declarations, ({ under }) => under)].map(([under, lines], index) => ({
    heading: `${index === 0 ? 'if this is intended, set' : 'and'} under ${under}:`,
    lines: lines.map(({ line }) => line),
  }));
