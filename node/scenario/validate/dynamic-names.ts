// Adds the names of generated values, of the `values` section and of `forEach` steps to the names that are in scope at each
// position of a scenario. This works on the file as written, before validation.

import { ITEM_NAME_DEFAULT } from '../../plan/for-each.ts';
import { GENERATED_NAMES, ITERATION_NAMES } from '../../plan/generated-values.ts';
import { COOKIE_PREFIX } from '../../plan/template.ts';
import type { EndpointKind } from '../endpoint-kind.ts';
import type { NameSet, NamesAt } from '../variables.ts';
import { isMapping, type Mapping, mappingOf } from './schema.ts';

/** Returns every `forEach` step below a part of the file. */
export function forEachSteps(raw: unknown): Mapping[] {
  if (typeof raw !== 'object' || raw === null) return [];
  return [...(isMapping(raw) && 'forEach' in raw ? [raw] : []), ...Object.values(raw).flatMap(forEachSteps)];
}

export const itemNameOf = (step: Mapping): string => String(step.as ?? ITEM_NAME_DEFAULT);

/** These keys of a `forEach` step are evaluated before it has an item. */
const OUTSIDE_ROUNDS: ReadonlySet<PropertyKey> = new Set(['forEach', 'if', 'else']);

function itemNamesAt(root: Mapping, path: readonly PropertyKey[]): string[] {
  const names: string[] = [];
  let at: unknown = root;
  for (const key of path) {
    if (isMapping(at) && 'forEach' in at && !OUTSIDE_ROUNDS.has(key)) names.push(itemNameOf(at), `${itemNameOf(at)}.`);
    at = (at as Record<PropertyKey, unknown> | undefined)?.[key];
  }
  return names;
}

/** Whether the requests around a position have a cookie jar. Those outside the groups always have one. */
function keepsCookiesAt(root: Mapping, [section, groupName, behaviorKey, key, clientName]: readonly PropertyKey[]): boolean {
  if (section !== 'groups') return true;
  const group = mappingOf(mappingOf(root.groups)[String(groupName)]);
  const behavior = mappingOf(group[String(behaviorKey)]);
  const { cookies, before, after } = key === 'clients' ? mappingOf(mappingOf(behavior.clients)[String(clientName)]) : behavior;
  return Boolean(group.type === 'http' ? (cookies ?? before) : (before ?? after));
}

function collectedNames(owner: unknown): NameSet {
  const names = forEachSteps(owner).flatMap(({ collect }) => Object.keys(mappingOf(collect)));
  return new Set(names.map((name) => `captured.${name}`));
}

export function withDynamicNames(namesAt: NamesAt, root: Mapping, kinds: readonly EndpointKind[]): NamesAt {
  const generated = new Set(GENERATED_NAMES.filter((name) => !ITERATION_NAMES.includes(name)));
  const named = new Set(Object.keys(mappingOf(root.values)).map((name) => `values.${name}`));
  const owners = [root.setup, root.teardown, root.meetings, ...Object.values(mappingOf(root.groups))];
  const collectedByOwner = new Map(owners.map((owner) => [owner, collectedNames(owner)]));
  return (path) => {
    const [section, groupName, , list] = path;
    const names = namesAt(path);
    if (names.length === 0) return names;
    const group = section === 'groups' ? mappingOf(mappingOf(root.groups)[String(groupName)]) : null;
    const isBeforeIterations = list === 'before' && kinds.find(({ type }) => type === group?.type)?.iterates === true;
    const collected = list === 'before' ? undefined : collectedByOwner.get(group ?? root[String(section)]);
    return [
      ...names,
      named,
      new Set(keepsCookiesAt(root, path) ? [COOKIE_PREFIX] : []),
      new Set(itemNamesAt(root, path)),
      collected ?? new Set(),
      new Set(group === null || isBeforeIterations ? [] : ITERATION_NAMES),
      generated,
    ];
  };
}
