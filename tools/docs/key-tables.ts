// Renders the keys of schemas as tables, one for each nested object. Keys that several schemas share, such as those of an
// HTTP request, are described on the first page that has them, and linked from the others.

import { posix } from 'node:path';
import type { ZodType } from 'zod';
import { anchorOf, code, codeList, escapeText, table } from './markdown.ts';
import { defaultOf, type Key, keysOf, typeOf } from './schema-keys.ts';

/** Fewer shared keys than this are repeated, because following a link would take longer than reading them. */
const LINKED_KEYS_MIN = 5;

interface KeyTable {
  readonly page: string;
  /** The dotted path of the object. */
  readonly path: string;
  readonly anchor: string;
  readonly keys: readonly Key[];
  /** The keys that have a row here. The others have one in `base`. */
  readonly ownKeys: readonly Key[];
  readonly base: KeyTable | undefined;
  readonly nested: Map<Key, KeyTable>;
}

export interface RootTable {
  readonly page: string;
  /** The heading under which the caller puts the table. */
  readonly heading: string;
  /** The beginning of the paths in the headings of nested tables. */
  readonly path?: string;
  /** Lets the root table link to shared keys, as nested tables do. */
  readonly linksSharedKeys?: boolean;
}

const isAmong = (key: Key, keys: readonly Key[]): boolean =>
  keys.some(({ name, schemas }) => name === key.name && key.schemas.every((schema) => schemas.includes(schema)));

const pathBelow = ({ path }: KeyTable, { name }: Key): string => (path === '' ? name : `${path}.${name}`);

function linkTo(target: KeyTable, { page }: KeyTable): string {
  const file = target.page === page ? '' : posix.relative(posix.dirname(page), target.page);
  return `${file}#${target.anchor}`;
}

function rowOf(key: Key, owner: KeyTable): string[] {
  const nested = owner.nested.get(key);
  const name = nested === undefined ? code(key.name) : `[${code(key.name)}](${linkTo(nested, owner)})`;
  const initial = defaultOf(key);
  const whenOmitted = initial === null ? '' : code(initial);
  return [name, typeOf(key.schemas), key.isRequired ? 'required' : whenOmitted, escapeText(key.description)];
}

function sharedKeysText(owner: KeyTable): string {
  const { base, keys, ownKeys, page } = owner;
  if (base === undefined) return '';
  const names = keys.filter((key) => !ownKeys.includes(key)).map(({ name }) => name);
  const otherPage = base.page === page ? '' : ` (${posix.basename(base.page, '.md')})`;
  return `Keys shared with [${code(base.path)}${otherPage}](${linkTo(base, owner)}): ${codeList(names)}.`;
}

/** Returns a table, followed by those that were created below it. */
function blocksOf(owner: KeyTable): string[] {
  const rows = owner.ownKeys.map((key) => rowOf(key, owner));
  const below = owner.ownKeys.flatMap((key) => {
    const nested = owner.nested.get(key);
    return nested?.page === owner.page && nested.path === pathBelow(owner, key) ? [`### ${nested.path}`, ...blocksOf(nested)] : [];
  });
  return [table(['Key', 'Type', 'Default', 'Description'], rows), sharedKeysText(owner), ...below];
}

export class KeyTables {
  readonly #tables: KeyTable[] = [];

  /** Returns the blocks that describe a schema. */
  render(schema: ZodType, { page, heading, path = '', linksSharedKeys = false }: RootTable): string[] {
    const root = this.#add({ page, path, anchor: anchorOf(heading), keys: keysOf([schema]) }, linksSharedKeys);
    // Breadth first and largest first, so that shared keys are described at their shortest path and in their fullest form.
    const queue = [root];
    for (const owner of queue) {
      const objects = owner.ownKeys.map((key) => ({ key, keys: keysOf(key.schemas) })).filter(({ keys }) => keys.length > 0);
      for (const { key, keys } of objects.sort((a, b) => b.keys.length - a.keys.length)) {
        const existing = this.#tables.find((each) => each.keys.length === keys.length && keys.every((inner) => isAmong(inner, each.keys)));
        const nestedPath = pathBelow(owner, key);
        const nested = existing ?? this.#add({ page, path: nestedPath, anchor: anchorOf(nestedPath), keys }, true);
        owner.nested.set(key, nested);
        if (existing === undefined) queue.push(nested);
      }
    }
    return blocksOf(root);
  }

  /** Returns the page and path of each rendered key that has no description. */
  undescribedKeys(): string[] {
    return this.#tables.flatMap((owner) =>
      owner.ownKeys.filter(({ description }) => description === '').map((key) => `${owner.page}: ${pathBelow(owner, key)}`),
    );
  }

  #add(fields: Pick<KeyTable, 'page' | 'path' | 'anchor' | 'keys'>, linksSharedKeys: boolean): KeyTable {
    const sharedCount = ({ ownKeys }: KeyTable): number => fields.keys.filter((key) => isAmong(key, ownKeys)).length;
    const candidates = linksSharedKeys ? this.#tables.filter((each) => sharedCount(each) >= LINKED_KEYS_MIN) : [];
    const [base] = candidates.sort((a, b) => sharedCount(b) - sharedCount(a));
    const ownKeys = fields.keys.filter((key) => !isAmong(key, base?.ownKeys ?? []));
    const added: KeyTable = { ...fields, ownKeys, base, nested: new Map() };
    this.#tables.push(added);
    return added;
  }
}
