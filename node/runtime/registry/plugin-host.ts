// The endpoint type with which a worker runs the groups of endpoint plug-ins. Their behavior is a PluginBehavior, which
// the parser built from what the plug-in declared on the operator's machine, so no other process loads the plug-in.

import * as z from 'zod';
import type { Endpoint, EndpointContext, EndpointType } from '../../api/endpoint.ts';
import * as mediasoup from '../../api/mediasoup.ts';
import type { WebrtcSession } from '../../api/plugin.ts';
import * as pluginApi from '../../api/plugin.ts';
import { pluginOf } from '../../api/plugin-exports.ts';
import { importCompiled, locateError, mayComeFrom } from '../../api/user-code.ts';
import { messageOf } from '../../base/errors.ts';
import { PLUGIN_TYPE, type PluginBehavior } from '../../plan/scenario-types.ts';
import { type ClientHost, type ClientSession, ortcOf, type WebrtcControls } from '../../protocols/clients/types.ts';
import { createCookieJar } from '../../protocols/http/cookies.ts';
import { DELIVERY_LIMITS } from '../../stats/delivery-account.ts';
import { PLUGIN_ERROR } from '../../stats/metrics/journey-metrics.ts';
import { checkedRecorder } from './plugin-recorder.ts';

/** Rejects an operation on a call that has ended. Any failure has been counted, so it is no error of the plug-in. */
class CallEnded extends Error {
  override readonly name = 'AbortError';
}

/** A WebRTC call is a client session, as the calls of a script are. */
function startPluginCall(context: EndpointContext, name: string, dueMs: number): WebrtcSession {
  if (context.leaving !== null) throw new CallEnded('the endpoint is leaving');
  const start = { params: {}, cookies: createCookieJar(), dueMs };
  const client = (context as ClientHost).startClient(name, start) as ClientSession<WebrtcControls>;
  const call = ortcOf(client.controls, name).callFor(async (operation) => {
    const result = await operation();
    if (result !== false) return result;
    throw new CallEnded((await client.ended)?.example ?? 'the call has ended');
  });
  return {
    ...call,
    ended: client.ended.then((error) => error?.cause ?? null),
    async hangUp() {
      client.leave();
      await client.ended;
    },
  };
}

function errorText(error: unknown): string {
  const location = locateError(error);
  return `${location === null ? '' : `${location}: `}${messageOf(error)}`;
}

/** Runs one endpoint with only the members of the public context. Its exceptions are generator errors with their position. */
function createEndpoint(
  factory: pluginApi.EndpointFactory,
  context: EndpointContext,
  clock: pluginApi.Clock,
  clients: readonly string[],
): Endpoint {
  const report = (error: unknown): void => {
    if (!(error instanceof CallEnded)) context.reportGeneratorError(PLUGIN_ERROR, errorText(error));
  };
  const startMs = clock.nowMs();
  let [hasExpected, hasJoined, hasFailed] = [false, false, false];
  const reporter = (method: 'fail' | 'reportGeneratorError') => (cause: string, example: string) => {
    hasFailed = true;
    if (typeof cause === 'string') context[method](cause, String(example ?? ''));
    else report(new TypeError(`the cause for ${method}() must be a string, such as 'timeout'`));
  };
  const publicContext: pluginApi.EndpointContext = {
    endpointIndex: context.endpointIndex,
    dueMs: context.dueMs,
    signal: context.signal,
    get values() {
      return context.values;
    },
    get rng() {
      return context.rng;
    },
    get graceMs() {
      return context.graceMs;
    },
    joined() {
      hasJoined = true;
      context.joined();
    },
    expect(stream) {
      hasExpected = true;
      return context.expect(stream);
    },
    webrtc(client) {
      if (!clients.includes(client)) throw new TypeError(`there is no client named ${client}: return it from clients()`);
      hasExpected = true;
      return startPluginCall(context, client, clock.nowMs());
    },
    fail: reporter('fail'),
    reportGeneratorError: reporter('reportGeneratorError'),
  };
  let endpoint: pluginApi.Endpoint;
  try {
    endpoint = factory.create(publicContext);
  } catch (error) {
    return { run: async () => report(error) };
  }
  const run = async (): Promise<void> => {
    await endpoint.run();
    // An endpoint may fail, or be asked to leave, while it is still connecting.
    const wasStarting = hasFailed || (context.signal.aborted && clock.nowMs() - startMs < DELIVERY_LIMITS.withinMs);
    if (!hasExpected && (hasJoined || !wasStarting))
      report('the endpoint never called context.expect(), so the run cannot tell whether the target delivered');
  };
  const cut = async (): Promise<void> => endpoint.cut?.();
  return { run: () => run().catch(report), ...(endpoint?.cut && { cut: () => void cut().catch(report) }) };
}

/** Passes on only the members of the public contract, and verifies how the plug-in uses them. */
export const endpointTypeOfPlugin = (plugin: pluginApi.EndpointPlugin): EndpointType => ({
  type: plugin.type,
  summary: plugin.summary,
  options: plugin.options as z.ZodType,
  metrics: plugin.metrics,
  clientFaults: plugin.clientFaults,
  mayEndItself: true,
  targets: (options) => plugin.targets(options),
  costMillicores: (options) => plugin.costMillicores(options),
  async prepare({ group, options, recorder: unchecked, clock: timers, admitTarget }) {
    // Errors are counted by group, so any endpoint can report them. Before the first one, they fail the preparation.
    let latest: EndpointContext | undefined;
    const reject = (error: Error): void => {
      if (latest === undefined) throw error;
      latest.reportGeneratorError(PLUGIN_ERROR, errorText(error));
    };
    const clock: pluginApi.Clock = {
      nowMs: timers.nowMs,
      until(atMs, signal) {
        if (typeof atMs === 'number' && !Number.isNaN(atMs)) return timers.until(atMs, signal);
        // NaN would break the order of the timers of all groups.
        reject(new TypeError(`clock.until() needs a time, not ${atMs}`));
        return Promise.resolve('aborted');
      },
    };
    const recorder = checkedRecorder(unchecked, plugin.metrics, reject);
    const factory = await plugin.prepare({ group, options, recorder, clock, admitTarget });
    if (typeof factory?.create !== 'function' || typeof factory.close !== 'function')
      throw new Error('prepare() must return an object with the functions create and close');
    const clients = Object.keys(plugin.clients?.(options) ?? {});
    return {
      close: async () => factory.close(),
      create(context) {
        latest = context;
        return createEndpoint(factory, context, clock, clients);
      },
    };
  },
});

export const pluginHost: EndpointType<PluginBehavior> = {
  type: PLUGIN_TYPE,
  summary: 'runs an endpoint plug-in',
  options: z.never(),
  metrics: [],
  metricsOf: ({ metrics }) => metrics,
  targets: () => [],
  costMillicores: () => 0,
  async prepare(group) {
    try {
      const { module, input } = group.options;
      const plugin = pluginOf(
        await importCompiled(group.scenarioFolder, module, { 'quilt-swarm/plugin': pluginApi, 'quilt-swarm/mediasoup': mediasoup }),
        'endpointType',
      );
      if (!plugin.ok) throw new Error(plugin.problems[0]?.message);
      const factory = await endpointTypeOfPlugin(plugin.value).prepare({ ...group, options: plugin.value.options.parse(input) });
      return {
        ...factory,
        close: () => factory.close().catch((error) => Promise.reject(new Error(errorText(error)))),
        claimError(error, report) {
          if (error instanceof CallEnded) return true;
          const isOwn = mayComeFrom(module, error);
          if (isOwn) report(PLUGIN_ERROR, errorText(error));
          return isOwn;
        },
      };
    } catch (error) {
      throw new Error(errorText(error));
    }
  },
};
