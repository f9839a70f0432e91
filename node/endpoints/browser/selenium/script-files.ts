// Finds the source files that a Selenium script needs from the scenario's folder, such as its page objects or the script
// behind a shell wrapper. Patterns are enough for that, because a name counts only if such a file exists.

import { posix } from 'node:path';
import type { ValidationEnvironment } from '../../../api/endpoint.ts';

/** Data files are left out, so that a mere mention does not send credentials or large outputs to every node. */
const SOURCE_FILE = /\.([cm]?[jt]s|py|rb|sh)$/;
/** A leading variable or substitution, as in "$DIR/join.py", usually stands for the script's folder. */
const WORD = /(?:\$\w+)?\/?([\w.-][\w./-]*)/g;
const RELATIVE_IMPORT = /\b(?:(?:require|import|from)[ (]*['"](?=\.)|require_relative[ (]*['"])([^'"\n]+)/g;
const IMPORT_SUFFIXES = ['', '.js', '.ts', '.json', '.rb', '/index.js', '/index.ts'];
const PYTHON_IMPORT = /^[ \t]*(?:from +(\.*)([\w.]*) +)?import +(\([^)]*|.*)/gm;
const PYTHON_MODULE_ARGUMENT = / -m +(?:unittest +(?:-\w+ +)*)?([\w.]+)/g;

/** Importing `a.b` also runs the package `a`. */
function pythonFiles(module: string, folder = '.'): string[] {
  const parts = module.split('.').filter((part) => part !== '');
  const stems = parts.map((_, index) => posix.join(folder, ...parts.slice(0, index + 1)));
  return stems.flatMap((stem) => [`${stem}.py`, `${stem}/__init__.py`, `${stem}/__main__.py`]);
}

function* namesIn(text: string, isPython: boolean): Generator<string> {
  for (const [, word = ''] of text.matchAll(WORD)) if (SOURCE_FILE.test(word)) yield word;
  for (const [, path] of text.matchAll(RELATIVE_IMPORT)) yield* IMPORT_SUFFIXES.map((suffix) => path + suffix);
  for (const [, module = ''] of text.matchAll(PYTHON_MODULE_ARGUMENT)) yield* pythonFiles(module);
  if (!isPython) return;
  // pytest loads these without an import.
  yield* ['conftest.py', '__init__.py'];
  for (const [, dots = '', module = '', names = ''] of text.matchAll(PYTHON_IMPORT))
    for (const name of names.match(/[\w.]+/g) ?? ['']) yield* pythonFiles(`${module}.${name}`, '../'.repeat(dots.slice(1).length));
}

const foldersAbove = (path: string): string[] => (path === '.' ? [] : [posix.dirname(path), ...foldersAbove(posix.dirname(path))]);

/** Reads each of those files, which registers it to be sent to the nodes. Returns the paths that it has tried. */
export function registerScriptFiles(command: readonly string[], environment: Pick<ValidationEnvironment, 'read'>): string[] {
  const [program = ''] = command;
  // The loop also visits the paths that it adds.
  const paths = new Set([program, ...namesIn(command.join(' '), false)].map(posix.normalize));
  for (const path of paths) {
    // The folders of --with are sent whole.
    if (/^(\.\.|extras|)\//.test(path)) continue;
    const bytes = environment.read(`./${path}`);
    if (!bytes.ok || bytes.value.includes(0)) continue;
    for (const name of namesIn(new TextDecoder().decode(bytes.value), path.endsWith('.py')))
      for (const folder of foldersAbove(path)) paths.add(posix.join(folder, name));
  }
  return [...paths].filter((path) => !posix.isAbsolute(path));
}
