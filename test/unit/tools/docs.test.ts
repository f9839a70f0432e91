// Tests how the generator of the reference renders schemas and text.

import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { durationSchema, percentageSchema, statusesSchema, thinkSchema } from '../../../node/plan/option-schemas.ts';
import { KeyTables } from '../../../tools/docs/key-tables.ts';
import { escapeText, table } from '../../../tools/docs/markdown.ts';

const render = (shape: z.ZodRawShape, tables = new KeyTables(), page = 'a.md'): string =>
  tables.render(z.object(shape), { page, heading: 'Keys' }).join('\n');

describe('a table of keys', () => {
  it.each([
    ['duration | `1m30s`', durationSchema.refine((ms) => ms > 0).default(90_000)],
    ['duration | `5s`', durationSchema.prefault('5s')],
    ['percentage | `25%`', percentageSchema.default(0.25)],
    ['statuses | `[ 200-299 ]`', statusesSchema.default([[200, 299]])],
    ['duration or distribution | `1s`', thinkSchema.default({ distribution: 'fixed', ms: 1000 })],
    ['integer from 1 to 1,000 or `all` | required', z.union([z.int().min(1).max(1000), z.literal('all')])],
    ['list of strings (up to 3) | required', z.array(z.string()).max(3)],
  ])('shows a type and default as %s', (cells, schema) => {
    expect(render({ key: schema.describe('Text.') })).toContain(`| \`key\` | ${cells} | Text. |`);
  });

  it('refuses a default that a user could not write', () => {
    expect(() => render({ key: z.int().min(5).default(1) })).toThrow('the default of key');
  });

  it('reports a nested key that has only the description of its value type', () => {
    const tables = new KeyTables();
    render({ steps: z.array(z.object({ wait: durationSchema.optional() })).describe('Steps.') }, tables);
    expect(tables.undescribedKeys()).toEqual(['a.md: steps.wait']);
  });

  it('links to a shared or recursive object instead of repeating it', () => {
    const step: z.ZodType = z.object({ next: z.lazy(() => step).optional() });
    const tables = new KeyTables();
    expect(render({ step }, tables)).toContain('[`next`](#step)');
    expect(render({ other: step }, tables, 'folder/b.md')).toContain('[`other`](../a.md#step)');
  });
});

it('descriptions stay text in a Markdown table', () => {
  expect(table(['A'], [[escapeText('<b> [x] `a<b` ${vars.x} udp|tcp')]])).toBe('| A |\n|---|\n| \\<b> \\[x] `a<b` `${vars.x}` udp\\|tcp |');
});
