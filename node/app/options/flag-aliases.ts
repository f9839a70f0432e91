// Older names of command-line flags and their environment variables. They keep working, but are hidden from the help
// text and from completion. Both names store their value under the standard name's attribute.

import { type Command, Option } from 'commander';

/** Maps each standard flag or environment variable to its older name. */
export const OLDER_FLAGS: ReadonlyMap<string, string> = new Map([
  ['--annotate', '--mark'],
  ['--max-run-time', '--max-wall'],
  ['--non-voter', '--spare'],
  ['--permissions', '--rights'],
  ['--revoke-all', '--forget'],
  ['--run', '--of'],
  ['--spot-percent', '--spot-share'],
  ['--ticket-ttl', '--valid'],
  ['--watch-interruption', '--watch-notice'],
  ['--webcast-update-ms', '--webcast-news-ms'],
  ['QUILT_MAX_RUN_TIME', 'QUILT_MAX_WALL'],
]);

/** Stores the value of an option under a name other than its own. */
export const storedAs = (name: string, option: Option): Option => Object.assign(option, { attributeName: () => name });

export const isOlderFlag = ({ long = '' }: Option): boolean => [...OLDER_FLAGS.values()].includes(long);

/** Adds a hidden option for each older name. Using both names of a flag, or of a variable, is a usage error. */
export function addOlderFlags(command: Command): void {
  for (const option of [...command.options]) {
    const { long = '', envVar = '' } = option;
    const olderName = OLDER_FLAGS.get(long);
    if (olderName === undefined || command.options.some((other) => other.long === olderName)) continue;
    const older = Object.assign(new Option(option.flags.replace(long, olderName)).hideHelp(), {
      attributeName: () => option.attributeName(),
      parseArg: option.parseArg,
      envVar: OLDER_FLAGS.get(envVar),
    });
    command.addOption(older);
    const rejectBoth = (event: string, standard: string): void => {
      const usedOptions = new Set<Option>();
      for (const each of [option, older])
        command.on(`${event}:${each.name()}`, () => {
          if (usedOptions.add(each).size > 1)
            command.error(`error: ${OLDER_FLAGS.get(standard)} is the older name of ${standard}; use only ${standard}`);
        });
    };
    rejectBoth('option', long);
    rejectBoth('optionEnv', envVar);
  }
}
