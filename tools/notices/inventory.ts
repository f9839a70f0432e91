// Turns the files of a build into the list of its third-party components, with the dependencies between them.

import { join } from 'node:path';
import { nodeIdentity } from '../../bootstrap/bundle/notices.ts';
import { type Component, readPackage, readText } from './component.ts';
import { EMBEDDED } from './embedded.ts';
import type { ModuleGraph } from './module-graph.ts';

export interface Inventory {
  readonly program: Component;
  /** Sorted, so that builds are reproducible. */
  readonly components: readonly Component[];
  /** What each component imports or contains, by package URL. */
  readonly dependencies: ReadonlyMap<string, ReadonlySet<string>>;
}

/**
 * Node's license file also covers V8, OpenSSL and the other libraries in its executable. The repository has a copy, because many
 * installations of Node lack it.
 */
function nodeComponent(): Component {
  return {
    ...nodeIdentity(process.versions.node),
    license: 'MIT',
    sourceUrl: 'https://github.com/nodejs/node',
    copyright: 'Copyright Node.js contributors',
    texts: [readText(import.meta.dirname, 'licenses/node.txt')],
  };
}

export function inventoryOf(rootPath: string, graph: ModuleGraph): Inventory {
  const program = readPackage(rootPath);
  const packageInFolder = new Map<string, Component>();
  const components = new Map<string, Component>();
  const dependencies = new Map<string, Set<string>>();

  function ownerOf(path: string): Component {
    const folder = /^.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0];
    // The checkout itself may be below a folder named node_modules.
    if (folder === undefined || join(rootPath, '/').startsWith(`${folder}/`)) return program;
    const owner = packageInFolder.get(folder) ?? readPackage(folder);
    packageInFolder.set(folder, owner);
    return owner;
  }

  function add(parent: Component, child: Component): void {
    if (child === program || child.purl === parent.purl) return;
    if (!components.has(child.purl)) components.set(child.purl, child);
    dependencies.set(parent.purl, (dependencies.get(parent.purl) ?? new Set<string>()).add(child.purl));
  }

  for (const [importer, imported] of graph) add(ownerOf(importer), ownerOf(imported));
  for (const [folder, parent] of packageInFolder) {
    for (const child of EMBEDDED[parent.name]?.(folder) ?? []) add(parent, child);
  }
  add(program, nodeComponent());
  return { program, components: [...components.values()].sort((a, b) => (a.purl < b.purl ? -1 : 1)), dependencies };
}
