// Opens the user's code as the nodes receive it, compiled or not, and lists what it takes from its machine, with the
// positions in the author's own files.

import { SourceMap } from 'node:module';
import { posix } from 'node:path';
import type { Result } from '../../base/errors.ts';
import { readsOfShell } from './shell-reads.ts';
import { readsOfJavaScript, readsOfOtherLanguage } from './source-reads.ts';
import type { SourceRead } from './types.ts';

export interface CodeRead extends Pick<SourceRead, 'kind' | 'name'> {
  /** `FILE:LINE`, relative to the scenario. */
  readonly position: string;
}

/** The declaration of a script's `options`, as esbuild writes it. */
const OPTIONS = /^var options = [\s\S]*?;$(?=\n\S)/m;

function lineAndColumn(text: string, offset: number): [line: number, column: number] {
  const lines = text.slice(0, offset).split('\n');
  return [lines.length - 1, lines.at(-1)?.length ?? 0];
}

function readsOfCompiled(compiled: string, sourceMap: SourceMap): CodeRead[] {
  // The operator's machine evaluates `options`, and their values reach the nodes.
  const usesOptionsOnNodes = /\boptions\??[.[]/.test(compiled.split('\n// ').filter(isOwnSection).join());
  const code = usesOptionsOnNodes ? compiled : compiled.replace(OPTIONS, (text) => text.replace(/[^\n]/g, ' '));
  const positionAt = (offset: number): string => {
    const origin = sourceMap.findEntry(...lineAndColumn(code, offset));
    return 'originalSource' in origin ? `${origin.originalSource}:${origin.originalLine + 1}` : '';
  };
  const reads = readsOfJavaScript(code, (offset) => isOwnSection(positionAt(offset)));
  return reads.map(({ kind, name, offset }) => ({ kind, name, position: positionAt(offset) }));
}

/** Takes text that begins with the path of a bundled file. */
const isOwnSection = (text: string): boolean => text !== '' && !/^(.*\/)?node_modules\/|^quilt-\w+:/.test(text);

/** Returns the program that the first line of a script names, as in `#!/usr/bin/env python3`. */
export const interpreterOf = (text: string): string | undefined => /^#! *(?:\S*\/env +(?:-\S+ +|\w+=\S* +)*)?(\S+)/.exec(text)?.[1];

/** A file that is missing, binary or only data yields nothing. */
export function codeReads(path: string, read: (path: string) => Result<Uint8Array>): CodeRead[] {
  const textOf = (file: string): string => {
    const bytes = read(file);
    return bytes.ok && !bytes.value.includes(0) ? new TextDecoder().decode(bytes.value) : '';
  };
  const text = textOf(path);
  if (posix.basename(path).startsWith('.quilt-derived-')) return readsOfCompiled(text, new SourceMap(JSON.parse(textOf(`${path}.map`))));
  const language = posix.basename(interpreterOf(text) ?? '') || posix.extname(path).slice(1);
  if (/^(|json|xml|csv|ya?ml|txt|md|html)$/.test(language)) return [];
  const readsOfOther = /sh$/.test(language) ? readsOfShell : readsOfOtherLanguage;
  const reads = /^([cm]?[jt]s|node)$/.test(language) ? readsOfJavaScript(text) : readsOfOther(text);
  return reads.map(({ kind, name, offset }) => ({
    kind,
    name,
    position: `${posix.normalize(path)}:${lineAndColumn(text, offset)[0] + 1}`,
  }));
}
