// Tests which stored runs the console refuses to repeat.

import { expect, it } from 'vitest';
import { notRecordedProblem } from '../../../../node/console/server/run-variables.ts';

it('refuses to repeat a demo, whose load would go to the default address of its scenario', () => {
  const record = { omittedVariables: [], words: [] };
  expect(notRecordedProblem(record as never, {})).toBeNull();
  expect(notRecordedProblem({ ...record, isDemo: true } as never, {})?.hint).toContain('quilt-swarm demo');
});
