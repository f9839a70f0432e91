// Resolves the imports of this repository's sources in the tests that run without Vite. Vitest's own hook sends a message to
// its main process for each import, and Node reads package.json for each, which together cost more than compiling the modules.
// This hook is registered later, so it runs first. Vitest's watch mode therefore sees only changes of the test files.

import { existsSync, readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';

const root = new URL('../..', import.meta.url).href;
const packages = `${root}node_modules/`;
const examples = `${root}scenarios/`;
const RELATIVE_SOURCE = /^\.\.?\/.*\.ts$/;

/** The examples import this package by its name. They get the sources, instead of a build that may be missing or stale. */
const entryPoints: Record<string, string[]> = JSON.parse(readFileSync(new URL('tsconfig.json', root), 'utf8')).compilerOptions.paths;
const knownUrls = new Set<string>();

/** Returns undefined for anything but an existing TypeScript file, so that Node reports a missing one as usual. */
function sourceUrlOf(specifier: string, parentUrl: string): string | undefined {
  const entryPoint = parentUrl.startsWith(examples) ? entryPoints[specifier]?.[0] : undefined;
  if (entryPoint !== undefined) return new URL(entryPoint, root).href;
  if (!RELATIVE_SOURCE.test(specifier)) return undefined;
  const url = new URL(specifier, parentUrl);
  if (!knownUrls.has(url.href) && !existsSync(url)) return undefined;
  knownUrls.add(url.href);
  return url.href;
}

registerHooks({
  resolve(specifier, context, nextResolve) {
    const { parentURL = '', conditions } = context;
    const isOwnImport = parentURL.startsWith(root) && !parentURL.startsWith(packages) && conditions.includes('import');
    if (!isOwnImport) return nextResolve(specifier, context);
    if (specifier.startsWith('node:')) return { url: specifier, shortCircuit: true };
    const url = sourceUrlOf(specifier, parentURL);
    return url === undefined ? nextResolve(specifier, context) : { url, format: 'module-typescript', shortCircuit: true };
  },
});
