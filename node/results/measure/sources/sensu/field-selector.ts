// Evaluates a Sensu field selector against an event ("API response filtering" in the Sensu Go manual). The open-source
// backend ignores the `fieldSelector` parameter and returns every event.

import { valueAt } from '../../../../base/yaml/schema-problems.ts';

const WORD = String.raw`(?:"[^"]*"|'[^']*'|[\p{L}\p{N}_./-]+)`;
const LIST = String.raw`\[\s*${WORD}(?:\s*,\s*${WORD})*\s*\]`;
const STATEMENT = String.raw`\s*(${WORD})\s*(==|!=|\b(?:in|notin|matches)\b)\s*(${WORD}|${LIST})\s*(?:&&|$)`;

/** The fields that Sensu offers for events. */
const FIELD =
  /^event\.(name|namespace|is_silenced|labels\..+|check\.(name|handlers|is_silenced|publish|round_robin|runtime_assets|state|status|subscriptions)|entity\.(name|deregister|entity_class|subscriptions))$/;

/** As in Sensu, a list is joined with commas. Returns undefined for a label that the event does not have. */
function fieldOf(event: unknown, field: string): string | undefined {
  const [, first = '', ...rest] = field.split('.');
  if (first === 'labels') {
    const labels = [['check'], ['entity'], []].map((owner) => valueAt(event, [...owner, 'metadata', 'labels', rest.join('.')]));
    return labels.find((label) => typeof label === 'string');
  }
  const key = rest[0] ?? first;
  const owner = rest.length === 0 ? [] : [first];
  if (key === 'is_silenced') return String(valueAt(event, ['check', 'silenced', 0]) !== undefined);
  return String(valueAt(event, key.startsWith('name') ? [...owner, 'metadata', key] : [...owner, key]) ?? '');
}

const wordsOf = (text: string): string[] => (text.match(new RegExp(WORD, 'gu')) ?? []).map((word) => word.replace(/^["']|["']$/g, ''));

type EventFilter = (event: unknown) => boolean;

function filterOf(left: string, operator: string, right: readonly string[]): EventFilter | null {
  const isNegated = operator === '!=' || operator === 'notin';
  const [list = ''] = right;
  if (operator.endsWith('in') && FIELD.test(list)) return (event) => (fieldOf(event, list) ?? '').split(',').includes(left) !== isNegated;
  if (!FIELD.test(left)) return null;
  return (event) => {
    const value = fieldOf(event, left);
    return right.some((word) => (operator === 'matches' ? value?.includes(word) : value === word)) !== isNegated;
  };
}

/** Returns null if the selector has a syntax or a field that is not known here. */
export function parseFieldSelector(selector: string): EventFilter | null {
  const statements = [...selector.matchAll(new RegExp(STATEMENT, 'giuy'))];
  if (statements.map(([text]) => text).join('') !== selector) return null;
  const filters = statements.map(([, left = '', operator = '', right = '']) =>
    filterOf(wordsOf(left)[0] ?? '', operator.toLowerCase(), wordsOf(right)),
  );
  return filters.includes(null) ? null : (event) => filters.every((filter) => filter?.(event));
}
