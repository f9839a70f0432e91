// The lines that would declare a failure as intended, by the place where they belong.

import type { Verdict } from '../../schemas/summary-types.ts';
import { type Block, textBlocks } from './blocks.ts';

/** The losses of a tainted run may be the generator's, and must not be declared as intended. */
export const advisableDeclarations = ({ reasons, declarations = [] }: Verdict): NonNullable<Verdict['declarations']> =>
  reasons.some(({ level }) => level === 'taint') ? [] : declarations;

/** The run passes only with all lines, so their headings form one sentence. */
export const declarationBlocks = (declarations: Verdict['declarations'] = []): Block[] =>
  [...Map.groupBy(declarations, ({ under }) => under)].flatMap(([under, ofPlace], index) => [
    ...textBlocks([`${index === 0 ? 'if this is intended, set' : 'and'} under ${under}:`], 'dim'),
    { kind: 'code', lines: ofPlace.map(({ line }) => line) },
  ]);
