// Finds import cycles between files, including type-only imports. Each cycle is a strongly connected component of the
// import graph (Tarjan, "Depth-first search and linear graph algorithms", 1972). A file that imports itself is ignored.

import { posix } from 'node:path';
import type { SourceFile } from './rules.ts';
import { importsOf, maskSource } from './source.ts';

/** Returns the sorted paths of each component that has more than one file. */
export function importCycles(files: readonly SourceFile[]): string[][] {
  const importedBy = new Map(
    files.map(({ path, text }) => {
      const specifiers = importsOf(text, maskSource(text)).map(({ specifier }) => specifier);
      return [path, specifiers.filter((each) => each.startsWith('.')).map((each) => posix.join(posix.dirname(path), each))];
    }),
  );
  const indexOf = new Map<string, number>();
  const lowest = new Map<string, number>();
  const stack: string[] = [];
  const found: string[][] = [];
  const visit = (path: string): number => {
    const index = indexOf.size;
    indexOf.set(path, index);
    stack.push(path);
    let low = index;
    for (const next of importedBy.get(path) ?? []) {
      if (!importedBy.has(next)) continue;
      if (!indexOf.has(next)) low = Math.min(low, visit(next));
      else if (stack.includes(next)) low = Math.min(low, lowest.get(next) ?? indexOf.get(next) ?? low);
    }
    lowest.set(path, low);
    if (low === index) {
      const group = stack.splice(stack.indexOf(path));
      if (group.length > 1) found.push(group.sort());
    }
    return low;
  };
  for (const path of importedBy.keys()) if (!indexOf.has(path)) visit(path);
  return found.sort((a, b) => b.length - a.length);
}
