// Asks a plug-in what a scenario needs to know about it: whether the options are valid, and what follows from them. It
// runs in the compiler's child process (compiler-main.ts), which reports an exception with its position.

import * as z from 'zod';
import * as mediasoup from '../../api/mediasoup.ts';
import * as pluginApi from '../../api/plugin.ts';
import { contractViolations, pluginOf, pluginProblem } from '../../api/plugin-exports.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { keyText } from '../../base/yaml/problems.ts';
import { faultTypeOfPlugin } from '../../faults/fault-plugin.ts';
import { loadEndpointTypes } from '../../runtime/registry/endpoint-registry.ts';
import { loadFaultTypes } from '../../runtime/registry/fault-registry.ts';
import type { PluginAnswers, PluginQuestion } from '../../scenario/validate/plugins.ts';
import { checkInput, type ValidationContext } from '../../scenario/validate/schema.ts';
import { BUILTIN_METRICS } from '../../stats/metrics/builtin-metrics.ts';
import { HOST_METRICS } from '../../stats/metrics/host-metrics.ts';

const clientsSchema = z.record(z.string().regex(/^[a-z][\w-]{0,62}$/i), z.looseObject({ type: z.literal('webrtc') }));

type Module = Record<string, unknown>;

/** Any value may come from a variable, and is then text. */
function parseOptions(schema: pluginApi.Schema<unknown>, raw: unknown): Result<{ input: unknown; output: unknown }> {
  const validation: ValidationContext = { findings: [], warnings: [], isFromVariable: () => true };
  const options = checkInput(validation, schema as z.ZodType, raw, []);
  if (options !== null && validation.findings.length === 0) return ok(options);
  return fail(...validation.findings.map(({ path, code, message, hint }) => ({ code, message, hint, key: keyText(path) })));
}

export async function pluginSupport() {
  const [endpointTypes, faultTypes] = await Promise.all([loadEndpointTypes(), loadFaultTypes()]);
  const builtInMetrics = [...BUILTIN_METRICS, ...HOST_METRICS, ...[...endpointTypes.values()].flatMap(({ metrics }) => metrics)];

  function describeEndpoint(module: Module, raw: unknown): Result<PluginAnswers['endpointType']> {
    const plugin = pluginOf(module, 'endpointType', [...endpointTypes.keys()]);
    if (!plugin.ok) return plugin;
    const { type, metrics, clientFaults = [] } = plugin.value;
    const taken = metrics.filter(({ name }) => builtInMetrics.some((metric) => metric.name === name));
    const hint = `begin its name with ${type.replaceAll('-', '_')}_`;
    if (taken.length > 0) return fail(...taken.map(({ name }) => pluginProblem(`the metric ${name} is built in`, hint)));
    const options = parseOptions(plugin.value.options, raw);
    if (!options.ok) return options;
    const { input, output } = options.value;
    const targets = plugin.value.targets(output);
    const costMillicores = plugin.value.costMillicores(output);
    const clients = plugin.value.clients?.(output);
    const violations = [
      ...contractViolations(clientsSchema.optional(), clients, 'endpointType.clients()'),
      ...contractViolations(z.array(z.string().min(1)), targets, 'endpointType.targets()'),
      ...contractViolations(z.number().positive(), costMillicores, 'endpointType.costMillicores()'),
    ];
    if (violations.length > 0) return fail(...violations.map((message) => pluginProblem(message)));
    return ok({ input, metrics, targets, costMillicores, clientFaults, ...(clients && { clients }) });
  }

  function describeFault(module: Module, raw: unknown): Result<PluginAnswers['faultType']> {
    const plugin = pluginOf(module, 'faultType', [...faultTypes.keys()]);
    if (!plugin.ok) return plugin;
    const type = faultTypeOfPlugin(plugin.value);
    const options = parseOptions(plugin.value.options, raw);
    if (!options.ok) return options;
    // An invalid scope is found here instead of on a scout.
    type.scope(options.value.output);
    return ok({ type: type.type, input: options.value.input, text: type.describe(options.value.output) });
  }

  return {
    provided: { 'quilt-swarm/plugin': pluginApi, 'quilt-swarm/mediasoup': mediasoup },
    describe(module: Module, question: unknown) {
      if (question === undefined) return null;
      const { key, options } = question as PluginQuestion;
      return key === 'endpointType' ? describeEndpoint(module, options) : describeFault(module, options);
    },
  };
}
