// Endpoint type `script`: the default export of a TypeScript or JavaScript file is one iteration of a user. This file
// validates what the script declares, loads it in a worker, and connects the components. public.ts is the script's API.

import type { EndpointContext, EndpointFactory, EndpointType, GroupContext } from '../../api/endpoint.ts';
import * as mediasoup from '../../api/mediasoup.ts';
import { type CompiledModule, derivedPath, importCompiled, mayComeFrom } from '../../api/user-code.ts';
import { assert } from '../../base/assert.ts';
import { ok, type Problem } from '../../base/errors.ts';
import type { ExpectedUse } from '../../plan/scenario-types.ts';
import { contradictionErrors, contradictionWarnings } from '../../protocols/http/contradictions.ts';
import { ARRIVAL_MARGIN_MS, arrivalIterationsOf, iterationPlanOf, iterationProblems } from '../../protocols/http/iteration-options.ts';
import { createIterationSeries } from '../../protocols/http/iteration-series.ts';
import { httpMetrics } from '../../protocols/http/metrics.ts';
import { connectionSettingsProblems } from '../../protocols/http/transport/connection-settings.ts';
import { splitUrl } from '../../protocols/http/url.ts';
import { asOwnMetric, INTENDED_REQUESTS, RATED_FAILURES } from '../../stats/metrics/excused-requests.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import { captureConsole } from './console.ts';
import { descriptionOf } from './description.ts';
import { type IterationState, ScriptEndpoint, type ScriptFunction, ScriptRunner } from './endpoint.ts';
import { countGlobalFetch } from './global-fetch.ts';
import { ScriptGroup } from './group.ts';
import { bindMetric, collectDeclarations, scriptMetrics, stopDeclarations } from './metrics.ts';
import { optionsSchema, type ScriptOptions } from './options.ts';
import * as publicModule from './public.ts';
import { countException, describeException, isCounted } from './session.ts';
import { socketMetrics } from './sockets/open.ts';

const METRICS: readonly MetricDeclaration[] = [...httpMetrics, INTENDED_REQUESTS, ...socketMetrics, ...scriptMetrics];

type ScriptModule = Readonly<Record<'default' | 'setup' | 'teardown', ScriptFunction>>;

/** The list of declarations is global, so scripts are loaded one at a time. */
let lastLoad: Promise<unknown> = Promise.resolve();

/** Each call runs the script's top level again, so that its metrics belong to this group. */
function loadScript({ scenarioFolder, recorder }: GroupContext<ScriptOptions>, compiled: CompiledModule): Promise<ScriptModule> {
  const loading = lastLoad.then(async () => {
    const declared = collectDeclarations();
    try {
      const module = await importCompiled(scenarioFolder, compiled, {
        'quilt-swarm/script': publicModule,
        'quilt-swarm/mediasoup': mediasoup,
      });
      for (const metric of declared) bindMetric(metric, recorder);
      return module as ScriptModule;
    } catch (error) {
      throw new Error(describeException(error).text);
    } finally {
      stopDeclarations();
    }
  });
  lastLoad = loading.catch(() => {});
  return loading;
}

/** The values under a key named `secrets` are masked on every node. */
interface SetupResult {
  readonly data: unknown;
  readonly secrets: readonly string[];
}

/** Runs `setup` or `teardown`, and rejects if it throws. */
async function runOnce(group: ScriptGroup, context: EndpointContext, hook: ScriptFunction, setupData: unknown): Promise<SetupResult> {
  const runner = new ScriptRunner(group, context);
  const outcome: { result: SetupResult | null; problem: string } = { result: null, problem: 'it did not end in time' };
  context.signal.addEventListener('abort', () => runner.leave(), { once: true });
  await runner.complete(async () => {
    try {
      outcome.result = { data: await hook(runner.user, setupData), secrets: runner.session.secrets };
    } catch (error) {
      if (context.signal.aborted) return;
      const { failure } = runner.session;
      const cause = failure === null || isCounted(error) ? '' : `${failure}; then `;
      outcome.problem = cause + describeException(error).text;
    }
  });
  if (outcome.result === null) throw new Error(context.redactor?.text(outcome.problem) ?? outcome.problem);
  return outcome.result;
}

async function prepare(context: GroupContext<ScriptOptions>): Promise<EndpointFactory> {
  const { options, recorder } = context;
  const compiled = options.module;
  assert(compiled !== undefined, 'the options of a script are resolved before it is prepared');
  const restoreConsole = captureConsole(context);
  const script = await loadScript(context, compiled).catch((error) => {
    restoreConsole();
    throw error;
  });
  const group = new ScriptGroup(context);
  const stopCounting = countGlobalFetch(group);
  const setupData = (): unknown => (context.setupData?.() as SetupResult | undefined)?.data;
  const createState = (): IterationState => ({ iterate: script.default, setupData: setupData(), ...createIterationSeries(context) });
  return {
    create: (endpoint) => new ScriptEndpoint(group, endpoint, group.service(createState)),
    ...(script.setup && { setup: (endpoint) => runOnce(group, endpoint, script.setup, undefined) }),
    ...(script.teardown && { teardown: async (endpoint) => void (await runOnce(group, endpoint, script.teardown, setupData())) }),
    claimError(error, report) {
      if (isCounted(error)) return true;
      if (!mayComeFrom(compiled, error)) return false;
      countException(recorder, report, error);
      return true;
    },
    flush: () => group.flush(),
    async close() {
      await group.close();
      stopCounting();
      restoreConsole();
    },
  };
}

function check({ baseUrl, iterations, repeat }: ScriptOptions): Problem[] {
  const problems: Problem[] = [];
  if (baseUrl !== undefined && !baseUrl.includes('${') && splitUrl(baseUrl) === undefined)
    problems.push({
      code: 'QUILT_HTTP_URL',
      message: `not an http(s) URL: ${baseUrl}`,
      hint: 'use the form http://host:port',
      key: 'baseUrl',
    });
  return [...problems, ...iterationProblems({ iterations, repeat })];
}

function metricsOf({ module, requestTags }: ScriptOptions): readonly MetricDeclaration[] {
  const takesTags = ({ name, tags }: MetricDeclaration): boolean =>
    name === 'checks' || (/^(http_|operation)/.test(name) && tags?.includes('name') === true);
  const tagged = requestTags.length === 0 ? [] : METRICS.filter(takesTags);
  const own = module === undefined ? [] : descriptionOf(module).metrics.map((metric) => asOwnMetric(metric, RATED_FAILURES.name));
  return [...tagged.map((metric) => ({ ...metric, tags: [...(metric.tags ?? []), ...requestTags] })), ...own];
}

/** How long an iteration is assumed to take, because the code of a script cannot be estimated. */
const ITERATION_MS_ASSUMED = 1000;

/** A cost that the user has set applies for the whole stay. */
function expectedUse({ costMillicores, repeat, every = 0 }: ScriptOptions, isArrival: boolean): ExpectedUse | undefined {
  const isDefaultCost = costMillicores === optionsSchema.shape.costMillicores.parse(undefined);
  if (!isArrival || !isDefaultCost || repeat === 'until leave') return undefined;
  return { millicores: costMillicores, busyMs: repeat * Math.max(every, ITERATION_MS_ASSUMED) };
}

/** The waits of a script are unknown, so each iteration gets the margin. */
function arrivalStayMs(options: ScriptOptions): number | undefined {
  const iterations = arrivalIterationsOf(options);
  return iterations && iterations * Math.max(options.every ?? 0, ARRIVAL_MARGIN_MS);
}

export const endpointType: EndpointType<ScriptOptions> & { readonly clients: (options: ScriptOptions) => ScriptOptions['clients'] } = {
  type: 'script',
  summary: 'a TypeScript or JavaScript function for each user, with requests, sockets, calls and its own metrics',
  options: optionsSchema,
  resolve(options, environment) {
    const compiled = environment.compile(/^\.{0,2}\//.test(options.file) ? options.file : `./${options.file}`, 'script');
    if (!compiled.ok) return { ...compiled, problems: compiled.problems.map((problem) => ({ key: 'file', ...problem })) };
    // The script's `options` may hold secrets, and the hash of its code covers them.
    const description = { metrics: descriptionOf(compiled.value).metrics };
    return ok({ ...options, module: { ...compiled.value, description } });
  },
  check: (options, environment) => [
    ...check(options),
    ...contradictionErrors(options, []),
    ...connectionSettingsProblems(options, environment),
  ],
  needs: ({ module }) => ({
    code: {
      paths: module === undefined ? [] : [derivedPath(module.name)],
      variableHint: (name) =>
        `a value that only the script's options use needs no change; for any other, read user.vars.${name} where it is used`,
    },
  }),
  warnings: (options) => contradictionWarnings(options, [], options.baseUrl === undefined ? [] : [options.baseUrl]),
  targets: ({ baseUrl, proxy }) => [baseUrl ?? [], proxy ?? []].flat(),
  metrics: METRICS,
  metricsOf,
  clients: ({ clients }) => clients,
  clientFaults: ['cut', 'tcp-impairment'],
  arrivalStayMs,
  iterates: true,
  iterationPlan: iterationPlanOf,
  hasSetupOrTeardown: ({ module }) => module?.exports.some((name) => name === 'setup' || name === 'teardown') === true,
  costMillicores: ({ costMillicores }) => costMillicores,
  expectedUse,
  connections: ({ connections }) => ({ each: connections === 'per-endpoint' ? 1 : 0, areSpread: true }),
  once: (options, stayMs) => ({
    options: { ...options, every: undefined, repeat: 1, iterations: undefined, sleepMsMax: stayMs },
    endsItself: true,
    notJoined: 'the iteration did not complete',
  }),
  sendsTraceContext: true,
  prepare,
};
