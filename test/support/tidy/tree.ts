// Rules for the source tree as a whole: folder sizes, folders that import each other, and the private words that the
// project has replaced with standard terms.

import { posix } from 'node:path';
import type { SourceFile } from './rules.ts';
import { importsOf, maskSource } from './source.ts';

/** A reader can scan about 30 file names. Past this limit, a folder needs subfolders. */
const FILES_PER_FOLDER_MAX = 33;

export function crowdedFolders(paths: readonly string[]): string[] {
  const folders = [...Map.groupBy(paths, (path) => posix.dirname(path))];
  return folders.filter(([, files]) => files.length > FILES_PER_FOLDER_MAX).map(([folder, files]) => `${folder}: ${files.length} files`);
}

/** Returns the pairs of sibling folders, at any depth, that import each other. */
export function mutualImports(files: readonly SourceFile[]): string[] {
  const edges = new Set<string>();
  for (const { path, text } of files) {
    const from = posix.dirname(path).split('/');
    for (const { specifier } of importsOf(text, maskSource(text))) {
      if (!specifier.startsWith('.')) continue;
      const to = posix.dirname(posix.join(...from, specifier)).split('/');
      const depth = from.findIndex((name, index) => name !== to[index]) + 1;
      // `node` and `bootstrap` are not compared, because bootstrap is one of the layers in layers.ts.
      if (depth > 1 && depth <= to.length) edges.add([from, to].map((names) => names.slice(0, depth).join('/')).join(' and '));
    }
  }
  const reversed = (edge: string): string => edge.split(' and ').reverse().join(' and ');
  return [...edges].filter((edge) => edge < reversed(edge) && edges.has(reversed(edge)));
}

/** Each pattern is matched against lower-case words, after identifiers are split at case changes and underscores. */
export const PRIVATE_WORDS: readonly (readonly [pattern: RegExp, standardTerm: string])[] = [
  [/\banew\b/g, 'again'],
  [/\bmishaps?\b/g, 'incident'],
  [/\bstand-ins?\b/g, 'mock'],
  [/\b(stands?|stood|standing) still\b/g, 'stalls, is paused'],
  [/\bleash(es|ed)?\b/g, 'watchdog'],
  [/\bdoz(e|es|ing)\b/g, 'sleep'],
  [/\bcanvass\w*/g, 'vote request'],
  [/\bmend(s|ed|ing)?\b/g, 'fix'],
  [/\breckon\w*/g, 'compute'],
  [/\bspoil\w*/g, 'invalidate, corrupt'],
  [/\brent(s|ed|ing)?\b/g, 'provision, launch'],
  [/\bsurroundings\b/g, 'context, network resources'],
  [/(?<!ietf-)\bwish(es|ed)?\b/g, 'request, options'],
  [/\bcomplain(s|ed|ing|t|ts)?\b/g, 'report an error'],
  [/\b(somebody|everybody|anybody|whoever)\b/g, 'the name of the subject'],
  [/\b(thrown|kept) out\b/g, 'disconnected, rejected'],
];

/** Splits identifiers into lower-case words, and keeps the line breaks. */
export const wordsOf = (text: string): string =>
  text
    .replace(/([a-z\d])([A-Z])/g, '$1 $2')
    .replaceAll('_', ' ')
    .toLowerCase();
