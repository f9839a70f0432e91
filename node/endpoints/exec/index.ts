// Endpoint type `exec`: endpoints implemented by an external program, in any language, that exchanges JSON lines over
// stdio. The messages are defined in protocol.ts. process-pool.ts assigns endpoints to processes, and program.ts
// manages one process.

import type { Endpoint, EndpointContext, EndpointFactory, EndpointType, GroupContext, ValidationEnvironment } from '../../api/endpoint.ts';
import { programArguments, programFiles, programNeeds, programProblems, programWarnings } from '../../api/program-options.ts';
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

function check(options: ExecOptions, environment: ValidationEnvironment): Problem[] {
  const problems = programProblems(options, environment);
  for (const { key, path } of programFiles(options)) {
    const bytes = /\.xml$/i.test(path) && environment.fileExists(path) ? environment.read(path) : null;
    if (bytes?.ok === true && sippRequirementsOf(bytes.value).ok) problems.push(...mediaProblems(path, environment, key));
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
  needs: (options) =>
    programNeeds(
      options,
      programFiles({ command: options.command }).map(({ path }) => path),
    ),
  warnings: programWarnings,
  commandLine: (options) => ({ args: programArguments(options), hint: 'pass it in environment or settings' }),
  targets: ({ targets }) => targets,
  metrics: [],
  metricsOf,
  mayEndItself: true,
  costMillicores: ({ costMillicores }) => costMillicores,
  prepare,
};
