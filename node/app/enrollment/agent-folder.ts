// The agent's folder: the host's key, the operators that the agent was last started with, and one empty file for each
// revoked key. A revocation takes precedence over `--operator`, so that restarting a service does not undo it.

import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fail, ok, type Result } from '../../base/errors.ts';
import { hostStateFolder } from '../state-folder.ts';

export const defaultAgentFolder = (): string => join(hostStateFolder(), 'agent');
export const revocationPath = (folder: string, operator: string): string => join(folder, 'revoked', operator);
export const isRevoked = (folder: string, operator: string): boolean => existsSync(revocationPath(folder, operator));

function write(folder: string, path: string, text: string): Result<null> {
  const hint = "run as the agent's user, with a --data folder that only this user can write to";
  try {
    mkdirSync(join(folder, 'revoked'), { recursive: true, mode: 0o700 });
    if ((statSync(folder).mode & 0o022) !== 0)
      return fail({ code: 'QUILT_DATA_FOLDER', message: `other users can write to ${folder}`, hint });
    writeFileSync(path, text, { mode: 0o600, flush: true });
    return ok(null);
  } catch (error) {
    return fail({ code: 'QUILT_DATA_FOLDER', message: `cannot write to ${folder}: ${(error as Error).message}`, hint });
  }
}

export const saveOperators = (folder: string, operators: readonly string[]): Result<null> =>
  write(folder, join(folder, 'operators'), operators.map((operator) => `${operator}\n`).join(''));

export const revokeOperator = (folder: string, operator: string): Result<null> => write(folder, revocationPath(folder, operator), '');

/** Returns the enrolled and the revoked keys. */
export function readOperators(folder: string): Result<string[]> {
  try {
    const enrolled = readFileSync(join(folder, 'operators'), 'utf8').split('\n').filter(Boolean);
    return ok([...new Set([...enrolled, ...readdirSync(join(folder, 'revoked'))])]);
  } catch (error) {
    const message = `${folder} is not the folder of an agent: ${(error as Error).message}`;
    return fail({ code: 'QUILT_DATA_FOLDER', message, hint: "run as the agent's user, with the agent's --data" });
  }
}
