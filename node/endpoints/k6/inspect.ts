// Asks the operator's k6 about the script. `k6 archive` packs it with its files, `k6 inspect` resolves its options, and a
// probe that imports it reports its exports and the types of its metrics. All three run only the script's init code.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, relative, resolve } from 'node:path';
import type { DeriveContext, DerivedFiles, SourcePosition } from '../../api/user-code.ts';
import { canonicalJson } from '../../base/canonical-json.ts';
import { parseDuration } from '../../base/duration.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { inheritedVariables } from '../../base/programs/program.ts';
import type { MetricDeclaration, MetricKind } from '../../stats/stats-types.ts';
import { type ArchiveOptions, hashOfSources, sourcesOf, withOptions, withoutValues, withValues } from './archive.ts';
import { INHERITED_VARIABLES, k6Environment, k6Program, LOG_FLAGS, SENT_K6 } from './command.ts';
import { parseLogLine, positionOf, summaryOf } from './log.ts';
import { customMetric, isK6Metric } from './metrics.ts';
import type { K6Options, K6Test } from './options.ts';
import { convertThresholds, type K6Thresholds } from './thresholds.ts';

interface InspectedScenario {
  readonly executor: string;
  readonly startTime: string | null;
  readonly duration?: string | null;
  readonly maxDuration?: string | null;
  readonly stages?: readonly { readonly duration: string }[];
}

interface InspectedOptions {
  readonly scenarios: Readonly<Record<string, InspectedScenario>>;
  readonly thresholds: K6Thresholds | null;
  readonly executionSegment: string | null;
  readonly noSetup: boolean | null;
  readonly noTeardown: boolean | null;
  readonly totalDuration: string;
  readonly maxVUs: number;
}

interface Probed {
  readonly exports: readonly string[];
  readonly metrics: Readonly<Record<string, { readonly type: MetricKind; readonly contains: string }>>;
}

type RunK6 = (args: readonly string[], input?: Buffer | string) => Result<Buffer>;

/** Init code may parse large files, but a script that never finishes it must not block `validate`. */
const INIT_MS_MAX = 60_000;
const OUTPUT_BYTES_MAX = 256 * 1024 * 1024;
/** k6's default for the executors with a fixed number of iterations. */
const MAX_DURATION_DEFAULT = '10m';
/** `k6 archive` downloads the modules that the script imports by URL. */
const PROXY_VARIABLES = /^(https?|no)_proxy$/i;

export const MISSING_K6: Problem = {
  code: 'QUILT_K6_MISSING',
  message: 'k6 is not installed on this machine',
  hint: 'put k6 on the PATH, or pass the folder that contains it with --with k6=FOLDER',
};

const scriptProblem = (message: string, hint?: string): Problem => ({
  code: 'QUILT_K6_SCRIPT',
  message,
  key: 'script',
  ...(hint !== undefined && { hint }),
});

/** Options may depend on the environment, so each combination has its own archive. */
export function archiveName({ script, environment }: K6Options): string {
  return `k6-${createHash('sha256').update(canonicalJson({ script, environment })).digest('hex').slice(0, 12)}.tar`;
}

/** k6 names a module that it cannot find, but not the line that imports it. */
function importPosition(message: string, file: string): SourcePosition | null {
  const specifier = /(?:moduleSpecifier "|unknown module: )([^"\s]+)/.exec(message)?.[1];
  const lines = specifier === undefined ? [] : readFileSync(file, 'utf8').split('\n');
  const columns = lines.map((line) => line.replaceAll('"', "'").indexOf(`'${specifier}'`) + 1);
  const index = columns.findIndex((column) => column > 0);
  return index < 0 ? null : { file, line: index + 1, column: columns[index]! };
}

function runnerOf(options: K6Options, { pathOf }: DeriveContext): RunK6 {
  const program = k6Program(resolve(pathOf(SENT_K6)));
  const cwd = dirname(pathOf(options.script));
  const env = { ...inheritedVariables(INHERITED_VARIABLES), ...inheritedVariables(PROXY_VARIABLES), ...k6Environment(options) };
  return (args, input = '') => {
    const limits = { timeout: INIT_MS_MAX, killSignal: 'SIGKILL', maxBuffer: OUTPUT_BYTES_MAX } as const;
    const { error, status, stdout, stderr } = spawnSync(program, [...args, '--include-system-env-vars', ...LOG_FLAGS], {
      cwd,
      env,
      input,
      ...limits,
    });
    if (status === 0) return ok(stdout);
    const code = (error as NodeJS.ErrnoException | undefined)?.code;
    if (code === 'ENOENT') return fail(MISSING_K6);
    if (code === 'ETIMEDOUT') return fail(scriptProblem(`the init code of ${options.script} did not end within ${INIT_MS_MAX / 1000} s`));
    const entries = String(stderr ?? '')
      .split('\n')
      .filter(Boolean)
      .map(parseLogLine);
    const message = entries.findLast(({ level }) => level === 'error')?.msg ?? error?.message ?? `k6 ${args[0]} failed`;
    const position = positionOf(message) ?? importPosition(message, pathOf(options.script));
    const located = position && { ...position, file: relative('.', position.file) };
    return fail({ ...scriptProblem(`k6: ${summaryOf(message).replace(/ Make sure that you.*/, '')}`), ...located });
  };
}

/** k6 summarizes every metric that has a threshold, even without samples. */
const probeSource = (script: string, thresholds: K6Thresholds): string => `
import * as script from ${JSON.stringify(`./${basename(script)}`)};
export const options = { thresholds: ${JSON.stringify(Object.fromEntries(Object.keys(thresholds).map((selector) => [selector, []])))} };
export default function () {}
export const handleSummary = ({ metrics }) => ({ stdout: JSON.stringify({ exports: Object.keys(script), metrics }) });`;

/** Finds the metrics with a literal name. Any other is recorded too, but reports do not know its unit. */
function metricsInSources(archive: Buffer): MetricDeclaration[] {
  const pattern = /\bnew\s+(?:\w+\.)?(Trend|Counter|Rate|Gauge)\(\s*['"`](\w+)['"`]\s*(,\s*(?:true|!0))?\s*[,)]/g;
  return sourcesOf(archive)
    .flatMap((source) => [...source.toString('latin1').matchAll(pattern)])
    .map(([, type = '', name = '', isTime]) => customMetric(name, type.toLowerCase() as MetricKind, isTime ? 'time' : 'default'));
}

const msOf = (duration: string | null): number => parseDuration(duration ?? '') ?? 0;

function endMsOf({ startTime, duration, stages, maxDuration }: InspectedScenario): number {
  const lengthMs = stages?.reduce((sum, stage) => sum + msOf(stage.duration), 0) ?? msOf(duration ?? maxDuration ?? MAX_DURATION_DEFAULT);
  return msOf(startTime) + lengthMs;
}

function unsupportedOption({ scenarios, executionSegment, maxVUs, totalDuration }: InspectedOptions): Problem | null {
  if (Object.values(scenarios).some(({ executor }) => executor === 'externally-controlled'))
    return scriptProblem('k6 cannot divide the executor externally-controlled among nodes', 'use ramping-vus or another executor');
  if (executionSegment !== null) return scriptProblem('the script sets executionSegment', 'remove it: each node gets its own segment');
  if (maxVUs === 0) return scriptProblem('the script has no virtual users');
  return parseDuration(totalDuration) === null ? scriptProblem(`the script lasts ${totalDuration}, and a run at most 7 days`) : null;
}

/** `k6 run` assumes one virtual user with these options, but `k6 inspect` rejects them. */
const withDefaultVus = (options: ArchiveOptions): ArchiveOptions =>
  (options.duration ?? options.iterations) == null ? options : { ...options, vus: options.vus ?? 1 };

function describe(options: K6Options, archive: Buffer, run: RunK6): Result<K6Test> {
  const output = run(['inspect', '--execution-requirements', '-'], withOptions(archive, withDefaultVus));
  if (!output.ok) return output;
  const inspected: InspectedOptions = JSON.parse(output.value.toString());
  const problem = unsupportedOption(inspected);
  if (problem !== null) return fail(problem);
  const thresholds = convertThresholds(inspected.thresholds ?? {});
  if (!thresholds.ok) return thresholds;
  const probe = run(
    ['run', '--vus=1', '--iterations=1', '--address=127.0.0.1:0', '-'],
    probeSource(options.script, inspected.thresholds ?? {}),
  );
  if (!probe.ok) return probe;
  const { exports, metrics }: Probed = JSON.parse(probe.value.toString());
  const probed = Object.entries(metrics).map(([name, { type, contains }]) => customMetric(name.replace(/\{.*/s, ''), type, contains));
  const byName = new Map([...metricsInSources(archive), ...probed].map((metric) => [metric.name, metric]));
  const durationMs = Math.max(...Object.values(inspected.scenarios).map(endMsOf));
  return ok({
    hash: hashOfSources(archive),
    vusMax: inspected.maxVUs,
    durationMs,
    gracefulStopMs: Math.max(0, msOf(inspected.totalDuration) - durationMs),
    hasSetup: exports.includes('setup') && inspected.noSetup !== true,
    hasTeardown: exports.includes('teardown') && inspected.noTeardown !== true,
    hasHandleSummary: exports.includes('handleSummary'),
    metrics: [...byName.values()].filter(({ name }) => !isK6Metric(name)).sort((a, b) => (a.name < b.name ? -1 : 1)),
    thresholds: thresholds.value,
  });
}

export function resolveTest(options: K6Options, { derive }: Pick<DerivedFiles, 'derive'>): Result<K6Options> {
  const name = archiveName(options);
  const json = derive(`${name}.json`, (context) => {
    if (!existsSync(context.pathOf(options.script)))
      return fail(scriptProblem(`file ${options.script} does not exist`, 'paths are relative to the scenario'));
    const run = runnerOf(options, context);
    const archive = run(['archive', '--exclude-env-vars', '--archive-out=-', `./${basename(options.script)}`]);
    if (!archive.ok) return archive;
    derive(name, () => ok(withOptions(archive.value, (evaluated) => withoutValues(evaluated, options.environment))));
    const test = describe(options, archive.value, run);
    return test.ok ? ok(Buffer.from(JSON.stringify(withoutValues(test.value, options.environment)))) : test;
  });
  return json.ok ? ok({ ...options, test: withValues<K6Test>(JSON.parse(Buffer.from(json.value).toString()), options.environment) }) : json;
}
