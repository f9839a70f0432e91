// The story of a run as two texts, for tests that do not depend on a layout.

import type { Block } from '../../../node/results/present/view/blocks.ts';
import { storyOf } from '../../../node/results/present/view/story.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';

export const plainLines = (blocks: readonly Block[]): string[] =>
  blocks.flatMap((block) => (block.kind === 'text' ? block.text : block.kind === 'code' ? block.lines : []));

export function storyText(summary: Summary): { text: string; hint: string | null } {
  const { result, causes, advice } = storyOf(summary);
  return { text: [result, ...causes].join('; '), hint: plainLines(advice).join(' ') || null };
}
