// Registry of the endpoint types in node/endpoints (see api/registry-scan.ts), validated against the contract. An invalid
// export or a duplicate type is a programming error, and stops the program before anything runs.

import type { EndpointType } from '../../api/endpoint.ts';
import { builtTypeNames, filesOf, load, type ScannedModule, scan } from '../../api/registry-scan.ts';
import { assert } from '../../base/assert.ts';
import { PLUGIN_TYPE } from '../../plan/scenario-types.ts';
import { BUILTIN_METRICS } from '../../stats/metrics/builtin-metrics.ts';

/** Sorted by type. */
export type EndpointRegistry = ReadonlyMap<string, EndpointType<unknown>>;

let cachedRegistry: Promise<EndpointRegistry> | null = null;

const loadedTypes = new Map<string, EndpointType<unknown>>();

/** Returns a built-in type of a scenario that this process has read. */
export function loadedEndpointType(name: string): EndpointType<unknown> {
  const type = loadedTypes.get(name);
  assert(type !== undefined, `the endpoint type ${name} has not been loaded`);
  return type;
}

/** Scans once per process. */
export function loadEndpointTypes(): Promise<EndpointRegistry> {
  cachedRegistry ??= scan('endpoints').then(endpointTypesOf);
  return cachedRegistry;
}

const typeOfFile = (file: string): string => file.replace(/(\/index)?\.ts$/, '');

/**
 * Loads only the named types, which saves a quarter of a process's startup time. A type's file is named after it; if
 * any of them has no such file, all types are loaded.
 */
export async function loadNamedEndpointTypes(names: readonly string[]): Promise<EndpointRegistry> {
  const files = filesOf('endpoints').filter((file) => names.includes(typeOfFile(file)));
  const types = endpointTypesOf(await Promise.all(files.map(async (file) => ({ file, module: await load('endpoints', file) }))));
  return names.every((name) => types.has(name)) ? types : loadEndpointTypes();
}

/** Loads the types that a worker needs. Any name that is not built in is a plug-in, as the node has validated. */
export async function loadWorkerTypes(names?: readonly string[]): Promise<EndpointRegistry> {
  const builtIn = filesOf('endpoints').map(typeOfFile);
  const types = await (names === undefined ? loadEndpointTypes() : loadNamedEndpointTypes(names.filter((name) => builtIn.includes(name))));
  if (names?.every((name) => types.has(name))) return types;
  return new Map([...types, [PLUGIN_TYPE, (await import('./plugin-host.ts')).pluginHost as EndpointType]]);
}

/** Returns the types that a scenario's text mentions. A type that comes from a variable may be missed. */
export const typesMentionedIn = (text: string): string[] =>
  filesOf('endpoints')
    .map(typeOfFile)
    .filter((type) => new RegExp(`\\b${type}\\b`).test(text));

/**
 * Returns the sorted names of all types. The bundle does so without loading them, because a node that is waiting for
 * its run needs only the names.
 */
export async function endpointTypeNames(): Promise<readonly string[]> {
  return builtTypeNames ?? [...(await loadEndpointTypes()).keys()];
}

/** Builds the registry from these modules. Throws one error that lists all problems. */
export function endpointTypesOf(modules: readonly ScannedModule[]): EndpointRegistry {
  const types = new Map<string, EndpointType<unknown>>();
  const fileOfType = new Map<string, string>();
  const problems: string[] = [];
  for (const { file, module } of modules) {
    const type = (module as { endpointType?: unknown }).endpointType;
    const errors = validateEndpointType(type);
    problems.push(...errors.map((error) => `node/endpoints/${file}: ${error}`));
    if (errors.length > 0) continue;
    const valid = type as EndpointType<unknown>;
    const other = fileOfType.get(valid.type);
    if (other !== undefined) problems.push(`node/endpoints/${file}: endpoint type '${valid.type}' is already in ${other}`);
    types.set(valid.type, valid);
    fileOfType.set(valid.type, file);
  }
  problems.push(...metricConflicts(types));
  if (problems.length > 0) throw new Error(`endpoint registry:\n${problems.join('\n')}`);
  for (const [name, type] of types) loadedTypes.set(name, type);
  return new Map([...types].sort(([one], [other]) => (one < other ? -1 : 1)));
}

const REQUIRED_MEMBERS = {
  type: 'string',
  summary: 'string',
  options: 'object',
  targets: 'function',
  costMillicores: 'function',
  prepare: 'function',
} as const;

function validateEndpointType(type: unknown): string[] {
  if (typeof type !== 'object' || type === null) return ['must export `endpointType`'];
  const members = type as Record<string, unknown>;
  const errors = Object.entries(REQUIRED_MEMBERS)
    .filter(([name, kind]) => typeof members[name] !== kind || members[name] === null)
    .map(([name, kind]) => `endpointType.${name} must be a ${kind}`);
  if (!Array.isArray(members.metrics)) errors.push('endpointType.metrics must be a list');
  if (typeof members.type === 'string' && !/^[a-z][a-z0-9-]*$/.test(members.type))
    errors.push(`'${members.type}' is not a valid type name`);
  return errors;
}

/** Checks that each metric name has the same kind and unit across all types and the built-in metrics. */
function metricConflicts(types: ReadonlyMap<string, EndpointType<unknown>>): string[] {
  const declared = new Map(BUILTIN_METRICS.map((metric) => [metric.name, { metric, by: 'every run' }]));
  const conflicts: string[] = [];
  for (const { type, metrics } of types.values()) {
    for (const metric of metrics) {
      const other = declared.get(metric.name);
      if (other === undefined) declared.set(metric.name, { metric, by: type });
      else if (other.metric.kind !== metric.kind || other.metric.unit !== metric.unit) {
        conflicts.push(
          `metric ${metric.name} is a ${metric.kind} in ${metric.unit} for ${type}, but a ${other.metric.kind} in ${other.metric.unit} for ${other.by}`,
        );
      }
    }
  }
  return conflicts;
}
