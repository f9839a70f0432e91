// Gives a k6 script what `k6 run` would give it: the flags, the K6_ options of the environment, and the variables that the
// script reads. It is loaded lazily, because only the operator's machine needs it.

import { dirname, relative, resolve } from 'node:path';
import { childEnvironment } from '../../adapters/environment.ts';
import { noteInput } from '../../adapters/whole-file.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { INHERITED_VARIABLES, k6ProgramIn } from '../../endpoints/k6/command.ts';
import { msOf } from '../../endpoints/k6/executors.ts';
import { OPTION_VARIABLES } from '../../endpoints/k6/flags.ts';
import { selectorOf } from '../../endpoints/k6/metrics.ts';
import type { K6Options } from '../../endpoints/k6/options.ts';
import { type Survey, surveyScript } from '../../endpoints/k6/survey.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import type { LoadTotal } from '../../scenario/total.ts';
import type { K6Flags } from '../options/k6-flags.ts';
import { readVariables, type VariableFlags } from '../options/variable-sources.ts';
import { type GeneratedScenario, k6Scenario, type ScriptRun } from './script-scenario.ts';

type Variables = Readonly<Record<string, string>>;
type Flags = K6Flags & VariableFlags & { readonly tag?: Variables };

/** k6's default, which is also that of a scenario. */
const HOOK_TIMEOUT_MS = 60_000;
/** Time for k6 to start and stop around a hook. */
const HOOK_OVERHEAD_MS = 10_000;
const ALWAYS_APPLIED = /^K6_(NO_USAGE_REPORT|NO_COLOR|AUTO_EXTENSION_RESOLUTION|BINARY_PROVISIONING)$/;

const RATE_PROBLEM: Problem = {
  code: 'QUILT_TOTAL',
  message: '--rate does not apply to a k6 script',
  hint: 'use the executor constant-arrival-rate in the script, or limit its requests with --rps',
};

const VERDICT_NOTE: Problem = {
  code: 'QUILT_K6_OPTION',
  message: 'unlike in k6, a target that does not serve the load (exit 99) or an exception (exit 116) can fail this run without a threshold',
};

/** This program's own variables hold tickets and keys. */
const systemVariables = (): Variables =>
  Object.fromEntries(
    Object.entries(childEnvironment()).flatMap(([name, value]) => (value && /^(?!QUILT_)[A-Za-z_]\w*$/.test(name) ? [[name, value]] : [])),
  );

const noteOf = (message: string, hint: string): Problem => ({ code: 'QUILT_K6_ENVIRONMENT', message, hint });

function flagsOf({ path }: ScriptRun, flags: Flags, total: LoadTotal, { options }: Survey, variables: Variables): string[] {
  const { vus = total.endpoints, duration = total.for, k6Flags = [], tag = {} } = flags;
  const config = variables.K6_CONFIG === undefined ? [] : [`--config=${variables.K6_CONFIG}`];
  const fromScript = (file: string): string => {
    noteInput(file);
    return relative(dirname(path), resolve(file));
  };
  // Outputs get the tags from the run. A build number that went through k6 would change the plan hash of every run.
  const selectedTags = Object.keys(options.thresholds ?? {}).flatMap((selector) => Object.keys(selectorOf(selector).tags));
  const tags = Object.entries(tag).filter(([name]) => selectedTags.includes(name));
  return [
    ...(vus === undefined ? [] : [`--vus=${vus}`]),
    ...(duration === undefined ? [] : [`--duration=${duration}ms`]),
    ...[...config, ...k6Flags].map((word) => word.replace(/(?<=^--config=).+/s, fromScript)),
    ...tags.map(([name, value]) => `--tag=${name}=${value}`),
  ];
}

function environmentNotes(passed: readonly string[], ignored: readonly string[], isIndirect: boolean): Problem[] {
  const notes: Problem[] = [];
  if (passed.length > 0)
    notes.push(noteOf(`the script gets ${passed.join(', ')} from your environment`, '--include-system-env-vars=false prevents that'));
  if (ignored.length > 0)
    notes.push(
      noteOf(`k6 does not get ${ignored.join(', ')} from your environment`, 'pass a setting with -e NAME, and use --out for outputs'),
    );
  if (isIndirect)
    notes.push(noteOf('the script uses __ENV indirectly, so it may read variables that are not passed on', 'pass each with -e NAME'));
  return notes;
}

export async function scenarioOfK6Script(
  run: ScriptRun,
  flags: Flags,
  extrasFolder: string | null,
  total: LoadTotal,
): Promise<Result<GeneratedScenario>> {
  if (total.rate !== undefined) return fail(RATE_PROBLEM);
  const draft = k6Scenario(run);
  if (!draft.ok) return draft;
  const given = await readVariables(flags, draft.value);
  if (!given.ok) return given;
  const includesSystem = flags.includeSystemEnvVars !== 'false';
  const system = systemVariables();
  const { K6_CONFIG: _, ...surveyed } = { ...system, ...given.value };
  const survey = surveyScript(k6ProgramIn(extrasFolder), run.path, surveyed);
  const candidates = Object.keys(system)
    .filter((name) => !run.variables.includes(name) && !INHERITED_VARIABLES.test(name))
    .sort();
  const passed = candidates.filter((name) => OPTION_VARIABLES.has(name) || (includesSystem && survey.variables.names.includes(name)));
  const ignored = candidates.filter((name) => name.startsWith('K6_') && !passed.includes(name) && !ALWAYS_APPLIED.test(name));
  const variables = Object.fromEntries(Object.entries(system).filter(([name]) => passed.includes(name)));
  const hookMs = Math.max(msOf(survey.options.setupTimeout), msOf(survey.options.teardownTimeout));
  const text = k6Scenario(
    { ...run, variables: [...run.variables, ...passed].sort() },
    flagsOf(run, flags, total, survey, { ...variables, ...given.value }),
    hookMs > HOOK_TIMEOUT_MS ? hookMs + HOOK_OVERHEAD_MS : undefined,
  );
  const notes = [...environmentNotes(passed, ignored, includesSystem && survey.variables.isIndirect), VERDICT_NOTE];
  return text.ok ? ok({ text: text.value, variables, notes }) : text;
}

/** A scenario file lists the variables of its scripts, so one that is only set in the environment does not reach them. */
export function withheldVariableNotes({ groups }: ValidScenario): Problem[] {
  const system = Object.keys(systemVariables()).filter((name) => !INHERITED_VARIABLES.test(name));
  return groups.flatMap(({ name: group, type, behavior }) => {
    if (type !== 'k6') return [];
    const { details, environment } = behavior as K6Options;
    const withheld = system.filter((name) => (OPTION_VARIABLES.has(name) || details?.variables.includes(name)) && !(name in environment));
    const message = `the script of group ${group} does not get ${withheld.sort().join(', ')} from your environment`;
    return withheld.length === 0
      ? []
      : noteOf(message, 'declare a variable for each, use it in behavior.environment, and pass it with -e NAME');
  });
}
