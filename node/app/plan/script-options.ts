// Generates the scenario for a script of ours from its exported `options`, which hold the keys of the scenario, of its only
// group and of that group's behavior side by side. It is loaded lazily, because only a run of a script needs it.

import { basename } from 'node:path';
import { stringify } from 'yaml';
import type { DerivedFiles } from '../../api/user-code.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { slugify } from '../../base/slug.ts';
import { nearest } from '../../base/suggest.ts';
import { otherToolKeyHint } from '../../base/yaml/schema-problems.ts';
import { descriptionOf } from '../../endpoints/script/description.ts';
import { optionsSchema } from '../../endpoints/script/options.ts';
import { escapeReferences } from '../../plan/template.ts';
import { QUICK_MS, QUICK_USERS, quickStages } from '../../scenario/quick.ts';
import { groupSchema, scenarioSchema } from '../../scenario/schema.ts';
import type { LoadTotal } from '../../scenario/total.ts';
import { isMapping, type Mapping, mappingOf } from '../../scenario/validate/schema.ts';
import { SCRIPT_GROUP, SCRIPT_TABLE, type ScriptRun, targetProblems } from './script-scenario.ts';

/** A key of several levels belongs to the first. */
const LEVELS = { scenario: scenarioSchema.shape, group: groupSchema.shape, behavior: optionsSchema.shape };
const GENERATED_KEYS = ['groups', 'type', 'behavior', 'file'];
const LEVEL_BY_KEY = new Map(
  Object.entries(LEVELS)
    .reverse()
    .flatMap(([level, shape]) => Object.keys(shape).flatMap((key) => (GENERATED_KEYS.includes(key) ? [] : [[key, level] as const]))),
);
const K6_LOAD_KEYS = ['vus', 'duration', 'stages', 'scenarios'];
/** The time limit of a fixed number of iterations, as in k6, and of one arrival. */
const ITERATIONS_LENGTH = '10m';
const ARRIVAL_STAY = '30s';

function unknownKeyProblem(file: string, key: string): Problem {
  const known = [...LEVEL_BY_KEY.keys()];
  const closest = nearest(key, known);
  const typoHint = closest === null ? 'options holds the keys of a scenario, of one group and of its behavior' : `did you mean ${closest}?`;
  const hint = K6_LOAD_KEYS.includes(key)
    ? "write load: { endpoints: 10, shape: [{ ramp: '100%', over: '10s' }, { hold: '1m' }] }, or pass --users and --for"
    : (otherToolKeyHint(key, known) ?? typoHint);
  return { code: 'QUILT_SCRIPT_OPTIONS', file, key: `options.${key}`, message: 'is not known', hint };
}

/** Each --target replaces a declared target, in order, or adds one. */
function targetsWith(declared: unknown, given: readonly string[]): unknown {
  if (given.length === 0 || (declared !== undefined && !isMapping(declared))) return declared;
  const names = Object.keys(mappingOf(declared));
  const entries = given.map((target, at) => [names[at] ?? (at === 0 ? 'service' : `service${at + 1}`), escapeReferences(target)]);
  return { ...mappingOf(declared), ...Object.fromEntries(entries) };
}

function loadOf({ load = {}, perMeeting, repeat, iterations }: Mapping, total: LoadTotal): unknown {
  if (!isMapping(load)) return load;
  const hasLevel = (load.endpoints ?? load.rate ?? perMeeting) !== undefined;
  const level = hasLevel ? {} : total.rate === undefined ? { endpoints: QUICK_USERS } : { rate: total.rate };
  const isFixedWork = (iterations !== undefined || typeof repeat === 'number') && !('rate' in { ...level, ...load });
  const { ramp, hold } = quickStages(total.for ?? QUICK_MS);
  return { ...level, shape: isFixedWork ? [{ step: '100%', for: ITERATIONS_LENGTH }] : [{ ramp: '100%', over: ramp }, { hold }], ...load };
}

export function scriptScenario(run: ScriptRun, derived: DerivedFiles, total: LoadTotal): Result<string> {
  const { path } = run;
  const file = `./${basename(path)}`;
  const compiled = derived.compile(file, 'script');
  if (!compiled.ok) return compiled;
  const options = descriptionOf(compiled.value).options ?? {};
  const unknownKeys = Object.keys(options).filter((key) => !LEVEL_BY_KEY.has(key));
  const hasAddresses = (options.targets ?? options.baseUrl ?? options.clients) !== undefined;
  const problems = unknownKeys.map((key) => unknownKeyProblem(path, key));
  if (run.targets.length > 0 || !hasAddresses) problems.push(...targetProblems(run));
  if (run.targets.length > 0 && typeof options.baseUrl === 'string' && !options.baseUrl.includes('${')) {
    const hint = 'list the address under options.targets instead, so that --target can replace it';
    problems.push({ code: 'QUILT_SCRIPT_TARGET', file: path, key: 'options.baseUrl', message: 'would override --target', hint });
  }
  if (problems.length > 0) return fail(...problems);

  const keysOf = (level: keyof typeof LEVELS): Mapping =>
    Object.fromEntries(Object.entries(options).filter(([key]) => LEVEL_BY_KEY.get(key) === level));
  const load = loadOf(options, total);
  const isArrival = mappingOf(load).rate !== undefined && options.stay === undefined;
  const group = {
    type: 'script',
    ...(options.data !== undefined && { data: SCRIPT_TABLE }),
    ...(options.meetings !== undefined && { meetings: 'round-robin' }),
    ...(isArrival && { stay: ARRIVAL_STAY }),
    ...keysOf('group'),
    load,
    behavior: {
      file: escapeReferences(file),
      ...(isArrival && { repeat: options.iterations === undefined ? 1 : undefined }),
      ...keysOf('behavior'),
    },
  };
  const givenVariables = Object.fromEntries(run.variables.map((name) => [name, { required: true }]));
  const { variables = {} } = options;
  return ok(
    stringify({
      name: slugify(basename(path).replace(/\.\w+$/, '')) || 'script',
      ...keysOf('scenario'),
      variables: isMapping(variables) ? { ...givenVariables, ...variables } : variables,
      targets: targetsWith(options.targets, run.targets),
      ...(options.data !== undefined && { data: { [SCRIPT_TABLE]: options.data } }),
      groups: { [SCRIPT_GROUP]: group },
    }),
  );
}
