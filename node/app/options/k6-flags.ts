// Accepts the flags of `k6 run`. A k6 script gets them as they are. For any other scenario, --vus and --duration mean
// --users and --for. A URL run also takes --iterations. The others are refused with what to write instead.

import { type Command, Option } from 'commander';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { parseLenientNumber } from '../../base/yaml/coerce.ts';
import { K6_FLAGS } from '../../endpoints/k6/flags.ts';
import type { LoadTotal } from '../../scenario/total.ts';
import { wholeNumber } from '../finish.ts';
import { durationArgument, USERS_MAX } from './node-options.ts';
import { envOption } from './variable-sources.ts';

export interface K6Flags {
  readonly vus?: number | undefined;
  readonly duration?: number | undefined;
  /** The other flags for k6, as `--name` or `--name=value`. */
  readonly k6Flags?: readonly string[] | undefined;
  readonly includeSystemEnvVars?: 'true' | 'false' | undefined;
}

export const K6_HEADING = 'Options of k6 scripts:';

const LOAD_PARSERS: Readonly<Record<string, (text: string) => number>> = {
  '--vus': wholeNumber(0, USERS_MAX),
  '--duration': durationArgument,
};

const EQUIVALENTS: Readonly<Record<string, string>> = {
  '--iterations': "set iterations in the group's behavior",
  '--stage': "list the stages under the group's load.shape",
  '--config': 'the scenario holds the settings, and --users sets the number of concurrent users',
  '--rps': 'use --rate',
  '--summary-export': 'use --json, or summary.json in the run folder',
  '--no-thresholds': 'remove thresholds from the scenario',
  '--insecure-skip-tls-verify': "set insecureTls: true in the group's behavior, or use --insecure with a URL",
  '--user-agent': "set headers in the group's behavior, or use --header with a URL",
};

export function addK6Flags(command: Command): Command {
  const options = Object.entries(K6_FLAGS).map(([syntax, description]) => {
    const option = new Option(syntax, description);
    const { long = '' } = option;
    const parse = LOAD_PARSERS[long];
    if (parse !== undefined) return option.argParser(parse).conflicts(long === '--vus' ? 'users' : 'for');
    command.on(`option:${option.name()}`, (value?: string) => {
      const earlier = command.opts<K6Flags>().k6Flags ?? [];
      command.setOptionValue('k6Flags', [...earlier, value === undefined ? long : `${long}=${value}`]);
    });
    return option;
  });
  options.push(
    envOption(),
    new Option('--include-system-env-vars <boolean>', 'pass on the environment variables that the script reads (default: true)').choices([
      'true',
      'false',
    ]),
    new Option('--no-usage-report', "has no effect, because k6's usage report is always off"),
  );
  for (const option of options) command.addOption(option.helpGroup(option.long === '--iterations' ? 'Load options:' : K6_HEADING));
  return command;
}

/** Returns the load that the flags give to a scenario that is not a k6 script. */
export function totalWithK6Flags<Total extends LoadTotal>(total: Total, { vus, duration, k6Flags = [] }: K6Flags): Result<Total> {
  const names = new Set(k6Flags.map((word) => word.replace(/=.*/s, '')));
  const problems = [...names].map((name): Problem => {
    const hint = `${EQUIVALENTS[name] ?? 'use the keys of the scenario'}; a group of type k6 takes this flag in behavior.flags`;
    return { code: 'QUILT_K6_FLAG', message: `${name} applies only to a k6 script`, hint };
  });
  if (vus === 0) problems.push({ code: 'QUILT_K6_FLAG', message: '--vus must be at least 1' });
  return problems.length > 0 ? fail(...problems) : ok({ ...total, endpoints: vus ?? total.endpoints, for: duration ?? total.for });
}

const ITERATIONS_FLAG = '--iterations=';
const ITERATIONS_MAX = 1_000_000_000;

/** Like `totalWithK6Flags`, for a URL. */
export function urlLoadWithK6Flags<Total extends LoadTotal>(
  total: Total,
  flags: K6Flags,
): Result<Total & { readonly iterations?: number }> {
  const { own = [], others = [] } = Object.groupBy(flags.k6Flags ?? [], (word) => (word.startsWith(ITERATIONS_FLAG) ? 'own' : 'others'));
  const load = totalWithK6Flags(total, { ...flags, k6Flags: others });
  const text = own.at(-1)?.slice(ITERATIONS_FLAG.length);
  if (!load.ok || text === undefined) return load;
  const iterations = Number(parseLenientNumber(text) ?? text);
  if (Number.isInteger(iterations) && iterations >= 1 && iterations <= ITERATIONS_MAX) return ok({ ...load.value, iterations });
  return fail({
    code: 'QUILT_K6_FLAG',
    message: `--iterations must be a whole number from 1 to ${ITERATIONS_MAX}`,
    hint: "for curl's -i, put the word curl before the URL",
  });
}
