// Tests that the capacity of the local machine is checked before a swarm is started on it.

import { expect, it } from 'vitest';
import { tooSmallProblem } from '../../../../node/app/plan/placed-plan.ts';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';
import { makePlan } from '../../../../node/plan/plan.ts';

async function problemOf(endpoints: number) {
  const text = `
name: large
groups:
  users:
    type: http
    load: { endpoints: ${endpoints}, shape: [{ step: 100%, for: 10s }] }
    behavior: { requests: [{ url: 'http://127.0.0.1:8099/' }] }
`;
  const read = await readScenario({ text, file: 'large.yaml', folder: '.', variables: {}, extrasFolder: null });
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  const { scenario } = read.value;
  return tooSmallProblem({ scenario, plan: makePlan(scenario) }, { nodes: 2, cores: 1 });
}

it('a machine that is too small reports the needed and available cores; a sufficient one reports nothing', async () => {
  expect(await problemOf(10)).toBeNull();
  expect(await problemOf(100_000)).toMatchObject({
    code: 'QUILT_TOO_SMALL',
    message: expect.stringMatching(/^this machine is too small: \d{3}\.\d\d cores needed at the peak, 2\.00 available$/),
  });
});
