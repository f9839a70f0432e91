// Builds the console's web page (node/console/page) with Vite. `npm run build` runs it with the bundles, and
// `quilt-swarm console` runs it on demand when started from the sources. The built page loads no external resources.

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Plugin } from 'vite';

const configPath = fileURLToPath(new URL('../node/console/vite.config.ts', import.meta.url));

export async function buildPage(outFolder: string, plugins: Plugin[] = []): Promise<void> {
  // Vite would resolve a relative folder against the page's root.
  await build({ configFile: configPath, plugins, logLevel: 'warn', build: { outDir: resolve(outFolder), emptyOutDir: true } });
  if (!existsSync(join(outFolder, 'index.html'))) throw new Error(`the page was not built into ${outFolder}`);
}

if (import.meta.main) await buildPage(process.argv[2] ?? fileURLToPath(new URL('../dist/console', import.meta.url)));
