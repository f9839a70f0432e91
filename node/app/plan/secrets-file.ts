// Saves the secrets that an importer took out of a scenario, as a file for --env-file beside the scenario. Only its
// owner may read the file, and an existing file is never overwritten.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual, parseEnv } from 'node:util';
import { fail, ok, type Result } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';

/** `shop.yaml` has shop.secrets.env, which the console also reads. */
export const secretsFileOf = (scenarioPath: string, number = 1): string =>
  `${scenarioPath.replace(/\.ya?ml$/i, '')}.secrets${number === 1 ? '' : `-${number}`}.env`;

/** The format has no escapes. A value that no quotes can hold is left out, so that validation asks for it. */
function lineOf(name: string, value: string): string {
  const lines = ["'", '"', '`', ''].map((quote) => `${name}=${quote}${value}${quote}\n`);
  const isExact = (line: string): boolean => isDeepStrictEqual({ ...parseEnv(`${line}_=_\n`) }, { [name]: value, _: '_' });
  return lines.find(isExact) ?? `# ${name} cannot be written in this format: pass it with --variable-file\n`;
}

export function secretsFileText(secrets: Readonly<Record<string, string>>): string {
  const lines = Object.entries(secrets).map(([name, value]) => lineOf(name, value));
  return `# Recorded credentials. Keep this file out of version control.\n${lines.join('')}`;
}

/** Returns the path of the file. A file with the same contents is reused. Fails with QUILT_FILE. */
export function writeSecretsFile(scenarioPath: string, secrets: Readonly<Record<string, string>>): Result<string> {
  const text = secretsFileText(secrets);
  for (let number = 1; ; number++) {
    const path = secretsFileOf(scenarioPath, number);
    try {
      if (!existsSync(path)) writeFileSync(path, text, { flag: 'wx', mode: 0o600 });
      if (readFileSync(path, 'utf8') === text) return ok(path);
    } catch (error) {
      return fail({
        code: 'QUILT_FILE',
        file: path,
        message: `cannot be written: ${(error as Error).message}`,
        hint: 'choose another path',
      });
    }
  }
}

/** Tells the user where the values are and how to pass them. */
export function secretsNote(scenarioPath: string, path: string, names: readonly string[]): string {
  const subject = names.length === 1 ? 'is a secret variable, whose value is' : 'are secret variables, whose values are';
  const usual = secretsFileOf(scenarioPath);
  const kept = path === usual ? '' : ` (${usual} already has other values and was kept)`;
  return `${names.join(', ')} ${subject} in ${path}${kept}: pass ${shellJoin('--env-file', path)}, and keep that file out of version control`;
}
