// Finds out what the generated scenario of a k6 script must provide. The script's init code runs once on the operator's
// machine with the whole environment, as in plain k6. Only the variables that it reads become part of the run.

import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { SURVIVES_HANGUP } from '../../base/programs/hangup.ts';
import { type ArchiveOptions, metadataOf, sourceTextsOf } from './archive.ts';
import { CALL_LIMITS, k6Environment, LOG_FLAGS } from './command.ts';
import { parseLogLines } from './log.ts';
import { type VariableUse, variablesIn } from './source-scan.ts';

export interface Survey {
  readonly variables: VariableUse;
  readonly options: ArchiveOptions;
}

const READ_PREFIX = 'quilt-swarm reads ';

/** Logs the names that the init code reads. A script that copies or lists all variables has not asked for any of them. */
const OBSERVER_SOURCE = `
let listed = new Set();
globalThis.__ENV = new Proxy(__ENV, {
  ownKeys: (values) => [...(listed = new Set(Object.keys(values)))],
  get(values, name) {
    if (!listed.delete(name)) console.log('${READ_PREFIX}' + String(name));
    return values[name];
  },
});`;

/** The result is incomplete if the script has an error, which the validation of the scenario then reports. */
export function surveyScript(program: string, path: string, environment: Readonly<Record<string, string>>): Survey {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quilt-k6-'));
  const observerPath = join(folder.path, 'observer.js');
  writeFileSync(observerPath, OBSERVER_SOURCE);
  const [observer, script] = [observerPath, resolve(path)].map((file) => JSON.stringify(pathToFileURL(file)));
  const input = `import ${observer}; export * from ${script}; export default function () {}`;
  const args = ['archive', '--include-system-env-vars', '--exclude-env-vars', '--archive-out=-', ...LOG_FLAGS, '-'];
  const { status, stdout, stderr } = spawnSync(program, args, {
    ...SURVIVES_HANGUP,
    cwd: dirname(path),
    env: k6Environment(environment),
    input,
    ...CALL_LIMITS,
  });
  const observed = parseLogLines(stderr).flatMap(({ msg }) => (msg.startsWith(READ_PREFIX) ? msg.slice(READ_PREFIX.length) : []));
  const sources = status === 0 ? sourceTextsOf(stdout) : [readFileSync(path, 'latin1')];
  const { names, isIndirect } = variablesIn(sources.filter((source) => source !== OBSERVER_SOURCE));
  return { variables: { names: [...names, ...observed], isIndirect }, options: status === 0 ? metadataOf(stdout).options : {} };
}
