// Generates the scenario for a script that is run without a YAML file. The run folder saves it as a starting point.

import { basename } from 'node:path';
import { stringify } from 'yaml';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { targetPatternOf } from '../../base/host-port.ts';
import { slugify } from '../../base/slug.ts';
import { escapeReferences } from '../../plan/template.ts';

export const isScriptPath = (path: string): boolean => /\.[cm]?[jt]s$/i.test(path);

export interface ScriptRun {
  readonly path: string;
  /** The values of --target. */
  readonly targets: readonly string[];
  /** The names of the variables that the command line sets. */
  readonly variables: readonly string[];
}

export interface GeneratedScenario {
  readonly text: string;
  /** Values from the operator's environment. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly notes?: readonly Problem[];
}

export const TARGET_WITHOUT_SCRIPT: Problem = {
  code: 'QUILT_SCENARIO_FILE',
  message: '--target applies only to a script',
  hint: 'a scenario lists its addresses under targets:, which a variable and -e can change',
};

export function targetProblems({ path, targets }: ScriptRun): Problem[] {
  const code = 'QUILT_SCRIPT_TARGET';
  const hint = 'write --target URL or --target HOST:PORT, once for each address that the script uses';
  if (targets.length === 0) return [{ code, file: path, message: 'a script needs --target, which says where it may send load', hint }];
  return targets.flatMap((target) =>
    targetPatternOf(target) === null ? [{ code, message: '--target is not a valid address', hint }] : [],
  );
}

export function k6Scenario(run: ScriptRun, flags: readonly string[] = [], setupTimeoutMs?: number): Result<string> {
  const problems = targetProblems(run);
  if (problems.length > 0) return fail(...problems);
  const { path, targets, variables } = run;
  const byVariable = (entryOf: (name: string) => unknown): object | undefined =>
    variables.length === 0 ? undefined : Object.fromEntries(variables.map((name) => [name, entryOf(name)]));
  const behavior = {
    script: `./${escapeReferences(basename(path))}`,
    targets: targets.map(targetPatternOf),
    environment: byVariable((name) => `\${vars.${name}}`),
    flags: flags.length === 0 ? undefined : flags.map(escapeReferences),
  };
  const name = slugify(basename(path).replace(/\.\w+$/, '')) || 'k6';
  const setupTimeout = setupTimeoutMs && `${setupTimeoutMs}ms`;
  return ok(stringify({ name, setupTimeout, variables: byVariable(() => ({ required: true })), groups: { k6: { type: 'k6', behavior } } }));
}

/** A position in the generated text would be mistaken for one in the script. */
export function withoutGeneratedPosition(problem: Problem): Problem {
  const { line: _line, column: _column, key, ...rest } = problem;
  return key === undefined || key.startsWith('-e ') ? problem : rest;
}

/** The names of the only group and data table in the scenario of a script of ours. */
export const SCRIPT_GROUP = 'users';
export const SCRIPT_TABLE = 'rows';

/** Refers to the key in the script's `options`, instead of a position in the generated text. */
export function atOptionsKey(problem: Problem): Problem {
  const { line: _line, column: _column, key, ...rest } = problem;
  if (key === undefined || /^(-e |total\.)/.test(key)) return withoutGeneratedPosition(problem);
  const own = key.replace(new RegExp(`^groups\\.${SCRIPT_GROUP}\\.(behavior\\.)?|(?<=^data)\\.${SCRIPT_TABLE}`), '');
  return { ...rest, key: `options.${own}` };
}
