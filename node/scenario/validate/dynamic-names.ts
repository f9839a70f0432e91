// Adds the names of generated values, of the `values` section and of `forEach` steps to the names that are in scope at each
// position of a scenario. This works on the file as written, before validation.

import { ITEM_NAME_DEFAULT } from '../../plan/for-each.ts';
import { GENERATED_NAMES, ITERATION_NAMES } from '../../plan/generated-values.ts';
import type { DataTable } from '../../plan/scenario-types.ts';
import type { EndpointKind } from '../endpoint-kind.ts';
import type { NamesAt } from '../variables.ts';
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

export function withDynamicNames(
  namesAt: NamesAt,
  root: Mapping,
  tables: ReadonlyMap<string, DataTable>,
  kinds: readonly EndpointKind[],
): NamesAt {
  const generated = GENERATED_NAMES.filter((name) => !ITERATION_NAMES.includes(name));
  const named = Object.keys(mappingOf(root.values)).map((name) => `values.${name}`);
  return (path) => {
    const [section, groupName, , list] = path;
    const names = namesAt(path);
    if (names.length === 0 && section !== 'setup' && section !== 'teardown') return names;
    const group = section === 'groups' ? mappingOf(mappingOf(root.groups)[String(groupName)]) : null;
    const isBeforeIterations = list === 'before' && kinds.find(({ type }) => type === group?.type)?.iterates === true;
    const lacksRow = isBeforeIterations && tables.get(String(group?.data))?.perIteration !== undefined;
    const collected =
      list === 'before' ? [] : forEachSteps(group ?? root[String(section)]).flatMap(({ collect }) => Object.keys(mappingOf(collect)));
    return [
      ...names.filter((name) => !(lacksRow && name.startsWith('data.'))),
      ...named,
      ...itemNamesAt(root, path),
      ...collected.map((name) => `captured.${name}`),
      ...(group === null || isBeforeIterations ? [] : ITERATION_NAMES),
      ...generated,
    ];
  };
}
