// Tells the name of a plug-in from that of a built-in type. A plug-in is named by its path or by its npm package.

import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

/** Any other name is a package only if it is installed, so that a misspelled built-in name still gets a suggestion. */
export const isPathOrScopedName = (name: string): boolean => /^(\.{0,2}\/|@[\w.-]+\/)/.test(name);

export const isPackageName = (name: string): boolean => /^[a-z\d][\w.-]*(\/\w[\w.-]*)*$/.test(name);

/** Returns whether `name` can be imported from `folder`. The caller gives built-in names precedence. */
export function isPluginName(name: string, folder: string): boolean {
  if (isPathOrScopedName(name)) return true;
  if (!isPackageName(name)) return false;
  for (let path = resolve(folder); ; path = dirname(path)) {
    if (existsSync(join(path, 'node_modules', name.replace(/\/.*/, ''), 'package.json'))) return true;
    if (path === dirname(path)) return false;
  }
}
