// Access to the process environment. Apart from the switch for fast paths and the runner of external programs, only this
// module reads it. Callers request variables by name, so searching for these calls finds every variable in use.
// An empty variable counts as unset, because `QUILT_X= quilt-swarm run` is the shell idiom for unsetting one for a single command.

/** Returns the variable's value, or undefined if it is unset or empty. */
export function environmentVariable(name: string): string | undefined {
  const value = process.env[name];
  return value === undefined || value === '' ? undefined : value;
}

/** Returns the search path for system programs: QUILT_SYSTEM_PATH if set, otherwise `defaultPath`. */
export function systemPath(defaultPath: string): string {
  return environmentVariable('QUILT_SYSTEM_PATH') ?? defaultPath;
}

/** Returns a copy of the environment for a child process, with `additions` applied. */
export function childEnvironment(additions: Readonly<Record<string, string>> = {}): Record<string, string | undefined> {
  return { ...process.env, ...additions };
}

/** Removes a variable. Used after reading a secret, so that child processes do not inherit it. */
export function unsetVariable(name: string): void {
  delete process.env[name];
}

/**
 * Removes empty QUILT_* variables. Compose files expand an unset variable to `QUILT_NODES=`, which the flag parser
 * would treat as a value.
 */
export function unsetEmptyVariables(): void {
  for (const name of Object.keys(process.env)) if (name.startsWith('QUILT_') && process.env[name] === '') delete process.env[name];
}

/** Returns true in continuous integration, where a missing dependency is a failure instead of a skip. */
export function isCi(): boolean {
  const value = environmentVariable('CI');
  return value !== undefined && value !== 'false' && value !== '0';
}

/** Implements the NO_COLOR convention (no-color.org): any non-empty value disables color. */
export function isColorDisabled(): boolean {
  return environmentVariable('NO_COLOR') !== undefined;
}

export const SCENARIO_VARIABLE_PREFIX = 'QUILT_VAR_';
const takenVariables: Record<string, string> = {};

/** Returns the values of QUILT_VAR_NAME by NAME. They may be secrets, so the first call removes them from the environment. */
export function scenarioVariables(): Readonly<Record<string, string>> {
  for (const [name, value = ''] of Object.entries(process.env)) {
    if (!name.startsWith(SCENARIO_VARIABLE_PREFIX)) continue;
    if (value !== '') takenVariables[name.slice(SCENARIO_VARIABLE_PREFIX.length)] = value;
    delete process.env[name];
  }
  return takenVariables;
}
