// The endpoint type with which a worker runs the groups of endpoint plug-ins. Their behavior is a PluginBehavior, which
// the parser built from what the plug-in declared on the operator's machine, so no other process loads the plug-in.

import { z } from 'zod';
import type { EndpointType } from '../../api/endpoint.ts';
import * as pluginApi from '../../api/plugin.ts';
import { pluginOf } from '../../api/plugin-exports.ts';
import { importCompiled, locateError } from '../../api/user-code.ts';
import { PLUGIN_TYPE, type PluginBehavior } from '../../plan/scenario-types.ts';

function errorText(error: unknown): string {
  const location = locateError(error);
  return `${location === null ? '' : `${location}: `}${error instanceof Error ? error.message : String(error)}`;
}

/** Passes on only the members of the public contract. An exception of an endpoint is a generator error with its position. */
export const endpointTypeOfPlugin = (plugin: pluginApi.EndpointPlugin): EndpointType => ({
  type: plugin.type,
  summary: plugin.summary,
  options: plugin.options as z.ZodType,
  metrics: plugin.metrics,
  clientFaults: plugin.clientFaults,
  targets: (options) => plugin.targets(options),
  costMillicores: (options) => plugin.costMillicores(options),
  async prepare({ group, options, recorder, clock, admitTarget }) {
    const factory = await plugin.prepare({ group, options, recorder, clock, admitTarget });
    if (typeof factory?.create !== 'function' || typeof factory.close !== 'function')
      throw new Error('prepare() must return an object with the functions create and close');
    return {
      close: async () => factory.close(),
      create(context) {
        const report = (error: unknown): void => context.reportGeneratorError('plugin-error', errorText(error));
        const attempt = async (call: () => unknown): Promise<void> => {
          try {
            await call();
          } catch (error) {
            report(error);
          }
        };
        try {
          const endpoint = factory.create(context);
          return { run: () => attempt(() => endpoint.run()), ...(endpoint.cut && { cut: () => void attempt(() => endpoint.cut?.()) }) };
        } catch (error) {
          return { run: async () => report(error) };
        }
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
      const plugin = pluginOf(await importCompiled(group.scenarioFolder, module, { 'quilt-swarm/plugin': pluginApi }), 'endpointType');
      if (!plugin.ok) throw new Error(plugin.problems[0]?.message);
      return await endpointTypeOfPlugin(plugin.value).prepare({ ...group, options: plugin.value.options.parse(input) });
    } catch (error) {
      throw new Error(errorText(error));
    }
  },
};
