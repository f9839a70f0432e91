// Imports a plug-in that runs on the machine where it is named: a scout's fault, an output or a metric source. Node loads
// the file itself, so no compiler is needed, and `quilt-swarm/plugin` resolves to this program's own module.

import { registerHooks } from 'node:module';
import { join, relative, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { noteInput } from '../../adapters/whole-file.ts';
import * as pluginApi from '../../api/plugin.ts';
import { type PluginExports, pluginOf, pluginProblem } from '../../api/plugin-exports.ts';
import { PROVIDED_MODULES_KEY, type ProvidedModules } from '../../api/user-code.ts';
import { fail, type Result } from '../../base/errors.ts';

const API_NAME = 'quilt-swarm/plugin';
/** No such file exists. It is a CommonJS module, so that both `import` and `require` can load it. */
const API_URL = new URL('quilt-swarm-plugin.cjs', import.meta.url).href;
const API_SOURCE = Object.keys(pluginApi)
  .map((name) => `exports.${name} = globalThis[Symbol.for('${PROVIDED_MODULES_KEY}')]['${API_NAME}'].${name};`)
  .join('\n');

/** Returns the innermost position of an error in a file other than this program's. */
function positionOf(error: unknown): string {
  const ownFolder = new URL(import.meta.url.endsWith('.ts') ? '../../' : './', import.meta.url).href;
  const frames = [...(error instanceof Error ? (error.stack ?? '') : '').matchAll(/(file:\/\/[^\s()]+?)((?::\d+)+)\)?$/gm)];
  const [, url, position] = frames.find(([frame]) => !frame.startsWith(ownFolder)) ?? [];
  return url === undefined ? '' : ` (${relative('.', fileURLToPath(url))}${position})`;
}

export const describePluginError = (error: unknown): string =>
  `${(error instanceof Error ? error.message : String(error)).replace(/\n.*/s, '')}${positionOf(error)}`;

async function importFrom(folder: string, specifier: string): Promise<Record<string, unknown>> {
  const globals = globalThis as Record<symbol, ProvidedModules | undefined>;
  const key = Symbol.for(PROVIDED_MODULES_KEY);
  globals[key] = { ...globals[key], [API_NAME]: pluginApi };
  const hooks = registerHooks({
    resolve(name, context, next) {
      if (name === API_NAME) return { url: API_URL, shortCircuit: true };
      const isPlugin = name === specifier && context.parentURL === import.meta.url;
      const resolved = next(name, isPlugin ? { ...context, parentURL: pathToFileURL(join(resolve(folder), '/')).href } : context);
      if (resolved.url.startsWith('file:')) noteInput(fileURLToPath(resolved.url));
      // As in a compiled plug-in, a .ts file is an ES module whatever the nearest package.json says.
      return resolved.url.endsWith('.ts') ? { ...resolved, format: 'module-typescript' } : resolved;
    },
    load: (url, context, next) => (url === API_URL ? { format: 'commonjs', source: API_SOURCE, shortCircuit: true } : next(url, context)),
  });
  try {
    return await import(specifier);
  } finally {
    hooks.deregister();
  }
}

/** `specifier` is a path relative to `folder`, or a package that is installed there. Import one plug-in at a time. */
export async function importPlugin<Key extends keyof PluginExports>(
  specifier: string,
  folder: string,
  key: Key,
  takenNames: readonly string[],
): Promise<Result<PluginExports[Key]>> {
  try {
    const plugin = pluginOf(await importFrom(folder, specifier), key, takenNames);
    return plugin.ok ? plugin : fail(...plugin.problems.map((problem) => ({ ...problem, message: `${specifier}: ${problem.message}` })));
  } catch (error) {
    return fail(pluginProblem(`${specifier} could not be loaded: ${describePluginError(error)}`));
  }
}
