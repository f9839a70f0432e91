// Endpoint type `exec`: endpoints implemented by an external program, in any language, that exchanges JSON lines over
// stdio. The messages are defined in protocol.ts. This file assigns endpoints to processes, and program.ts manages one process.

import type { EndpointContext, EndpointFactory, EndpointType, GroupContext, ValidationEnvironment } from '../../api/endpoint.ts';
import { programArguments, programFiles, programNeeds, programProblems, programWarnings } from '../../api/program-options.ts';
import type { Problem } from '../../base/errors.ts';
import { mediaProblems, sippRequirementsOf } from '../../base/programs/sipp-scenario.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import { type ExecOptions, optionsSchema } from './options.ts';
import { ExecProcess } from './program.ts';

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

async function prepare(group: GroupContext<ExecOptions>): Promise<EndpointFactory> {
  for (const target of group.options.targets) if (!target.includes('${')) group.admitTarget(target);
  const processes = new Set<ExecProcess>();
  let startedCount = 0;
  const spawn = (): ExecProcess => {
    const child: ExecProcess = new ExecProcess(group, startedCount++, () => processes.delete(child));
    processes.add(child);
    return child;
  };
  const runSession = async (context: EndpointContext): Promise<void> => {
    if (context.signal.aborted) return;
    const free = processes.values().find((child) => child.hasFreeSlot);
    await (free ?? spawn()).runSession(context);
  };
  return {
    create: (context) => ({ run: () => runSession(context) }),
    close: async () => void (await Promise.all([...processes].map((child) => child.kill()))),
  };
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
