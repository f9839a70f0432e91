// Decides which k6 runs, and with which environment. k6 gets few inherited variables, so that it sees the same ones on every
// machine, none of the operator's secrets, and no configuration that would add outputs.

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { EndpointPartition } from '../../api/endpoint.ts';
import { inheritedVariables } from '../../base/programs/program.ts';
import type { ArchiveOptions } from './archive.ts';
import { OPTION_VARIABLES } from './flags.ts';

type Variables = Readonly<Record<string, string>>;

export type Share = Pick<EndpointPartition, 'stripe' | 'stripes'>;

/** Where `--with k6=FOLDER` puts the program. */
export const SENT_K6 = 'extras/k6/k6';

/** Prefers the k6 that was sent over the one on the PATH. */
export const k6Program = (sentPath: string): string => (existsSync(sentPath) ? sentPath : 'k6');

export const k6ProgramIn = (extrasFolder: string | null): string =>
  extrasFolder === null ? 'k6' : k6Program(resolve(extrasFolder, 'k6/k6'));

export const INHERITED_VARIABLES = /^(PATH|TMPDIR|TZ|SSL_CERT_(FILE|DIR)|GO(GC|MAXPROCS|MEMLIMIT))$/;

export const k6Environment = (environment: Variables): Record<string, string> => ({
  // k6 reads its configuration file from the home folder.
  HOME: '/nonexistent',
  ...environment,
  XDG_CONFIG_HOME: '/nonexistent',
  K6_NO_USAGE_REPORT: 'true',
  // Both stop k6 from downloading a build with extensions. The first is the name before k6 1.2.
  K6_BINARY_PROVISIONING: 'false',
  K6_AUTO_EXTENSION_RESOLUTION: 'false',
  K6_WEB_DASHBOARD: 'false',
});

/** k6 downloads the modules that the script imports by URL. */
const PROXY_VARIABLES = /^(https?|no)_proxy$/i;

export const operatorEnvironment = (environment: Variables): Record<string, string | undefined> => ({
  ...inheritedVariables(INHERITED_VARIABLES),
  ...inheritedVariables(PROXY_VARIABLES),
  ...k6Environment(environment),
});

/** Returns the variables for a k6 that reads an archive. The script gets the others through `withVariables`. */
export const processVariables = (environment: Variables): Variables =>
  Object.fromEntries(Object.entries(environment).filter(([name]) => !OPTION_VARIABLES.has(name) && name !== 'K6_OUT'));

/** Init code may parse large files, but a script that never finishes it must not block `validate`. */
export const CALL_LIMITS = { timeout: 60_000, killSignal: 'SIGKILL', maxBuffer: 256 * 1024 * 1024 } as const;

/** Runs one iteration of the archive on standard input, to reach its `handleSummary()`. */
export const EMPTY_RUN = ['run', '--vus=1', '--iterations=1', '--address=127.0.0.1:0', '-'];

export const LOG_FLAGS = ['--quiet', '--no-color', '--log-format=json', '--log-output=stderr'];

/** k6 2 replaces --no-summary. */
export const noSummaryFlag = (version: string): string => (Number.parseInt(version, 10) >= 2 ? '--summary-mode=disabled' : '--no-summary');

/** The check of targets, the causes of errors and the reports need these tags, even if the script switches them off. */
const REQUIRED_TAGS = ['url', 'name', 'method', 'status', 'error', 'error_code', 'expected_response', 'check', 'group', 'scenario'];

/** Returns the flags that replace options of the script. k6 applies `rps` to each process, and reads 0 as no limit. */
export function overridingFlags({ rps, systemTags }: ArchiveOptions, { stripe, stripes }: Share): string[] {
  return [
    ...(rps ? [`--rps=${Math.max(1, Math.ceil((rps - stripe) / stripes))}`] : []),
    ...(systemTags ? [`--system-tags=${[...new Set([...systemTags, ...REQUIRED_TAGS])]}`] : []),
  ];
}

/** Returns the flags for one of `count` equal execution segments. */
export function segmentFlags(index: number, count: number): string[] {
  const sequence = Array.from({ length: count + 1 }, (_, at) => `${at}/${count}`);
  return [`--execution-segment=${sequence[index]}:${sequence[index + 1]}`, `--execution-segment-sequence=${sequence}`];
}
