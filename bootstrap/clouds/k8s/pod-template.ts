// The user's pod template (QUILT_K8S_POD_TEMPLATE). It is applied to the pods of a launch much like a strategic merge
// patch: mappings are merged, null removes a field, and the items of some lists are matched by name.

import { isDeepStrictEqual } from 'node:util';

export type Fields = Readonly<Record<string, unknown>>;

export const NODE_CONTAINER = 'node';

/** The field that identifies an item of each list. All other lists are replaced. */
const MERGE_KEYS = new Map([
  ['containers', 'name'],
  ['env', 'name'],
  ['volumes', 'name'],
  ['volumeMounts', 'mountPath'],
]);

export const isMapping = (value: unknown): value is Fields => typeof value === 'object' && value !== null && !Array.isArray(value);

/** Returns the value at a path, in which a list item is named by its merge key. */
export function fieldAt(root: unknown, path: readonly string[]): unknown {
  return path.reduce((value, key, depth) => {
    if (isMapping(value)) return value[key];
    const mergeKey = MERGE_KEYS.get(path[depth - 1] ?? '') ?? '';
    return Array.isArray(value) ? value.find((item) => item?.[mergeKey] === key) : undefined;
  }, root);
}

function mergeList(own: readonly Fields[], patch: readonly unknown[], listName: string, mergeKey: string): unknown[] {
  const items = new Map<unknown, unknown>(own.map((item) => [item[mergeKey], item]));
  for (const item of patch) {
    if (!isMapping(item) || item[mergeKey] === undefined) throw new Error(`each item of ${listName} needs a ${mergeKey}`);
    // A volume or a variable has exactly one source, so it cannot be merged.
    items.set(item[mergeKey], listName === 'containers' ? merge(items.get(item[mergeKey]), item) : item);
  }
  return [...items.values()];
}

function merge(own: unknown, patch: unknown, name = ''): unknown {
  const mergeKey = MERGE_KEYS.get(name);
  if (mergeKey !== undefined && Array.isArray(own) && Array.isArray(patch)) return mergeList(own, patch, name, mergeKey);
  if (!isMapping(patch)) return patch;
  const merged = new Map(Object.entries(isMapping(own) ? own : {}));
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) merged.delete(key);
    else merged.set(key, merge(merged.get(key), value, key));
  }
  return Object.fromEntries(merged);
}

/** Throws if the template changes one of `fixedPaths`, or adds a container that would outlive the node. */
export function applyPodTemplate(own: Fields, template: Fields, fixedPaths: readonly (readonly string[])[]): Fields {
  const merged = merge(own, template) as Fields;
  const changed = fixedPaths.find((path) => !isDeepStrictEqual(fieldAt(own, path), fieldAt(merged, path)));
  if (changed !== undefined) throw new Error(`${changed.join('.')} is set by the launch`);
  const [, added] = fieldAt(merged, ['spec', 'containers']) as Fields[];
  if (added !== undefined) {
    const remedy = `name it ${NODE_CONTAINER} to change the node's container, or move a sidecar to initContainers with restartPolicy: Always`;
    throw new Error(`the container ${added.name} would keep the pod running; ${remedy}`);
  }
  return merged;
}
