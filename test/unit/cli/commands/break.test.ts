// Tests the exit code of `break --wait` for the last known state of a fault.

import { expect, it, onTestFinished } from 'vitest';
import { finishWithOutcome } from '../../../../node/cli/commands/break.ts';
import { injectionOf } from '../../../support/faults/fault-run.ts';

it.each([
  ['a scout that has healed the fault', undefined, 'healed', []],
  ['a scout that was lost', 114, 'unconfirmed', ['quilt-swarm heal --here']],
  ['a load node, whose fault ends with it', undefined, 'unconfirmed', []],
] as const)('for %s, the exit code is %s', (_, exitCode, state, commands) => {
  onTestFinished(() => {
    process.exitCode = undefined;
  });
  const injection = injectionOf('store', 30, 40);
  finishWithOutcome({ ...injection, hosts: [{ ...injection.hosts[0]!, state, commands }] }, null, true);
  expect(process.exitCode).toBe(exitCode);
});
