// The lines that would declare a failure as intended, by the place where they belong.

import type { Verdict } from '../../schemas/summary-types.ts';
import { type Block, textBlocks } from './blocks.ts';

/** The reasons that say that the generator was late or failed. Missing measurements cause no losses. */
const GENERATOR_TROUBLE: readonly string[] = ['tainted', 'generator-errors'];

/** Losses that the generator may have caused must not be declared as intended. */
export const advisableDeclarations = ({ reasons, declarations = [] }: Verdict): NonNullable<Verdict['declarations']> =>
  reasons.some(({ code }) => GENERATOR_TROUBLE.includes(code)) ? [] : declarations;

/** The run passes only with all lines, so their headings form one sentence. */
export const declarationBlocks = (declarations: Verdict['declarations'] = []): Block[] =>
  [...Map.groupBy(declarations, ({ under }) => under)].flatMap(([under, ofPlace], index) => [
    ...textBlocks([`${index === 0 ? 'if this is intended, set' : 'and'} under ${under}:`], 'dim'),
    { kind: 'code', lines: ofPlace.map(({ line }) => line) },
  ]);
