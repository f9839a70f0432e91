// The build splits the commands into chunks, which only the built program loads.

import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { FULL_HELP } from '../../node/app/finish.ts';
import { commandTable } from '../../node/cli/command-table.ts';
import { runInProcess } from '../support/run-command.ts';
import { builtProgram } from '../support/shared-build.ts';

const program = await builtProgram();

it.each([...Object.keys(commandTable), 'completion'])('help %s prints the full help of the command', async (name) => {
  const printed = execFileSync(process.execPath, [program, 'help', name], { encoding: 'utf8' });
  const { stdout } = await runInProcess([name, FULL_HELP], { cwd: process.cwd() });
  expect(printed).toContain(`quilt-swarm ${name}`);
  expect(printed).toBe(stdout);
});
