// Tests the estimate of a load's CPU use, and that it warns of a machine that is too small without refusing it.

import { expect, it } from 'vitest';
import { placeOnNodes } from '../../../../node/app/plan/placed-plan.ts';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';
import { overloadWarning } from '../../../../node/plan/overload.ts';
import { makePlan } from '../../../../node/plan/plan.ts';

async function placed(size: string, stay = '', repeat = 'until leave') {
  const text = `
name: large
groups:
  users:
    type: http
    load: { ${size}, shape: [{ step: 100%, for: 10s }] }
    ${stay}
    behavior: { repeat: ${repeat}, requests: [{ url: 'http://127.0.0.1:8099/' }] }
`;
  const read = await readScenario({ text, file: 'large.yaml', folder: '.', variables: {}, extrasFolder: null });
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  const { scenario } = read.value;
  return placeOnNodes({ scenario, plan: makePlan(scenario) }, { nodes: 1, cores: 2 });
}

it('a machine that is too small gets the whole load and a warning; a sufficient one gets no warning', async () => {
  expect(overloadWarning((await placed('endpoints: 10')).nodes)).toBeNull();
  const { nodes, unplaceable } = await placed('endpoints: 100000');
  expect(unplaceable).toEqual([]);
  expect(overloadWarning(nodes)).toMatch(/^the load may need \d{3}\.\d\d cores at its peak, and 2\.00 are available/);
});

it('estimates an arrival by its work, not by its stay', async () => {
  for (const stay of ['stay: 5s', 'stay: 30s']) expect(overloadWarning((await placed('rate: 2000', stay, '1')).nodes)).toBeNull();
  expect(overloadWarning((await placed('rate: 2000', 'stay: 5s')).nodes)).not.toBeNull();
});
