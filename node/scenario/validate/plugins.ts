// Validates the groups and faults whose type is a plug-in. The plug-in is asked once, in a child process on the operator's
// machine (app/compile/describe-plugin.ts). Its answer travels in the bundle, so parsing never runs the plug-in's code.

import * as z from 'zod';
import { isPackageName, isPathOrScopedName, isPluginName } from '../../api/plugin-names.ts';
import { filesOf } from '../../api/registry-scan.ts';
import type { DerivedFiles } from '../../api/user-code.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import type { PluginBehavior } from '../../plan/scenario-types.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import type { EndpointKind } from '../endpoint-kind.ts';
import { valueFinding } from './schema.ts';

export interface PluginQuestion {
  readonly key: 'endpointType' | 'faultType';
  /** As the scenario has them. */
  readonly options: unknown;
}

export interface PluginAnswers {
  readonly endpointType: Omit<PluginBehavior, 'module'>;
  readonly faultType: { readonly type: string; readonly input: unknown; readonly text: string };
}

/** A worker may not have loaded a built-in type, whose name must not fall through to a package. */
const isBuiltIn = (name: string): boolean => filesOf('endpoints').some((file) => file.replace(/(\/index)?\.ts$/, '') === name);

/** Whether a package is installed is recorded in the bundle, because nodes do not have it. */
export function namesPlugin(name: string, derived: DerivedFiles): boolean {
  if (isPathOrScopedName(name)) return true;
  if (!isPackageName(name) || isBuiltIn(name)) return false;
  const marker = `${encodeURIComponent(name)}.package`;
  return derived.derive(marker, ({ folder }) => (isPluginName(name, folder) ? ok(Buffer.from(name)) : fail())).ok;
}

/** The keys of the problems are relative to the options. */
export function askPlugin<Key extends PluginQuestion['key']>(
  derived: DerivedFiles,
  specifier: string,
  key: Key,
  options: unknown,
): Result<PluginAnswers[Key] & Pick<PluginBehavior, 'module'>> {
  const compiled = derived.compile(specifier, 'plugin', { key, options } satisfies PluginQuestion);
  if (!compiled.ok) return compiled;
  const { name, hash, description } = compiled.value;
  const answer = description as Result<PluginAnswers[Key]>;
  if (answer.ok) return ok({ ...answer.value, module: { name, hash } });
  return fail(
    ...answer.problems.map((each) => (each.code === 'QUILT_PLUGIN' ? { ...each, message: `${specifier}: ${each.message}` } : each)),
  );
}

export const pluginKindOf = (specifier: string): EndpointKind => ({
  type: specifier,
  isPlugin: true,
  options: z.unknown(),
  resolve: (options, environment) => askPlugin(environment, specifier, 'endpointType', options),
  metrics: [],
  metricsOf: ({ metrics }: PluginBehavior) => metrics,
  clients: ({ clients }: PluginBehavior) => clients,
  targets: ({ targets }: PluginBehavior) => targets,
  costMillicores: ({ costMillicores }: PluginBehavior) => costMillicores,
});

interface DeclaringGroup {
  readonly group: string;
  readonly metrics: readonly MetricDeclaration[];
}

/** Finds the metrics of a plug-in's group that another group declares differently, so that their samples could not be merged. */
export const metricConflictsOf = ({ group, metrics }: DeclaringGroup, all: readonly DeclaringGroup[]): ScenarioFinding[] =>
  metrics.flatMap(({ name, kind, unit }): ScenarioFinding[] => {
    const conflicts = (other: MetricDeclaration): boolean => other.name === name && (other.kind !== kind || other.unit !== unit);
    const other = all.find((each) => each.metrics.some(conflicts));
    if (other === undefined) return [];
    const message = `its metric ${name} is a ${kind} in ${unit}, but group ${other.group} declares it differently`;
    return [valueFinding(['groups', group, 'type'], 'QUILT_PLUGIN', message, 'rename one of the metrics')];
  });
