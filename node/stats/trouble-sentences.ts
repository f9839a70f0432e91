// Turns the troubles of nodes into sentences. Nodes with the same trouble share one, so that a large swarm stays readable.

import { sanitizeLine } from '../base/sanitize-text.ts';
import { plural, truncatedList } from './units.ts';

const NAMES_SHOWN = 4;
const SENTENCES_SHOWN = 6;

export interface TroubledNode {
  readonly name: string;
  /** Each completes a sentence that begins with one or more names. */
  readonly troubles?: readonly string[] | undefined;
}

export const nodeList = (names: readonly string[]): string =>
  truncatedList(names.toSorted(), NAMES_SHOWN, (rest) => ` and ${plural(rest, 'more node')}`);

export function troubleSentences(nodes: readonly TroubledNode[]): string[] {
  const pairs = nodes.flatMap(({ name, troubles = [] }) => troubles.map((message) => ({ name, message })));
  const groups = [...Map.groupBy(pairs, ({ message }) => message)];
  const omitted = groups.splice(SENTENCES_SHOWN).flatMap(([, members]) => members);
  if (omitted.length > 0) groups.push(['had further problems', omitted]);
  return groups.map(([message, members]) => sanitizeLine(`${nodeList([...new Set(members.map(({ name }) => name))])} ${message}`));
}
