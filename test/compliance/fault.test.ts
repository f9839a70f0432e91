// The compliance suite for fault types, which covers every file in node/faults automatically. It injects no faults;
// test/long/faults/fault-types.test.ts does.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { HIT_UNITS } from '../../node/core/fault-injection.ts';
import { policyViolationOf } from '../../node/faults/scout/fault-policy.ts';
import { MONITOR_ONLY } from '../../node/faults/scout/scout-file.ts';
import { loadFaultTypes } from '../../node/runtime/registry/fault-registry.ts';
import { faultOf, scoutFileOf } from '../support/faults/fault-harness.ts';

const manual = readFileSync(new URL('../../docs/fault-types.md', import.meta.url), 'utf8');
const SENTENCE = /^(?!.*(undefined|NaN|\[object)).{5,200}$/;
const UNUSUAL_VALUES = [null, '', ' ', -1, 0, 1e99, true, [], [[]], {}, 'a\nb', '$(id)', '-1s', '200%'];

describe.each([...(await loadFaultTypes())])('the fault type %s', (name, type) => {
  const { example } = type;
  const keyed = typeof example === 'object' && !Array.isArray(example) ? { ...example } : {};

  it('has an example, a description, a JSON schema and an entry in the manual', () => {
    expect(JSON.parse(JSON.stringify(example))).toEqual(example);
    expect(type.summary).toMatch(SENTENCE);
    expect(type.describe(type.options.parse(example))).toMatch(SENTENCE);
    expect(z.toJSONSchema(type.options, { io: 'input' })).toHaveProperty('$schema');
    expect(new RegExp(`\`${name}[\`:]`).test(manual), 'docs/fault-types.md').toBe(true);
  });

  it('counts what it hits in a unit that the manual names, unless it runs a command of the user', () => {
    const scope = type.actor === 'scout' ? type.scope(type.options.parse(example)) : {};
    const units = {
      scout: scope.commands === undefined ? HIT_UNITS : [null],
      callers: ['endpoints'],
      node: ['nodes'],
      coordinator: ['nodes'],
    };
    expect(units[type.actor]).toContain(type.hitUnit);
    expect(manual).toMatch(new RegExp(`^\\|.*\`${name}\`.*\\| \`${type.hitUnit}\` \\|`, 'm'));
  });

  it('rejects an unknown key, and rejects or describes unusual values', () => {
    expect(type.options.safeParse({ ...keyed, misspelt: 1 }).success).toBe(false);
    for (const input of [
      ...UNUSUAL_VALUES,
      ...Object.keys(keyed).flatMap((key) => UNUSUAL_VALUES.map((value) => ({ ...keyed, [key]: value }))),
    ]) {
      const parsed = type.options.safeParse(input);
      if (parsed.success) expect(type.describe(parsed.data), JSON.stringify(input)).not.toMatch(/undefined|NaN|\[object/);
    }
  });

  it('is denied on a host until its type and its targets are allowed', () => {
    for (const file of [MONITOR_ONLY, scoutFileOf({ allow: { faults: [name] } })])
      expect(policyViolationOf(file, faultOf(name, example), type)).toMatch(
        type.actor === 'scout' ? /allow\./ : /not a fault that scouts apply/,
      );
  });
});
