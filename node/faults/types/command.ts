// Fault `command`: runs a program defined by the host's owner, and its undo command afterwards. A scenario supplies
// only the name; the full command lines are in `scout.yaml`. The undo command always runs, because the scout cannot
// know how far the program got or whether a reboot removed its effect.

import { assert } from '../../base/assert.ts';
import { ok } from '../../base/errors.ts';
import { nameSchema } from '../../plan/option-schemas.ts';
import type { HostFaultType } from '../fault.ts';
import { faultRejection, noPrerequisites } from '../scout/fault-targets.ts';

/** The name is passed as an argument and never interpolated into the script. */
const IS_PROGRAM = ['sh', '-c', 'case $1 in */*) test -f "$1" -a -x "$1" ;; *) command -v "$1" ;; esac', 'sh'];

export const faultType: HostFaultType<string> = {
  type: 'command',
  actor: 'scout',
  summary: 'runs a command defined in scout.yaml, and its undo command afterwards',
  options: nameSchema,
  example: 'switch-off',
  hitUnit: null,
  describe: (name) => `the host's command ${name}`,
  scope: (name) => ({ commands: [name] }),
  missingPrerequisite: noPrerequisites,
  async changes(name, { file, host }) {
    const command = file.allow.commands[name];
    assert(command !== undefined, 'the command was checked against scout.yaml');
    const { run, undo, healed } = command;
    // Detect a misspelled undo command before the fault is injected.
    for (const program of new Set([run[0], undo[0], healed?.[0]]))
      if (program !== undefined && (await host.query({ run: [...IS_PROGRAM, program] })).code !== 0)
        return faultRejection(
          `program ${program} was not found`,
          `use its absolute path in allow.commands.${name}, and make each argument a separate list item`,
        );
    const what = `the command ${name}`;
    const isGone = healed === undefined ? null : { run: healed };
    return ok([
      { what, holds: what, make: [{ run }], undo: [{ run: undo }], isGone, isAlwaysUndone: true, isSlow: true, outlivesBoot: true },
    ]);
  },
};
