// command: a program of the host's owner, with its undo. A scenario gives only the name; every word that is run stands in
// `scout.yaml`. We cannot know how far the program came or whether a reboot took its effect away, so the undo is always run.

import { assert } from '../base/assert.ts';
import { ok } from '../base/errors.ts';
import { nameShape } from '../plan/option-shapes.ts';
import { lacksNothing, refuse } from '../scout/victims.ts';
import type { HostFault } from './fault.ts';

/** The name is an argument, and no part of the script. */
const IS_PROGRAM = ['sh', '-c', 'case $1 in */*) test -f "$1" -a -x "$1" ;; *) command -v "$1" ;; esac', 'sh'];

export const faultType: HostFault<string> = {
  type: 'command',
  actor: 'scout',
  summary: 'runs a program that scout.yaml names, and its undo afterwards',
  options: nameShape,
  example: 'switch-off',
  describe: (name) => `the host's command ${name}`,
  reach: (name) => ({ commands: [name] }),
  lacks: lacksNothing,
  async changes(name, { file, host }) {
    const command = file.allow.commands[name];
    assert(command !== undefined, 'scout.yaml has been asked');
    const { run, undo, healed } = command;
    // A misspelt undo must show before the damage.
    for (const program of new Set([run[0], undo[0], healed?.[0]]))
      if (program !== undefined && (await host.ask({ run: [...IS_PROGRAM, program] })).code !== 0)
        return refuse(
          `there is no program ${program}`,
          `give its whole path in allow.commands.${name}, and each argument as an item of its own`,
        );
    const what = `the command ${name}`;
    const isGone = healed === undefined ? null : { run: healed };
    return ok([
      { what, holds: what, make: [{ run }], undo: [{ run: undo }], isGone, isAlwaysUndone: true, isSlow: true, outlivesBoot: true },
    ]);
  },
};
