// Tests which launches are warned that their report may be lost.

import { expect, it } from 'vitest';
import { reportLossWarnings } from '../../../../node/app/launch/artifact-role.ts';

const clouds = { typeOf: (name: string) => ({ keepsDisks: name === 'ssh' }) };
const [aws, ssh] = [{ cloud: 'aws' }, { cloud: 'ssh' }];

it.each([
  ['cloud instances', 1, [aws], {}],
  ['cloud instances and hosts', 1, [aws, ssh], {}],
  ['hosts', 0, [ssh], {}],
  ['a committee', 0, [aws, { ...aws, isCommittee: true }], {}],
  ['an artifact store', 0, [aws], { artifacts: 's3://bucket' }],
] as const)('a launch with %s gets %i warnings', (_title, count, requests, flags) => {
  expect(reportLossWarnings(clouds, requests, flags)).toHaveLength(count);
});
