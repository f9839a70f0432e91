// Records which files the bundlers read and what each imports. The notices and the SBOM are generated from this record,
// so they describe what was built and not what package.json declares.

import { resolve } from 'node:path';
import type { Plugin as EsbuildPlugin } from 'esbuild';
import type { Plugin as VitePlugin } from 'vite';

/** Pairs of absolute paths. */
export type ModuleGraph = (readonly [importer: string, imported: string])[];

export const recordEsbuildInputs = (graph: ModuleGraph): EsbuildPlugin => ({
  name: 'record-inputs',
  setup({ initialOptions, onEnd }) {
    initialOptions.metafile = true;
    const absolute = (path: string): string => resolve(initialOptions.absWorkingDir ?? '', path);
    onEnd(({ metafile }) => {
      for (const [importer, { imports }] of Object.entries(metafile?.inputs ?? {})) {
        for (const { path, external } of imports) if (!external) graph.push([absolute(importer), absolute(path)]);
      }
    });
  },
});

export const recordViteInputs = (graph: ModuleGraph): VitePlugin => ({
  name: 'record-inputs',
  generateBundle() {
    for (const importer of this.getModuleIds()) {
      const { importedIds = [], dynamicallyImportedIds = [] } = this.getModuleInfo(importer) ?? {};
      for (const imported of [...importedIds, ...dynamicallyImportedIds]) graph.push([importer, imported]);
    }
  },
});
