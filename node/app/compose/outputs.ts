// Implements `--out NAME=ARG` and `--metrics-listen HOST:PORT`: the registry of outputs, opening them on this node, and
// the arguments for other nodes. Network outputs are passed to every node, because each sends its own metrics. Files
// are written only where the run folder is. Headers may be secret and are never passed on; each node reads its own
// environment.

import { randomBytes } from 'node:crypto';
import { Option } from 'commander';
import { environmentVariable, unsetVariable } from '../../adapters/environment.ts';
import { err } from '../../adapters/terminal.ts';
import { isPluginName } from '../../api/plugin-names.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { ListenAddress } from '../../base/host-port.ts';
import { addressText } from '../../base/host-port.ts';
import { suggestion } from '../../base/suggest.ts';
import { junit } from '../../results/present/outputs/junit.ts';
import { markdown } from '../../results/present/outputs/markdown.ts';
import { OTLP_PROTOCOL_VARIABLES, otlp } from '../../results/present/outputs/otlp.ts';
import type { OpenNodeOutput, OutputType } from '../../results/present/outputs/output.ts';
import { prometheusRemoteWrite } from '../../results/present/outputs/prometheus-rw.ts';
import { openRowFile, type RowFile } from '../../results/present/outputs/row-file.ts';
import { startScrapeServer } from '../../results/present/outputs/scrape.ts';
import { openSummaryFile } from '../../results/present/outputs/summary-file.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import type { OutputsOptions } from '../../runtime/telemetry/node-outputs.ts';
import { listenArgument, repeated } from '../finish.ts';
import { outFlagPaths, outputPathProblems } from '../output-paths.ts';
import type { OutputProcess, OutputStart } from '../plugins/output-process.ts';
import { RUN_OUTPUTS } from './run-outputs.ts';

/** The report needs more than the summary, so run/leave-report.ts fills the file later. */
const html: OutputType = {
  scope: 'summary',
  about: 'FILE for a copy of the HTML report',
  check(argument) {
    const opened = openSummaryFile('html', argument);
    return opened.ok ? ok(() => {}) : opened;
  },
};

/** To add an output, add a row here and a module in node/results/present/outputs. */
const OUTPUTS: Readonly<Record<string, OutputType>> = {
  otlp,
  'prometheus-rw': prometheusRemoteWrite,
  ...RUN_OUTPUTS,
  junit,
  md: markdown,
  html,
};

export interface OutputFlags {
  readonly out: readonly string[];
  readonly metricsListen?: ListenAddress;
}

const HEADER_VARIABLES = ['OTEL_EXPORTER_OTLP_HEADERS', 'QUILT_OUT_HEADERS'] as const;
const PORT_MAX = 65_535;

const OUTPUT_DESCRIPTIONS = Object.entries(OUTPUTS)
  .map(([name, { about }]) => `${name} (${about})`)
  .join(', ');

export const outputOptions = (): readonly Option[] => [
  new Option('-o, --out <name=argument>', `export metrics or results to an output: ${OUTPUT_DESCRIPTIONS}, or a plug-in; repeatable`)
    .argParser(repeated)
    .default([], ''),
  new Option(
    '--metrics-listen <host:port>',
    'serve Prometheus metrics at http://HOST:PORT/metrics on every node; HOST defaults to localhost, and local nodes use PORT, PORT+1, ...',
  ).argParser(listenArgument),
];

interface NamedOutput {
  readonly name: string;
  readonly argument: string;
  readonly type: OutputType;
}

function parseOut(text: string): Result<NamedOutput> {
  const separatorIndex = text.indexOf('=');
  const name = separatorIndex < 0 ? text : text.slice(0, separatorIndex);
  const type = Object.hasOwn(OUTPUTS, name) ? OUTPUTS[name] : undefined;
  if (type === undefined) {
    return fail({ code: 'QUILT_OUT', message: `--out ${name}: unknown output`, hint: suggestion(name, Object.keys(OUTPUTS)) });
  }
  if (separatorIndex < 0)
    return fail({ code: 'QUILT_OUT', message: `--out ${name} needs a destination`, hint: `--out ${name}=..., ${type.about}` });
  return ok({ name, argument: text.slice(separatorIndex + 1), type });
}

/** Returns the plug-in that an `--out` names, or null. Its argument is optional. */
function pluginOfOut(text: string): OutputStart | null {
  const [specifier = '', ...rest] = text.split('=');
  if (Object.hasOwn(OUTPUTS, specifier) || !isPluginName(specifier, '.')) return null;
  return { specifier, argument: rest.join('='), takenNames: Object.keys(OUTPUTS) };
}

/** The output plug-ins that this process has started. */
const pluginOutputs: OutputProcess[] = [];

/** The failures of this process's outputs that no summary has named yet. */
const outputFailures: string[] = [];

const onFailure = (text: string): void => void outputFailures.push(text);

export const takeOutputFailures = (): string[] => outputFailures.splice(0);

/** A node without the summary prints its failures after this prefix, where the `run` that started it finds them. */
const FAILURE_PREFIX = 'output-failed: ';

const printFailure = (text: string): void => err(`${FAILURE_PREFIX}${text}`);

/** A failure begins with `--out NAME: URL`. */
const destinationOf = (failure: string): string => failure.split(' ', 3).join(' ');

/** Takes over the failures that local nodes have printed, unless their destination is already named. */
export function adoptOutputFailures(printed: string): void {
  for (const line of printed.split('\n')) {
    if (!line.startsWith(FAILURE_PREFIX)) continue;
    const failure = line.slice(FAILURE_PREFIX.length);
    if (!outputFailures.some((known) => destinationOf(known) === destinationOf(failure))) onFailure(failure);
  }
}

async function openPluginOutput(start: OutputStart): Promise<Result<RowFile>> {
  const started = await (await import('../plugins/output-process.ts')).startOutputProcess(start, onFailure);
  if (!started.ok) return started;
  pluginOutputs.push(started.value);
  return ok(started.value.rows);
}

const random = (): number => randomBytes(4).readUInt32LE() / 2 ** 32;

/** Finds the files of `--out` that would overwrite an input or each other. A command may call it before it opens them. */
export function outFileProblems(
  flags: OutputFlags & { readonly consoleTlsCert?: string | undefined; readonly consoleTlsKey?: string | undefined },
): Problem[] {
  const files = flags.out.filter((text) => parseOut(text).ok && nodeScopedOutputs([text]).length === 0);
  return outputPathProblems(outFlagPaths(files), [flags.consoleTlsCert, flags.consoleTlsKey]);
}

/**
 * Opens the requested outputs, or returns undefined if there are none. `keepsRun` means that this node has the run
 * folder. All problems are reported together, and the metrics port is opened only if there are none.
 */
export async function openOutputs(
  flags: OutputFlags,
  { keepsRun }: { readonly keepsRun: boolean },
): Promise<Result<OutputsOptions | undefined>> {
  const { out, metricsListen } = flags;
  if (out.length === 0 && metricsListen === undefined) return ok(undefined);
  const pathProblems = outFileProblems(flags);
  if (pathProblems.length > 0) return fail(...pathProblems);
  const node: OpenNodeOutput[] = [];
  const run: RowFile[] = [];
  const problems: Problem[] = [];
  const collect = <T>(result: Result<T>, list: T[]): void => {
    if (result.ok) list.push(result.value);
    else problems.push(...result.problems);
  };
  for (const text of out) {
    const plugin = pluginOfOut(text);
    if (plugin !== null) {
      collect(keepsRun ? await openPluginOutput(plugin) : fail(needsRunFolderProblem(plugin.specifier)), run);
      continue;
    }
    const parsed = parseOut(text);
    if (!parsed.ok) {
      problems.push(...parsed.problems);
      continue;
    }
    const { name, argument, type } = parsed.value;
    const context = { environment: environmentVariable, random };
    if (type.scope === 'summary') collect(keepsRun ? type.check(argument) : fail(needsRunFolderProblem(name)), []);
    else if (type.scope === 'node') collect(type.check(argument, context), node);
    else if (keepsRun) collect(openRowFile(name, argument), run);
    else problems.push(needsRunFolderProblem(name));
  }
  if (problems.length > 0) return fail(...problems);
  const scrape = metricsListen === undefined ? ok(null) : await startScrapeServer(metricsListen);
  return scrape.ok
    ? ok({ node, run, runTypes: RUN_OUTPUTS, scrape: scrape.value, onFailure: keepsRun ? onFailure : printFailure })
    : scrape;
}

const needsRunFolderProblem = (name: string): Problem => ({
  code: 'QUILT_OUT',
  message: `--out ${name} only works with run, seed and launch, because files are written where the run folder is`,
});

function writeSummaryOutput(text: string, summary: Summary): void {
  const parsed = parseOut(text);
  if (!parsed.ok || parsed.value.type.scope !== 'summary' || parsed.value.type === html) return;
  const opened = parsed.value.type.check(parsed.value.argument);
  const failWith = (message: string): void => {
    err(message);
    onFailure(message);
  };
  try {
    if (opened.ok) opened.value(summary);
    else for (const { message } of opened.problems) failWith(message);
  } catch (error) {
    failWith(`--out ${text} could not be written: ${(error as Error).message}`);
  }
}

export const htmlOutputPaths = ({ out }: OutputFlags): string[] => out.flatMap((text) => /^html=(.+)/s.exec(text)?.[1] ?? []);

export const hasPluginOutputs = (): boolean => pluginOutputs.length > 0;

/** Writes the summary to its outputs, and waits until the plug-ins have received it and the last samples. */
export async function finishOutputs(summary: Summary | null, { out }: OutputFlags): Promise<void> {
  if (summary !== null) for (const text of out) writeSummaryOutput(text, summary);
  await Promise.all(pluginOutputs.splice(0).map((output) => output.finish(summary)));
}

/** Keeps the receivers' credentials from workers and from the programs that a scenario starts. */
export function unsetHeaderVariables(): void {
  for (const name of HEADER_VARIABLES) unsetVariable(name);
}

/** Returns the header variables that are set here, which remote machines will lack. */
export const definedHeaderVariables = (): readonly string[] => HEADER_VARIABLES.filter((name) => environmentVariable(name) !== undefined);

/** Whether any output is passed to other nodes. */
export const sendsFromNodes = ({ out }: OutputFlags): boolean => nodeScopedOutputs(out).length > 0;

const nodeScopedOutputs = (out: readonly string[]): string[] =>
  out.filter((text) => {
    const parsed = parseOut(text);
    return parsed.ok && parsed.value.type.scope === 'node';
  });

const listenArgs = (address: ListenAddress): string[] => ['--metrics-listen', addressText(address)];

/** Returns the output arguments for nodes on separate machines. */
export const outputArgs = ({ out, metricsListen }: OutputFlags): string[] => [
  ...nodeScopedOutputs(out).flatMap((text) => ['--out', text]),
  ...(metricsListen === undefined ? [] : listenArgs(metricsListen)),
];

/** Returns the variables, none of them secret, that nodes on separate machines need to send as this one does. */
export function outputEnvironment({ out = [] }: Partial<OutputFlags>): Record<string, string> {
  const names = sendsFromNodes({ out }) ? OTLP_PROTOCOL_VARIABLES : [];
  return Object.fromEntries(names.map((name) => [name, environmentVariable(name)]).filter(([, value]) => value !== undefined));
}

/** Returns the output arguments for local node `index` (from 1), which listens on the given port plus `index`. */
export function localOutputArgs({ out, metricsListen }: OutputFlags, index: number): string[] {
  const args = outputArgs({ out });
  if (metricsListen === undefined) return args;
  const { host, port } = metricsListen;
  return [...args, ...listenArgs({ host, port: port === 0 ? 0 : port + index })];
}

/** Nodes that share a machine each need a port. */
export function sharedPortProblem({ metricsListen }: OutputFlags, nodes: number): Problem | null {
  if (metricsListen === undefined || metricsListen.port === 0 || metricsListen.port + nodes <= PORT_MAX) return null;
  const message = `--metrics-listen: ${nodes} nodes need consecutive ports from ${metricsListen.port}, which would exceed ${PORT_MAX}`;
  return { code: 'QUILT_METRICS_LISTEN', message, hint: 'use a lower port, or 0 for any free ports' };
}
