// Loads the fault plug-ins that a scout's own file names. They are the only user code that a scout runs: a fault from the
// swarm is a name and options, and the name only selects among the types that are loaded here.

import { dirname } from 'node:path';
import { pluginProblem } from '../../api/plugin-exports.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { suggestion } from '../../base/suggest.ts';
import type { FaultRegistry } from '../../faults/fault.ts';
import { faultTypeOfPlugin } from '../../faults/fault-plugin.ts';
import type { ScoutFile } from '../../faults/scout/scout-file.ts';
import { loadFaultTypes } from '../../runtime/registry/fault-registry.ts';
import { importPlugin } from './import-plugin.ts';

/** Returns the built-in fault types and the plug-ins of the scout file at `path`. */
export async function loadScoutFaultTypes({ plugins, allow }: ScoutFile, path = ''): Promise<Result<FaultRegistry>> {
  const types = new Map(await loadFaultTypes());
  for (const specifier of plugins) {
    const plugin = await importPlugin(specifier, dirname(path), 'faultType', [...types.keys()]);
    if (!plugin.ok) return fail(...plugin.problems.map((problem) => ({ ...problem, file: path, key: 'plugins' })));
    types.set(plugin.value.type, faultTypeOfPlugin(plugin.value));
  }
  const unknown = allow.faults === 'all' ? [] : allow.faults.filter((name) => !types.has(name));
  const problems = unknown.map((name) => pluginProblem(`${name} is not a fault type`, suggestion(name, [...types.keys()])));
  return problems.length === 0 ? ok(types) : fail(...problems.map((problem) => ({ ...problem, file: path, key: 'allow.faults' })));
}
