// Endpoint type `sipp`: each endpoint is a call slot in a SIPp process that runs the user's XML scenario. options.ts
// has the schema, command.ts the command line, process-pool.ts the assignment of endpoints to processes, and process.ts
// one process. statistics.ts reads SIPp's measurements, and outcome.ts interprets its exit.

import type { EndpointContext, EndpointFactory, EndpointType, GroupContext, ValidationEnvironment } from '../../api/endpoint.ts';
import { type Problem, withFileInMessage } from '../../base/errors.ts';
import { installationOf, SIPP } from '../../base/programs/known-programs.ts';
import { mediaProblems, sippRequirementsOf } from '../../base/programs/sipp-scenario.ts';
import { isSecretName } from '../../base/secrets.ts';
import { compileDestination, parseSippServer, reservedFlagReason } from './command.ts';
import { readInjection } from './injection.ts';
import { sippMetrics } from './metrics.ts';
import { isRelativeFilePath, optionsSchema, type SippOptions } from './options.ts';
import { createSippProcessPool } from './process-pool.ts';

/** Built-in SIPp scenarios that place calls. The others wait for calls or are halves of a third-party call. */
const BUILT_IN_SCENARIOS = ['uac', 'regexp', 'branchc'];

function check(options: SippOptions, environment: ValidationEnvironment): Problem[] {
  const problems: Problem[] = [];
  const { server, scenario, inject, args } = options;
  const add = (code: Problem['code'], key: string, message: string, hint: string): void => void problems.push({ code, message, hint, key });
  if (!environment.commandExists('sipp')) {
    problems.push({ code: 'QUILT_SIPP_MISSING', message: 'sipp is not installed on this machine', hint: installationOf(SIPP) });
  }
  if (!server.includes('${') && parseSippServer(server) === null)
    add('QUILT_SIPP_SERVER', 'server', `invalid server address: ${server}`, 'use HOST or HOST:PORT');
  if (!isRelativeFilePath(scenario) && !BUILT_IN_SCENARIOS.includes(scenario)) {
    const hint = `use ./file.xml, or a built-in SIPp scenario that places calls: ${BUILT_IN_SCENARIOS.join(', ')}`;
    add('QUILT_SIPP_SCENARIO', 'scenario', `not a SIPp scenario that places calls: ${scenario}`, hint);
  }
  const files = [
    ...(isRelativeFilePath(scenario) ? [['scenario', scenario] as const] : []),
    ...inject.map((path, index) => [`inject[${index}]`, path] as const),
  ];
  for (const [key, path] of files) {
    if (!environment.fileExists(path)) add('QUILT_SIPP_FILE', key, `file not found: ${path}`, 'paths are relative to the scenario');
  }
  const fieldCounts = inject.map((path, index) => {
    const bytes = environment.fileExists(path) ? (environment.open ?? environment.read)(path) : null;
    const injection = bytes?.ok === true ? readInjection(bytes.value) : bytes;
    if (injection?.ok === true) return injection.value.fieldCount;
    if (injection !== null)
      problems.push(...injection.problems.map((problem) => ({ ...withFileInMessage(path, problem), key: `inject[${index}]` })));
    return null;
  });
  if (isRelativeFilePath(scenario) && environment.fileExists(scenario))
    problems.push(...scenarioProblems(options, fieldCounts[0], environment));
  args.forEach((argument, index) => {
    const reason = reservedFlagReason(argument);
    if (reason !== undefined) add('QUILT_SIPP_ARGUMENT', `args[${index}]`, `${argument} is not allowed: ${reason}`, 'remove it');
  });
  return problems;
}

/** `fieldCount` is the number of fields in the first injection file: undefined if there is no such file, null if it is unreadable. */
function scenarioProblems(
  { scenario, inject }: SippOptions,
  fieldCount: number | null | undefined,
  environment: ValidationEnvironment,
): Problem[] {
  const problems = mediaProblems(scenario, environment, 'scenario');
  const bytes = environment.read(scenario);
  const requirements = bytes.ok ? sippRequirementsOf(bytes.value) : bytes;
  if (!requirements.ok) return problems;
  const { isServer, fields } = requirements.value;
  const add = (code: Problem['code'], message: string, hint: string): void => {
    problems.push({ code, message: `${scenario} ${message}`, hint, key: 'scenario' });
  };
  if (isServer)
    add(
      'QUILT_SIPP_SCENARIO',
      'waits for calls instead of placing them',
      'run it separately, or answer the calls with a group of type sip',
    );
  if (fields > 0 && fieldCount === undefined)
    add('QUILT_SIPP_CSV', `uses [field${fields - 1}], but there is no injection file`, 'add inject: [./users.csv]');
  // SIPp would silently use an empty value: INVITE sip:@host.
  if (fieldCount !== null && fieldCount !== undefined && fields > fieldCount)
    add(
      'QUILT_SIPP_CSV',
      `uses [field${fields - 1}], but the last field of ${inject[0]} is [field${fieldCount - 1}]`,
      'add the column, or use another field',
    );
  return problems;
}

/** A template is returned unrendered. Its possible values must be listed under the scenario's `targets`. */
const targetOf = (server: string): string => parseSippServer(server) ?? server;

/** Measured through a proxy: 0.11 s of CPU per 1,000 calls, and 0.7 millicores per RTP stream or echo. */
const MILLICORES_PER_CALL = 0.11;
const MILLICORES_MEDIA = 0.7;
const MILLICORES_IDLE = 0.05;

function costMillicores({ calls, scenario, rtpEcho }: SippOptions): number {
  // A scenario file is not inspected here, so it is assumed to play media. A call of unknown length counts as one second.
  const media = rtpEcho || isRelativeFilePath(scenario) ? MILLICORES_MEDIA : 0;
  const callsPerSecond = calls.rate ?? 1000 / Math.max(10, calls.length ?? 1000);
  return MILLICORES_IDLE + callsPerSecond * MILLICORES_PER_CALL + media;
}

async function prepare(group: GroupContext<SippOptions>): Promise<EndpointFactory> {
  const { server } = group.options;
  if (!server.includes('${')) group.admitTarget(targetOf(server));
  const destinationFor = compileDestination(group.options);
  const pool = createSippProcessPool(group);
  const runSession = async (context: EndpointContext): Promise<void> => {
    if (context.signal.aborted) return;
    const destination = destinationFor(context.values);
    if (typeof destination === 'string')
      return context.reportGeneratorError('invalid-request', `cannot render a valid value from ${destination}`);
    try {
      group.admitTarget(destination.server);
    } catch (error) {
      return context.reportGeneratorError('target-refused', (error as Error).message);
    }
    await pool.runSession(context, destination);
  };
  return { create: (context) => ({ run: () => runSession(context) }), flush: pool.flush, close: pool.close };
}

export const endpointType: EndpointType<SippOptions> = {
  type: 'sipp',
  summary: "SIPp calls from your XML scenario and injection files, with SIPp's statistics as metrics",
  options: optionsSchema,
  check,
  needs: () => ({ programs: [SIPP] }),
  commandLine: ({ user = '', keys, args }) => ({
    args: [
      { path: ['user'], text: user },
      ...Object.entries(keys).flatMap(([name, text]) => (isSecretName(name) ? [] : { path: ['keys', name], text })),
      ...args.map((text, index) => ({ path: ['args', index], text })),
    ],
    hint: 'pass it in auth, in an injection file, or in keys under a secret name such as pin',
  }),
  targets: ({ server }) => [targetOf(server)],
  metrics: sippMetrics,
  costMillicores,
  once: (options, stayMs) => ({
    options: { ...options, calls: { length: Math.min(options.calls.length ?? 0, stayMs) }, args: [...options.args, '-m', '1'] },
    endsItself: true,
    notJoined: 'the call was not answered',
  }),
  prepare,
};
