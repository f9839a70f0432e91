// What every fault type keeps, so that a new file in node/faults is tested because it exists. Nothing is broken here;
// test/long/fault-types.test.ts does that.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { loadFaultTypes } from '../../node/runtime/fault-registry.ts';
import { ONLY_WATCHING } from '../../node/scout/allow-file.ts';
import { refusalOf } from '../../node/scout/allowance.ts';
import { faultOf, scoutFileOf } from '../support/fault-lab.ts';

const manual = readFileSync(new URL('../../docs/fault-types.md', import.meta.url), 'utf8');
const SENTENCE = /^(?!.*(undefined|NaN|\[object)).{5,200}$/;
const ODD = [null, '', ' ', -1, 0, 1e99, true, [], [[]], {}, 'a\nb', '$(id)', '-1s', '200%'];

describe.each([...(await loadFaultTypes())])('the fault type %s', (name, type) => {
  const { example } = type;
  const keyed = typeof example === 'object' && !Array.isArray(example) ? { ...example } : {};

  it('has an example, words for it, a schema for editors and a place in the manual', () => {
    expect(JSON.parse(JSON.stringify(example))).toEqual(example);
    expect(type.summary).toMatch(SENTENCE);
    expect(type.describe(type.options.parse(example))).toMatch(SENTENCE);
    expect(z.toJSONSchema(type.options, { io: 'input' })).toHaveProperty('$schema');
    expect(new RegExp(`\`${name}[\`:]`).test(manual), 'docs/fault-types.md').toBe(true);
  });

  it('refuses an unknown key, and refuses or describes odd values', () => {
    expect(type.options.safeParse({ ...keyed, misspelt: 1 }).success).toBe(false);
    for (const odd of [...ODD, ...Object.keys(keyed).flatMap((key) => ODD.map((value) => ({ ...keyed, [key]: value })))]) {
      const parsed = type.options.safeParse(odd);
      if (parsed.success) expect(type.describe(parsed.data), JSON.stringify(odd)).not.toMatch(/undefined|NaN|\[object/);
    }
  });

  it('is denied on a host until its type and what it reaches are named', () => {
    for (const file of [ONLY_WATCHING, scoutFileOf({ allow: { faults: [name] } })])
      expect(refusalOf(file, faultOf(name, example), type)).toMatch(type.actor === 'scout' ? /allow\./ : /not carried out by scouts/);
  });
});
