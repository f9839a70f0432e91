// Finds import cycles between files, including type-only imports. Each cycle is a strongly connected component of the
// import graph (Tarjan, "Depth-first search and linear graph algorithms", 1972). A file that imports itself is ignored.

import { posix } from 'node:path';
import type { SourceFile } from './rules.ts';
import { importsOf, maskSource } from './source.ts';

export function importedPaths({ path, text }: SourceFile): string[] {
  const specifiers = importsOf(text, maskSource(text)).map(({ specifier }) => specifier);
  return specifiers.filter((each) => each.startsWith('.')).map((each) => posix.join(posix.dirname(path), each));
}

/** Returns the sorted paths of each component that has more than one file. */
export function importCycles(files: readonly SourceFile[]): string[][] {
  const importsByFile = new Map(files.map((file) => [file.path, importedPaths(file)]));
  const indexOf = new Map<string, number>();
  const lowLinks = new Map<string, number>();
  const stack: string[] = [];
  const found: string[][] = [];
  const visit = (path: string): number => {
    const index = indexOf.size;
    indexOf.set(path, index);
    stack.push(path);
    let low = index;
    for (const next of importsByFile.get(path) ?? []) {
      if (!importsByFile.has(next)) continue;
      if (!indexOf.has(next)) low = Math.min(low, visit(next));
      else if (stack.includes(next)) low = Math.min(low, lowLinks.get(next) ?? indexOf.get(next) ?? low);
    }
    lowLinks.set(path, low);
    if (low === index) {
      const component = stack.splice(stack.indexOf(path));
      if (component.length > 1) found.push(component.sort());
    }
    return low;
  };
  for (const path of importsByFile.keys()) if (!indexOf.has(path)) visit(path);
  return found.sort((a, b) => b.length - a.length);
}
