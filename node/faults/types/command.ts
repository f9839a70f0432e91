// Fault `command`: runs a program defined by the host's owner, and its undo command afterwards. A scenario supplies
// only the name; the full command lines are in `scout.yaml`. The undo command always runs, because the scout cannot
// know how far the program got or whether a reboot removed its effect.

import { assert } from '../../base/assert.ts';
import { ok } from '../../base/errors.ts';
import { nameSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { requireProgram } from '../scout/fault-targets.ts';

export const faultType: HostFaultType<string> = {
  type: 'command',
  actor: 'scout',
  summary: 'runs a command defined in scout.yaml, and its undo command afterwards',
  details: 'The value is the name of an entry of `allow.commands`.',
  options: nameSchema,
  example: 'switch-off',
  hitUnit: null,
  describe: (name) => `the host's command ${name}`,
  scope: (name) => ({ commands: [name] }),
  async changes(name, { file, host }) {
    const command = file.allow.commands[name];
    assert(command !== undefined, 'the command was checked against scout.yaml');
    const { run, undo, healed } = command;
    for (const each of [run, undo, ...(healed === undefined ? [] : [healed])]) {
      const program = await requireProgram(host, each, `allow.commands.${name}`);
      if (!program.ok) return program;
    }
    const what = `the command ${name}`;
    const isGone = healed === undefined ? null : { run: healed };
    return ok([
      {
        what,
        isOpaque: true,
        holds: what,
        make: [{ run }],
        undo: [{ run: undo }],
        isGone,
        isAlwaysUndone: true,
        isSlow: true,
        outlivesBoot: true,
      },
    ]);
  },
};
