// The flags of `k6 run` that a k6 group accepts, and the K6_ variables that set options. `k6 archive` merges both with the
// script's options, so k6's own precedence and validation apply.

/** Help texts by the syntax of the flag. */
export const K6_FLAGS: Readonly<Record<string, string>> = {
  '-u, --vus <count>': 'number of virtual users; the same as --users',
  '-d, --duration <duration>': 'test duration; the same as --for',
  '-i, --iterations <count>': 'total number of requests to a URL, or of iterations of a k6 script',
  '-s, --stage <duration:target>': 'add a stage that ramps to a number of virtual users; repeatable',
  '-c, --config <file>': 'JSON file with k6 options',
  '--summary-export <file>': "write the merged results to a JSON file in k6's format",
  '--summary-trend-stats <list>': 'statistics of trends for --summary-export and handleSummary(), e.g. avg,p(99)',
  '--summary-time-unit <unit>': 'time unit for handleSummary(): s, ms or us',
  '--no-summary': 'skip handleSummary() and --summary-export',
  '--no-thresholds': "ignore the script's thresholds",
  '--no-setup': 'skip setup()',
  '--no-teardown': 'skip teardown()',
  '--insecure-skip-tls-verify': 'skip the verification of TLS certificates',
  '--no-connection-reuse': 'disable keep-alive connections',
  '--no-vu-connection-reuse': 'close connections between iterations',
  '--discard-response-bodies': 'read response bodies without keeping them',
  '--rps <count>': 'limit on requests per second in the whole swarm',
  '--max-redirects <count>': 'limit on redirects per request',
  '--batch <count>': 'limit on parallel requests of http.batch()',
  '--batch-per-host <count>': 'limit on parallel requests of http.batch() to one host',
  '--user-agent <text>': 'User-Agent header of requests',
  '--min-iteration-duration <duration>': 'minimum time of one iteration',
  '--dns <settings>': 'resolver settings, e.g. ttl=1m,select=roundRobin',
  '--blacklist-ip <range>': 'refuse requests to an IP range; repeatable',
  '--block-hostnames <pattern>': 'refuse requests to host names; repeatable',
  '--system-tags <list>': 'system tags that samples have',
  '--compatibility-mode <mode>': 'JavaScript mode: extended or base',
  '-w, --throw': 'throw an exception when a request fails',
};

const variableOf = (flag: string): string => `K6_${flag.slice(2).replaceAll('-', '_').toUpperCase()}`;

const FLAG_SYNTAXES = [...Object.keys(K6_FLAGS), '--tag <name=value>'].map((syntax) => syntax.replace(/^-\w, /, '').split(' '));

/** Matches `--name` or `--name=value`. */
export const isK6Flag = (word: string): boolean =>
  FLAG_SYNTAXES.some(([name, argument]) => (argument === undefined ? word === name : word.startsWith(`${name}=`)));

/** The archive holds their effect, so no later k6 process may apply them again. */
export const OPTION_VARIABLES: ReadonlySet<string> = new Set([
  ...FLAG_SYNTAXES.map(([name = '']) => variableOf(name).replace(/_(STAGE|TAG|IP)$/, '$&S')),
  ...['SETUP_TIMEOUT', 'TEARDOWN_TIMEOUT', 'NO_COOKIES_RESET', 'HTTP_DEBUG', 'SUMMARY_MODE'].map((name) => `K6_${name}`),
]);

export interface K6Settings {
  readonly flags?: readonly string[] | undefined;
  readonly environment: Readonly<Record<string, string>>;
}

/** Returns the value of a flag, or else of its variable. */
export function settingOf({ flags = [], environment }: K6Settings, flag: string): string | undefined {
  return flags.findLast((word) => word.startsWith(`${flag}=`))?.slice(flag.length + 1) ?? environment[variableOf(flag)];
}

export const isSwitchedOn = (settings: K6Settings, flag: string): boolean =>
  settings.flags?.includes(flag) === true || /^(1|t|true)$/i.test(settingOf(settings, flag) ?? '');
