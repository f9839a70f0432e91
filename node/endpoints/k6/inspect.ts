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
import { SURVIVES_HANGUP } from '../../base/programs/hangup.ts';
import { installationOf, K6 } from '../../base/programs/known-programs.ts';
import type { MetricKind } from '../../stats/stats-types.ts';
import {
  type ArchiveOptions,
  hashOfSources,
  metadataOf,
  sourceTextsOf,
  withEntry,
  withOptions,
  withoutValues,
  withValues,
  withVariables,
} from './archive.ts';
import { CALL_LIMITS, EMPTY_RUN, k6Program, LOG_FLAGS, operatorEnvironment, processVariables, SENT_K6 } from './command.ts';
import { busyVusOf, endMsOf, type K6Scenario, msOf } from './executors.ts';
import { isSwitchedOn } from './flags.ts';
import { parseLogLines, positionOf, summaryOf } from './log.ts';
import { customMetric, isK6Metric } from './metrics.ts';
import type { K6Details, K6Options, K6Test } from './options.ts';
import { checkedStatusesIn, metricsIn, variablesIn } from './source-scan.ts';
import { convertThresholds, type K6Thresholds } from './thresholds.ts';

interface InspectedOptions {
  readonly scenarios: Readonly<Record<string, K6Scenario>>;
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

type RunK6 = (args: readonly string[], archive?: Buffer) => Result<Buffer>;
type Description = Required<Pick<K6Options, 'test' | 'details'>>;

export const MISSING_K6: Problem = {
  code: 'QUILT_K6_MISSING',
  message: 'k6 is not installed on this machine',
  hint: `${installationOf(K6)}, or pass the folder that contains it with --with k6=FOLDER`,
};

const scriptProblem = (message: string, hint?: string): Problem => ({
  code: 'QUILT_K6_SCRIPT',
  message,
  key: 'script',
  ...(hint !== undefined && { hint }),
});

/** Options may depend on the environment and the flags, so each combination has its own archive. */
export function archiveName({ script, environment, flags }: K6Options): string {
  return `k6-${createHash('sha256').update(canonicalJson({ script, environment, flags })).digest('hex').slice(0, 12)}.tar`;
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
  const { environment } = options;
  return (args, archive) => {
    const env = operatorEnvironment(archive === undefined ? environment : processVariables(environment));
    const input = archive === undefined ? '' : withVariables(archive, environment);
    const { error, status, stdout, stderr } = spawnSync(program, [...args, '--include-system-env-vars', ...LOG_FLAGS], {
      ...SURVIVES_HANGUP,
      cwd,
      env,
      input,
      ...CALL_LIMITS,
    });
    if (status === 0) return ok(stdout);
    const code = (error as NodeJS.ErrnoException | undefined)?.code;
    if (code === 'ENOENT') return fail(MISSING_K6);
    if (code === 'ETIMEDOUT')
      return fail(scriptProblem(`the init code of ${options.script} did not end within ${CALL_LIMITS.timeout / 1000} s`));
    const message = parseLogLines(stderr).findLast(({ level }) => level === 'error')?.msg ?? error?.message ?? `k6 ${args[0]} failed`;
    const position = positionOf(message) ?? importPosition(message, pathOf(options.script));
    const located = position && { ...position, file: relative('.', position.file) };
    return fail({ ...scriptProblem(`k6: ${summaryOf(message).replace(/ Make sure that you.*/, '')}`), ...located });
  };
}

const PROBE_SOURCE = `
export default function () {}
export const handleSummary = ({ metrics }) => ({ stdout: JSON.stringify({ exports: Object.keys(script), metrics }) });`;

/** k6 summarizes every metric that has a threshold, even without samples. */
function probeOf(archive: Buffer, selectors: readonly string[]): Buffer {
  const thresholds = Object.fromEntries(selectors.map((selector) => [selector, []]));
  return withOptions(withEntry(archive, PROBE_SOURCE), () => ({ thresholds }));
}

function warningsOf({ vus, duration, iterations, stages }: ArchiveOptions, sources: readonly string[]): string[] {
  const warnings: string[] = [];
  if (Number(vus) > 1 && (duration ?? iterations ?? stages) == null)
    warnings.push(`k6 ignores vus=${vus} without a duration, iterations or stages`);
  if (sources.some((source) => /\b(vu\.idInInstance|scenario\.iterationInInstance|instance\.(vus|iterations)[A-Z]\w+)\b/.test(source)))
    warnings.push('each node is a k6 instance, so the counters and IDs of an instance in k6/execution cover only one node');
  return warnings;
}

function detailsOf(archive: Buffer, sources: readonly string[], { scenarios }: InspectedOptions, selectors: readonly string[]): K6Details {
  const { options } = metadataOf(archive);
  return {
    selectors,
    trendStats: options.summaryTrendStats ?? [],
    timeUnit: options.summaryTimeUnit ?? '',
    variables: variablesIn(sources).names,
    checkedStatuses: checkedStatusesIn(sources),
    busyVus: busyVusOf(Object.values(scenarios)),
    warnings: warningsOf(options, sources),
  };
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

function describe(options: K6Options, archive: Buffer, run: RunK6): Result<Description> {
  const output = run(['inspect', '--execution-requirements', '-'], withOptions(archive, withDefaultVus));
  if (!output.ok) return output;
  const inspected: InspectedOptions = JSON.parse(output.value.toString());
  const problem = unsupportedOption(inspected);
  if (problem !== null) return fail(problem);
  const written = isSwitchedOn(options, '--no-thresholds') ? {} : (inspected.thresholds ?? {});
  const thresholds = convertThresholds(written);
  if (!thresholds.ok) return thresholds;
  const selectors = Object.keys(written);
  const probe = run(EMPTY_RUN, probeOf(archive, selectors));
  if (!probe.ok) return probe;
  const { exports, metrics }: Probed = JSON.parse(probe.value.toString());
  const probed = Object.entries(metrics).map(([name, { type, contains }]) => customMetric(name.replace(/\{.*/s, ''), type, contains));
  const sources = sourceTextsOf(archive);
  const byName = new Map([...metricsIn(sources), ...probed].map((metric) => [metric.name, metric]));
  const durationMs = Math.max(...Object.values(inspected.scenarios).map(endMsOf));
  const test: K6Test = {
    hash: hashOfSources(archive),
    vusMax: inspected.maxVUs,
    durationMs,
    gracefulStopMs: Math.max(0, msOf(inspected.totalDuration) - durationMs),
    hasSetup: exports.includes('setup') && inspected.noSetup !== true,
    hasTeardown: exports.includes('teardown') && inspected.noTeardown !== true,
    hasHandleSummary: exports.includes('handleSummary'),
    metrics: [...byName.values()].filter(({ name }) => !isK6Metric(name)).sort((a, b) => (a.name < b.name ? -1 : 1)),
    thresholds: thresholds.value,
  };
  return ok({ test, details: detailsOf(archive, sources, inspected, selectors) });
}

export function resolveTest(options: K6Options, { derive }: Pick<DerivedFiles, 'derive'>): Result<K6Options> {
  const name = archiveName(options);
  const json = derive(`${name}.json`, (context) => {
    if (!existsSync(context.pathOf(options.script)))
      return fail(scriptProblem(`file ${options.script} does not exist`, 'paths are relative to the scenario'));
    const run = runnerOf(options, context);
    const archive = run(['archive', '--exclude-env-vars', '--archive-out=-', ...(options.flags ?? []), `./${basename(options.script)}`]);
    if (!archive.ok) return archive;
    derive(name, () => ok(withOptions(archive.value, (evaluated) => withoutValues(evaluated, options.environment))));
    const test = describe(options, archive.value, run);
    return test.ok ? ok(Buffer.from(JSON.stringify(withoutValues(test.value, options.environment)))) : test;
  });
  return json.ok
    ? ok({ ...options, ...withValues<Description>(JSON.parse(Buffer.from(json.value).toString()), options.environment) })
    : json;
}
