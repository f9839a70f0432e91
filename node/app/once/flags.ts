// Defines the flags of `run --once` and rejects the flags of `run` that would have no effect with it.

import { type Command, Option } from 'commander';
import type { Problem } from '../../base/errors.ts';
import { K6_HEADING } from '../options/k6-flags.ts';
import { REQUEST_HEADING } from '../options/request-flags.ts';

export interface OnceFlags {
  readonly once?: true;
  readonly verbose?: true;
  readonly showSecrets?: true;
}

export const onceOptions = (): Option[] => [
  new Option('--once', 'debug the scenario: run one endpoint of each group one time and print its steps'),
  new Option('--verbose', 'with --once: print every exchange in full on a terminal too, not only the first failure'),
  new Option('--show-secrets', 'with --once: print credentials, cookies and keys instead of masking them'),
];

/** Every other flag concerns load, the swarm or the report. */
const SUPPORTED_FLAGS = [
  '--once',
  '--verbose',
  '--show-secrets',
  '--variable',
  '--variable-file',
  '--env-file',
  '--target',
  '--for',
  '--only',
  '--max-run-time',
  '--with',
  '--json',
  '--no-color',
];

const K6_LOAD_AND_REPORT_FLAG = /^--(vus|duration|iterations|stage|summary-.*)$/;

/** Settings from the environment are meant for load runs, so they are ignored instead of rejected. */
export function onceFlagProblems(command: Command): Problem[] {
  const { once, verbose, showSecrets, for: stayMs } = command.opts<OnceFlags & { for?: number }>();
  const problem = (message: string, hint: string): Problem => ({ code: 'QUILT_ONCE_FLAG', message, hint });
  const dependentFlags = [...(verbose ? ['--verbose'] : []), ...(showSecrets ? ['--show-secrets'] : [])];
  if (once !== true) return dependentFlags.map((flag) => problem(`${flag} requires --once`, 'add --once, or remove the flag'));
  const passedOptions = command.options.filter((option) => command.getOptionValueSource(option.attributeName()) === 'cli');
  const unsupported = passedOptions.filter(({ long = '', helpGroupHeading }) =>
    helpGroupHeading === K6_HEADING
      ? K6_LOAD_AND_REPORT_FLAG.test(long)
      : helpGroupHeading !== REQUEST_HEADING && !SUPPORTED_FLAGS.includes(long),
  );
  // An alias such as --viewers shares its value with the flag that it stands for.
  const names = [...Map.groupBy(unsupported, (option) => option.attributeName()).values()].map((aliases) =>
    aliases.map(({ long }) => long).join('/'),
  );
  const message = `${names.join(', ')} cannot be used with --once, which runs one endpoint of each group without a swarm or a report`;
  return [
    ...(names.length > 0
      ? [problem(message, `--once accepts only ${SUPPORTED_FLAGS.slice(1).join(', ')} and the request options for a URL`)]
      : []),
    ...(stayMs === 0 ? [problem('--for must be longer than 0s', 'for example, write --for 10s')] : []),
  ];
}
