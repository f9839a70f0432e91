// Reads and writes the scenarios in the console's folder. Paths are untrusted and must resolve, after symbolic links,
// to a YAML file inside the folder. Listing parses files but executes nothing. A request that names a version is
// rejected if the file has changed since.

import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, realpathSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { decodeText } from '../../base/decode-text.ts';
import { fail, ok, type Problem, type Result, withFileInMessage } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { parseYaml } from '../../base/yaml/aliases.ts';
import type { ScenarioRow } from '../protocol.ts';
import { SCENARIO_LENGTH_MAX } from '../schemas/folder.ts';

const SCENARIOS_MAX = 200;
const FOLDERS = ['', 'scenarios'];

export type ScenarioFolder = ReturnType<typeof createScenarioFolder>;

const NOT_FOUND: Problem = {
  code: 'QUILT_CONSOLE_PATH',
  message: 'no such scenario',
  hint: "specify a YAML file in the console's folder",
};

/** Returns the entity tag of a text (RFC 9110, 8.8.3). */
export const scenarioEtag = (text: string): string => `"${createHash('sha256').update(text).digest('base64url').slice(0, 22)}"`;

function readText(realPath: string, path: string): Result<string> {
  const text = decodeText(readFileSync(realPath));
  return text.ok ? text : fail(...text.problems.map((problem) => withFileInMessage(path, problem)));
}

/** Returns a problem unless the file still has this version. `text` is null if the file was deleted. */
function checkVersion(version: string | undefined, path: string, text: string | null): Problem | null {
  if (version === undefined || (text !== null && scenarioEtag(text) === version)) return null;
  const message = `${path} ${text === null ? 'was deleted' : 'has changed'} since it was loaded`;
  return { code: 'QUILT_CONSOLE_CHANGED', message, hint: 'reload it, or overwrite the current file' };
}

/** `root` must be a real path, without symbolic links. */
export function createScenarioFolder(root: string) {
  const resolveInside = (path: string): string | null => {
    if (!/\.ya?ml$/.test(path) || path.includes('\0')) return null;
    const fullPath = resolve(root, path);
    const realPath = existsSync(fullPath)
      ? realpathSync(fullPath)
      : existsSync(dirname(fullPath))
        ? join(realpathSync(dirname(fullPath)), basename(fullPath))
        : null;
    return realPath?.startsWith(root + sep) ? realPath : null;
  };

  const rowOf = (path: string): ScenarioRow => {
    const row = { path, name: basename(path).replace(/\.ya?ml$/, ''), description: '', isValid: false };
    try {
      const text = readText(join(root, path), path);
      // The user learns why a file cannot be read by opening it.
      if (!text.ok) return { ...row, isValid: true };
      const { name, description, groups } = parseYaml(text.value) as Record<string, unknown>;
      return {
        ...row,
        ...(typeof name === 'string' ? { name } : {}),
        ...(typeof description === 'string' ? { description } : {}),
        isValid: typeof groups === 'object' && groups !== null,
      };
    } catch {
      return row;
    }
  };

  return {
    /** Returns the real path of a scenario, which need not exist, or null if the path is not allowed. */
    resolveInside,
    scenarios: (): readonly ScenarioRow[] =>
      FOLDERS.flatMap((name) => {
        const folderPath = join(root, name);
        if (!existsSync(folderPath) || !statSync(folderPath).isDirectory()) return [];
        return readdirSync(folderPath)
          .filter((file) => /\.ya?ml$/.test(file) && statSync(join(folderPath, file)).size <= SCENARIO_LENGTH_MAX)
          .map((file) => (name === '' ? file : `${name}/${file}`));
      })
        .sort()
        .slice(0, SCENARIOS_MAX)
        .map(rowOf)
        // Skip YAML files that are not scenarios.
        .filter(({ isValid }) => isValid),
    read(path: string): Result<string> {
      const realPath = resolveInside(path);
      if (realPath === null || !existsSync(realPath) || statSync(realPath).size > SCENARIO_LENGTH_MAX) return fail(NOT_FOUND);
      return readText(realPath, path);
    },
    /** Returns the text and the folder that its relative paths refer to. If `version` is given, the file must match it. */
    source(path: string, version?: string): Result<{ readonly text: string; readonly folder: string }> {
      const realPath = resolveInside(path);
      if (realPath === null || !existsSync(realPath)) return fail(NOT_FOUND);
      const text = readText(realPath, path);
      if (!text.ok) return text;
      const conflict = checkVersion(version, path, text.value);
      return conflict === null ? ok({ text: text.value, folder: dirname(realPath) }) : fail(conflict);
    },
    /** Writes a scenario. If `version` is given, the existing file must match it. */
    save(path: string, text: string, version?: string): Result<{ readonly command: string }> {
      const realPath = resolveInside(path);
      if (realPath === null) return fail(NOT_FOUND);
      const current = version !== undefined && existsSync(realPath) ? readText(realPath, path) : ok(null);
      if (!current.ok) return current;
      const conflict = checkVersion(version, path, current.value);
      if (conflict !== null) return fail(conflict);
      writeFileSync(`${realPath}.part`, text);
      renameSync(`${realPath}.part`, realPath);
      return ok({ command: `$EDITOR ${shellJoin(relative(root, realPath))}` });
    },
  };
}
