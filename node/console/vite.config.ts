// Builds the console page into dist/console for `npm run build`, with no external resources and no inline scripts or
// styles. The editor is a separate, lazily loaded chunk.

import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vite';

export default defineConfig({
  root: fileURLToPath(new URL('page', import.meta.url)),
  base: '/',
  publicDir: false,
  // By default, NODE_ENV selects a development build, which contains the path of each source file.
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact', development: false } },
  build: {
    outDir: fileURLToPath(new URL('../../dist/console', import.meta.url)),
    emptyOutDir: true,
    target: 'es2023',
    assetsInlineLimit: 0,
    // The polyfill would need an inline script, which the CSP forbids.
    modulePreload: { polyfill: false },
    reportCompressedSize: true,
    chunkSizeWarningLimit: 700,
    // On a busy machine, this advice to plug-in authors would appear during a user's installation.
    rolldownOptions: { checks: { bundlerTimings: false } },
  },
});
