// Finds the plug-in in the exports of a user's module, and verifies it against its contract (plugin.ts). A plug-in in
// JavaScript has had no type check, so every member is checked here.

import * as z from 'zod';
import { fail, ok, type Problem, type Result } from '../base/errors.ts';
import { METRIC_UNITS } from '../stats/stats-types.ts';
import { API_VERSION, type EndpointPlugin, type FaultPlugin, type MetricSourcePlugin, type OutputPlugin } from './plugin.ts';

/** The contracts by the name of their export. */
export interface PluginExports {
  readonly endpointType: EndpointPlugin;
  readonly faultType: FaultPlugin;
  readonly output: OutputPlugin;
  readonly metricSource: MetricSourcePlugin;
}

const method = z.custom((value) => typeof value === 'function', 'must be a function');
const text = z.string('must be a string');
const name = text.regex(/^[a-z][a-z0-9-]{0,39}$/, 'must have at most 40 lowercase letters, digits and dashes');
const identifier = text.regex(/^[a-z][a-z0-9_]{0,63}$/, 'must have at most 64 lowercase letters, digits and underscores');
const options = z.custom((value) => value instanceof z.ZodType, 'must be created with `schema` of quilt-swarm/plugin');

const metric = z.strictObject({
  name: identifier,
  kind: z.enum(['trend', 'counter', 'rate', 'gauge']),
  unit: z.enum(METRIC_UNITS),
  help: text,
  tags: z.array(identifier).optional(),
  requests: z.strictObject({ name: text.optional(), by: text.optional(), failed: text.optional() }).optional(),
});

const CONTRACTS: Readonly<Record<keyof PluginExports, z.ZodType>> = {
  endpointType: z.object({
    type: name,
    summary: text,
    options,
    metrics: z
      .array(metric)
      .refine((all) => new Set(all.map((each) => each.name)).size === all.length, 'has two metrics of one name')
      .refine(
        (all) => all.every(({ requests: { failed } = {} }) => !failed || all.some((each) => each.name === failed && each.kind === 'rate')),
        'requests.failed must name a rate among them',
      ),
    clientFaults: z.array(z.literal('cut')).optional(),
    clients: method.optional(),
    targets: method,
    costMillicores: method,
    prepare: method,
  }),
  faultType: z.object({
    type: name,
    summary: text,
    options,
    example: z.json(),
    hitUnit: z.enum(['packets', 'processes', 'bytes']).optional(),
    describe: method,
    scope: method,
    changes: method,
  }),
  output: z.object({ name, start: method }),
  metricSource: z.object({ name, example: text, secrets: z.array(text), check: method, pull: method }),
};

export const pluginProblem = (message: string, hint = 'see docs/write/plugins.md'): Problem => ({ code: 'QUILT_PLUGIN', message, hint });

/** Describes how a value of a plug-in differs from its schema. `subject` is the expression that gave the value. */
export const contractViolations = (contract: z.ZodType, value: unknown, subject: string): string[] =>
  (contract.safeParse(value).error?.issues ?? []).map(({ path, message }) => `${[subject, ...path].join('.')}: ${message}`);

/** `takenNames` are those of the built-in plug-ins of this kind. */
export function pluginOf<Key extends keyof PluginExports>(
  module: Readonly<Record<string, unknown>>,
  key: Key,
  takenNames: readonly string[] = [],
): Result<PluginExports[Key]> {
  // A CommonJS module has its exports under `default`.
  const plugin = (module[key] ?? Object(module.default)[key]) as PluginExports[Key] | undefined;
  if (typeof plugin !== 'object' || plugin === null)
    return fail(pluginProblem(`the plug-in does not export ${key}`, `add export const ${key} = { apiVersion: ${API_VERSION}, ... }`));
  if (plugin.apiVersion !== API_VERSION) {
    const hint = plugin.apiVersion > API_VERSION ? 'upgrade quilt-swarm' : `set apiVersion: ${API_VERSION}`;
    return fail(pluginProblem(`${key}.apiVersion is ${JSON.stringify(plugin.apiVersion)}, but this release supports ${API_VERSION}`, hint));
  }
  const problems = contractViolations(CONTRACTS[key], plugin, key).map((message) => pluginProblem(message));
  const ownName = 'type' in plugin ? plugin.type : plugin.name;
  if (takenNames.includes(ownName)) problems.push(pluginProblem(`the name ${ownName} is already in use`, 'rename the plug-in'));
  return problems.length > 0 ? fail(...problems) : ok(plugin);
}
