// The examples import this package by its name. For the tests that run without Vite (test/vitest.config.ts), this resolves
// that name to the sources, as tsconfig.json does, instead of a build that may be missing or stale.

import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';

const root = new URL('../..', import.meta.url);
const examples = new URL('scenarios/', root).href;
const sources: Record<string, string[]> = JSON.parse(readFileSync(new URL('tsconfig.json', root), 'utf8')).compilerOptions.paths;

registerHooks({
  resolve(specifier, context, nextResolve) {
    const source = context.parentURL?.startsWith(examples) ? sources[specifier]?.[0] : undefined;
    return nextResolve(source === undefined ? specifier : new URL(source, root).href, context);
  },
});
