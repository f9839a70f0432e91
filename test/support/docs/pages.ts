// Finds the Markdown pages of the repository, so that tests do not depend on the folders of the manual.

import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { linksOf } from './docs.ts';

export const root = fileURLToPath(new URL('../../..', import.meta.url));
export const read = (path: string): string => readFileSync(join(root, path), 'utf8');

const IGNORED = new Set(['.git', 'node_modules', 'dist', 'runs', 'coverage', '.quilt']);

const pagesBelow = (folder: string): string[] =>
  readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (IGNORED.has(entry.name)) return [];
    if (entry.isDirectory()) return pagesBelow(path);
    return path.endsWith('.md') ? [path] : [];
  });

/** The paths of all pages, relative to the root. */
export const pages: readonly string[] = pagesBelow('');

/** Returns the path of the hand-written page that has this file name. */
export function guide(name: string): string {
  const path = pages.find((page) => basename(page, '.md') === name && !/\/(reference)\//.test(page));
  if (path === undefined) throw new Error(`the manual has no guide named ${name}.md`);
  return path;
}

/** Returns the files that a page links to, relative to the root. */
export const linkedFiles = (page: string): string[] => linksOf(read(page)).map((link) => join(dirname(page), link.replace(/#.*/, '')));
