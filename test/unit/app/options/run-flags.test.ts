// Tests that every command that starts a run accepts the same flags, under the attribute names that the program reads.

import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { runFlags } from '../../../../node/app/options/run-flags.ts';
import { command as launch } from '../../../../node/cli/commands/launch.ts';
import { command as run } from '../../../../node/cli/commands/run.ts';
import { command as seed } from '../../../../node/cli/commands/seed.ts';

it.each<[string, () => Command]>([
  ['run', run],
  ['seed', seed],
  ['launch', launch],
])('%s accepts every run flag', (_, command) => {
  const accepted = command().options.map((option) => [option.attributeName(), option.flags]);
  for (const [name, { option }] of Object.entries(runFlags())) expect(accepted).toContainEqual([name, option.flags]);
});
