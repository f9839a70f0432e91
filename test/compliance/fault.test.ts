// The compliance suite for fault types, which covers every file in node/faults automatically. It injects no faults;
// test/long/faults/fault-types.test.ts does.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { HIT_UNITS } from '../../node/core/fault-injection.ts';
import { faultCases } from '../../node/library/compliance/fault-cases.ts';
import { loadFaultTypes } from '../../node/runtime/registry/fault-registry.ts';

const manual = readFileSync(new URL('../../docs/reference/faults.md', import.meta.url), 'utf8');

describe.each([...(await loadFaultTypes())])('the fault type %s', (name, type) => {
  const { example } = type;

  for (const each of faultCases(type)) it(each.name, each.run);

  it('counts what it hits in a way that the manual explains, unless it runs a command of the user', () => {
    const scope = type.actor === 'scout' ? type.scope(type.options.parse(example)) : {};
    const units = {
      scout: scope.commands === undefined ? HIT_UNITS : [null],
      callers: ['endpoints'],
      node: ['nodes'],
      coordinator: ['nodes'],
    };
    expect(units[type.actor]).toContain(type.hitUnit);
    expect(manual.split('## What each fault counts')[1]).toContain(`\`${name}\``);
  });
});
