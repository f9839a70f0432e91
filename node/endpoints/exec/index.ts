// Endpoint type `exec`: endpoints implemented by an external program, in any language, that exchanges JSON lines over
// stdio. The messages are defined in protocol.ts. process-pool.ts assigns endpoints to processes, and program.ts
// manages one process.

import type { Endpoint, EndpointContext, EndpointFactory, EndpointType, GroupContext, ValidationEnvironment } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';
import { mediaProblems, sippRequirementsOf } from '../../base/programs/sipp-scenario.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import { type ExecOptions, optionsSchema } from './options.ts';
import { createExecProcessPool, type ExecProcessPool } from './process-pool.ts';

/** Fraction of the grace period that the program may use before it is killed. */
const GRACE_FRACTION = 0.9;
/**
 * Time that a program gets to stop an endpoint immediately. It is shorter than the worker's own timeout, which is
 * shorter than the lease's stop time.
 */
const IMMEDIATE_STOP_MS = 400;

/** A string such as ./like/this refers to a file of the scenario, which is copied to the nodes with it. */
const isScenarioFile = (text: string): boolean => /^\.{1,2}\/./.test(text);
/** A flag such as `--scenario=./call.xml` may also name an output file, so the file is copied only if it exists. */
const FILE_IN_FLAG = /^--?[\w-]+=(\.\/.+)$/;

interface FileReference {
  readonly key: string;
  readonly path: string;
}

/** Finds file references at any depth. Paths with template variables are left to the program. */
function findFiles(value: unknown, key: string): FileReference[] {
  if (typeof value === 'string') return isScenarioFile(value) && !value.includes('${') ? [{ key, path: value }] : [];
  if (Array.isArray(value)) return value.flatMap((item, index) => findFiles(item, `${key}[${index}]`));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, item]) => findFiles(item, `${key}.${name}`));
}

const filesOf = ({ command, settings, environment }: ExecOptions): FileReference[] => [
  ...findFiles(command, 'command'),
  ...findFiles(settings, 'settings'),
  ...findFiles(environment, 'environment'),
];

/** A path in `settings` or `environment` may name an output, such as a log file or a cache folder. */
const isRequired = ({ key, path }: FileReference): boolean => key.startsWith('command') || path.startsWith('./extras/');

function warnings(options: ExecOptions, _rawOptions: unknown, environment: ValidationEnvironment): Problem[] {
  return filesOf(options)
    .filter((file) => !isRequired(file) && !environment.fileExists(file.path))
    .map(({ key, path }) => ({
      code: 'QUILT_EXEC_FILE',
      message: `file ${path} does not exist, so it is not copied to the nodes`,
      hint: 'if the program reads it, put it beside the scenario; if the program creates it, omit the leading ./ to silence this note',
      key,
    }));
}

function check(options: ExecOptions, environment: ValidationEnvironment): Problem[] {
  const { command } = options;
  const files = filesOf(options);
  const problems = files
    .filter((file) => !environment.fileExists(file.path) && isRequired(file))
    .map(({ key, path }): Problem => {
      const hint = 'paths are relative to the scenario; --with NAME=FOLDER adds a whole folder as ./extras/NAME';
      return { code: 'QUILT_EXEC_FILE', message: `file ${path} does not exist`, hint, key };
    });
  for (const { key, path } of files) {
    const bytes = /\.xml$/i.test(path) && environment.fileExists(path) ? environment.read(path) : null;
    if (bytes?.ok === true && sippRequirementsOf(bytes.value).ok) problems.push(...mediaProblems(path, environment, key));
  }
  for (const argument of command) {
    const path = FILE_IN_FLAG.exec(argument)?.[1];
    // The result is not needed: the call registers the file, so that it is sent to the nodes.
    if (path !== undefined) environment.fileExists(path);
  }
  const [program = ''] = command;
  if (!isScenarioFile(program) && !environment.commandExists(program)) {
    const hint = 'install it, or write ./name for a file beside the scenario';
    problems.push({ code: 'QUILT_EXEC_COMMAND', message: `program ${program} was not found on this machine`, hint, key: 'command[0]' });
  }
  return problems;
}

/** The first declared duration metric fills the per-request table, grouped by its first tag. */
function metricsOf(options: ExecOptions): MetricDeclaration[] {
  const declared = Object.entries(options.metrics).map(([name, { kind, unit, help, tags }]) => ({ name, kind, unit, help, tags }));
  const main = declared.find(({ kind, unit }) => kind === 'trend' && unit === 'ms');
  return declared.map((metric): MetricDeclaration => {
    if (metric.unit === 'percent' && metric.kind !== 'rate') return { ...metric, percentScale: 'unknown' };
    if (metric !== main) return metric;
    const [by] = metric.tags;
    return { ...metric, requests: by === undefined ? { name: metric.name } : { by, name: metric.name } };
  });
}

class ExecEndpoint implements Endpoint {
  readonly #pool: ExecProcessPool;
  readonly #group: GroupContext<ExecOptions>;
  readonly #context: EndpointContext;

  constructor(pool: ExecProcessPool, group: GroupContext<ExecOptions>, context: EndpointContext) {
    this.#pool = pool;
    this.#group = group;
    this.#context = context;
  }

  async run(): Promise<void> {
    const { signal, values, dueMs, stopAtMs, rng } = this.#context;
    const { clock } = this.#group;
    if (signal.aborted) return;
    const { program, number, finished } = this.#pool.acquireSlot(this.#context);
    const stopInMs = Math.max(0, stopAtMs - clock.nowMs());
    program.send({ type: 'start', endpoint: number, values, dueAtMs: dueMs, stopAtMs, stopInMs, seed: rng.uint32() });
    let isFinished = false;
    const leave = async (): Promise<void> => {
      const graceMs = signal.reason === 'now' ? IMMEDIATE_STOP_MS : this.#context.graceMs * GRACE_FRACTION;
      program.send({ type: 'stop', endpoint: number, graceMs });
      await clock.until(clock.nowMs() + graceMs);
      if (isFinished) return;
      if (signal.reason === 'now')
        program.failProtocol('killed-with-neighbour', 'another endpoint in the same process failed to stop immediately');
      else program.failProtocol('simulator-overstayed', `endpoint ${number} had not finished ${Math.round(graceMs)} ms after stop`);
    };
    const onAbort = (): void => void leave();
    signal.addEventListener('abort', onAbort, { once: true });
    await finished;
    isFinished = true;
    signal.removeEventListener('abort', onAbort);
  }
}

async function prepare(group: GroupContext<ExecOptions>): Promise<EndpointFactory> {
  for (const target of group.options.targets) if (!target.includes('${')) group.admitTarget(target);
  const pool = createExecProcessPool(group);
  return { create: (context) => new ExecEndpoint(pool, group, context), close: pool.close };
}

export const endpointType: EndpointType<ExecOptions> = {
  type: 'exec',
  summary: 'endpoints implemented by any program that exchanges JSON lines over standard input and output',
  options: optionsSchema,
  check,
  warnings,
  commandLine: ({ command }) => ({
    args: command.map((text, index) => ({ path: ['command', index], text })),
    hint: 'pass it in environment or settings',
  }),
  targets: ({ targets }) => targets,
  metrics: [],
  metricsOf,
  costMillicores: ({ costMillicores }) => costMillicores,
  prepare,
};
