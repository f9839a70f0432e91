// The list of a `forEach` step, and the template values of its items: ${item} for the item itself, and ${item.a.b} for the
// fields of an object.

import * as z from 'zod';
import { jsonText, parseJson } from '../base/json-path.ts';
import type { SecretKeeper } from '../base/redactor.ts';
import { jsonSchema } from './option-schemas.ts';
import { compileJsonTemplate, compileTemplate, type TemplateValues } from './template.ts';

const ITEMS_MAX = 100_000;
export const ITEM_NAME_DEFAULT = 'item';
/** A word that does not begin any other placeholder. */
const ITEM_NAME =
  /^(?!(?:vars|targets|values|data|captured|setup|meeting|endpoint|group|message|request|random|run|now|uuid|iteration)$)[A-Za-z]\w{0,63}$/;

export const forEachFields = {
  forEach: z
    .union([
      z.array(jsonSchema).max(ITEMS_MAX),
      z.int().min(0).max(ITEMS_MAX),
      z
        .string()
        .refine(
          (text) => text.includes('${') || itemsOf(text) !== null,
          'expected a list, a count, or a reference such as ${captured.items}',
        ),
    ])
    .optional()
    .describe('Runs the step for each item of a list or of a JSON array such as ${captured.items}, or for each number below a count.'),
  as: z
    .string()
    .regex(ITEM_NAME, 'expected a word that is not already a placeholder, such as product')
    .optional()
    .describe('The name of the item of `forEach`. Default: item, as in ${item} and ${item.id}.'),
};

export interface ItemList {
  /** The name under which templates see an item. */
  readonly name: string;
  readonly source: string;
  /** The placeholders that the list uses. */
  readonly names: readonly string[];
  /** Returns null if the result is neither a JSON array nor a count, and undefined after it has reported a name without a value. */
  readonly render: (owner: ListOwner, captured: TemplateValues) => unknown[] | null | undefined;
}

interface ListOwner {
  readonly values: TemplateValues;
  reportGeneratorError(cause: string, example: string): void;
}

/** A list of the setup is the same for all endpoints, so without items, the planned load is never sent. */
export const EMPTY_SETUP_LIST = 'empty-setup-list';

/** Bounds the recursion on a list from the target. */
const FIELD_DEPTH_MAX = 8;

function itemsOf(text: string): unknown[] | null {
  const json = parseJson(text);
  if (typeof json === 'number' && Number.isInteger(json) && json >= 0 && json <= ITEMS_MAX) return [...Array(json).keys()];
  return Array.isArray(json) ? json : null;
}

export function compileItemList(list: NonNullable<z.output<typeof forEachFields.forEach>>, name = ITEM_NAME_DEFAULT): ItemList {
  const template = typeof list === 'string' ? compileTemplate(list) : compileJsonTemplate(list);
  const constant = template.constant === undefined ? undefined : itemsOf(template.constant);
  const source = template.source.slice(0, 100);
  const isFromSetup = template.names.some((used) => used.startsWith('setup.'));
  const render: ItemList['render'] = (owner, captured) => {
    const text = template.render(owner.values, captured);
    if (text === undefined) return void owner.reportGeneratorError('cannot-render', `forEach: no value for ${source}`);
    const items = itemsOf(text);
    if (isFromSetup && items?.length === 0) owner.reportGeneratorError(EMPTY_SETUP_LIST, `forEach: ${source} has no items`);
    return items;
  };
  return { name, source, names: template.names, render: constant === undefined ? render : () => constant };
}

export function itemValues(name: string, item: unknown, secrets: SecretKeeper): TemplateValues {
  const values: Record<string, string> = {};
  const add = (key: string, value: unknown, depth: number): void => {
    values[key] = jsonText(value);
    secrets.noteValue?.(key, values[key]);
    if (typeof value !== 'object' || value === null || depth === FIELD_DEPTH_MAX) return;
    for (const [field, inner] of Object.entries(value)) add(`${key}.${field}`, inner, depth + 1);
  };
  add(name, item, 0);
  return values;
}
