// Parses the operator's custom tags from an environment variable (`CostCenter=42,Owner=load team`). Organizations use
// them for cost allocation, and some reject untagged resources. Each provider has its own rules for names and values.

import { TAG_KEYS } from './cloud.ts';

export interface TagRules {
  readonly name: RegExp;
  readonly value: RegExp;
  readonly countMax: number;
}

/** The counts leave room for quilt-swarm's own tags. */
export const TAG_RULES = {
  aws: {
    name: /^(?!aws:)[\p{L}\p{N} _.:/=+@-]{1,128}$/iu,
    value: /^[\p{L}\p{N} _.:/=+@-]{0,256}$/u,
    countMax: 46,
    summary: 'letters, digits, spaces and _.:/+@-',
  },
  gce: {
    name: /^[\p{Ll}\p{Lo}][\p{Ll}\p{Lo}\p{N}_-]{0,62}$/u,
    value: /^[\p{Ll}\p{Lo}\p{N}_-]{0,63}$/u,
    countMax: 61,
    summary: 'up to 63 lowercase letters, digits, _ and -',
  },
  openstack: { name: /^[\w:. -]{1,255}$/, value: /^.{0,255}$/, countMax: 122, summary: 'a name of letters, digits, spaces and _:.-' },
} as const;

/** Returns name-value pairs, or null if the text is invalid or uses one of quilt-swarm's tag keys. */
export function parseCustomTags(
  text: string,
  { name: namePattern, value: valuePattern, countMax }: TagRules,
): readonly (readonly [string, string])[] | null {
  const pairs = text
    .split(',')
    .map((pair) => pair.trim())
    .filter((pair) => pair !== '');
  const tags = pairs.map((pair) => [pair.split('=', 1)[0]?.trim() ?? '', pair.replace(/^[^=]*=?/, '').trim()] as const);
  const isValid = tags.every(([name, value], index) => pairs[index]?.includes('=') && namePattern.test(name) && valuePattern.test(value));
  const names = new Set(tags.map(([name]) => name));
  const usesReservedKey = Object.values(TAG_KEYS).some((tagKey) => names.has(tagKey));
  return isValid && !usesReservedKey && names.size === tags.length && tags.length <= countMax ? tags : null;
}
