// Validates and prepares a run before anything starts: the scenario and its files, its plan, the bundle, and the target
// host names. All problems are reported together (exit 104).

import { unresolvedHosts } from '../../adapters/name-lookup.ts';
import { err } from '../../adapters/terminal.ts';
import { assert } from '../../base/assert.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { hostOf } from '../../base/host-port.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import type { EnrolledHosts } from '../../core/messages.ts';
import { targetsOf } from '../../plan/allowed-targets.ts';
import { makePlan, withoutRows } from '../../plan/plan.ts';
import type { Plan } from '../../plan/plan-types.ts';
import { type CommandSettings, commandSettingsOf } from '../../plan/run-settings.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import type { ScenarioWithTypes } from '../../runtime/load-run.ts';
import { encodeBundle, packBundle } from '../../runtime/scenario-bundle.ts';
import { isAddress, type QuickInit } from '../../scenario/quick.ts';
import { redactProblems } from '../../scenario/secrets.ts';
import type { ScenarioNeeds } from '../needs/types.ts';
import { type AssumeFlags, withAssumptions } from '../options/assume-option.ts';
import type { Extras } from '../options/extras.ts';
import type { K6Flags } from '../options/k6-flags.ts';
import { hideSecretArguments } from '../options/secret-arguments.ts';
import type { VariableFlags } from '../options/variable-sources.ts';
import { type LoadLocation, readScenarioFile } from '../plan/read-scenario.ts';
import type { WriteK6Summaries } from './k6-summaries.ts';

export interface PreparedRun {
  readonly scenario: ValidScenario;
  readonly text: string;
  readonly plan: Plan;
  /** Indexes of the targets whose names this machine cannot resolve. */
  readonly unresolvedTargets?: readonly number[];
  /** Set once the enrolled hosts have been contacted. */
  readonly enrolledHosts?: EnrolledHosts | undefined;
  /** Names of the variables whose values were given, from any source. */
  readonly givenVariables: readonly string[];
  /**
   * Returns the encoded bundle, for a node that stores it on disk. Can be called only once, to release the memory,
   * because it may contain all of the scenario's data.
   */
  readonly takeBundle: () => Uint8Array;
  /** Set if other machines generate the load. */
  readonly needs?: ScenarioNeeds | undefined;
  readonly writeK6Summaries?: WriteK6Summaries | undefined;
}

type StringRecord = Readonly<Record<string, string>>;

/** The flags that modify the scenario. */
export interface ScenarioFlags extends AssumeFlags, VariableFlags, K6Flags, LoadLocation, CommandSettings {
  readonly tag: StringRecord;
  readonly target?: readonly string[] | undefined;
  readonly users?: number | undefined;
  readonly meetings?: number | undefined;
  readonly rate?: number | undefined;
  readonly for?: number | undefined;
  readonly only?: QuickInit['only'];
}

export async function prepareRun(file: string, flags: ScenarioFlags, extras: Extras | null = null): Promise<Result<PreparedRun>> {
  const { tag: tags, users: endpoints, meetings, rate, for: forMs, only } = flags;
  const total = { endpoints, meetings, rate, for: forMs, only };
  const read = await readScenarioFile(file, { ...flags, mayContactTarget: true }, extras?.folder ?? null, total);
  const parsed = read.ok ? withAssumptions(read.value, flags) : read;
  return parsed.ok ? prepareParsedRun(file, parsed.value, tags, extras, flags) : parsed;
}

interface ParsedScenarioFile extends Pick<PreparedRun, 'scenario' | 'text'>, Pick<ScenarioWithTypes, 'built'> {
  readonly name: string;
  readonly variables: StringRecord;
}

/** Prepares a scenario that has already been read. */
export async function prepareParsedRun(
  file: string,
  parsed: ParsedScenarioFile,
  tags: StringRecord,
  extras: Extras | null,
  flags: LoadLocation & CommandSettings = {},
): Promise<Result<PreparedRun>> {
  const { scenario, text, name, variables } = parsed;
  hideSecretArguments(scenario.secrets);
  const hosts = targetsOf(scenario).map(hostOf);
  const unresolved = await unresolvedHosts(hosts);
  const lookupProblems = [...unresolved].map(
    ([host, reason]): Problem => ({
      code: 'QUILT_TARGET_UNRESOLVED',
      file,
      message: `target ${host} does not resolve: ${reason}`,
      hint: 'correct it, or set another target with -e',
    }),
  );
  const problems = flags.isLoadRemote ? [] : lookupProblems;
  const bundle = packBundle({
    scenarioPath: isAddress(file) ? name : file,
    scenarioText: text,
    variables,
    tags,
    paths: scenario.files,
    built: parsed.built,
    extras: (extras?.parts ?? []).map(({ name }) => name),
  });
  if (!bundle.ok) problems.push(...bundle.problems);
  if (problems.length > 0 || !bundle.ok) return fail(...redactProblems(problems, scenario.secrets.values));
  for (const { message } of redactProblems(lookupProblems, scenario.secrets.values))
    err(`warning: on this machine, ${sanitizeLine(message)}; the run starts only if a load machine resolves it`);
  const hasK6Group = scenario.groups.some(({ type }) => type === 'k6');
  const summaries = hasK6Group ? (await import('./k6-summaries.ts')).openK6Summaries(parsed, extras?.folder ?? null) : ok(undefined);
  if (!summaries.ok) return summaries;
  const collector = flags.isLoadRemote ? await import('../needs/scenario-needs.ts') : undefined;
  const needs = await collector?.scenarioNeeds(file, parsed, extras?.folder ?? null);
  let bytes: Uint8Array | null = encodeBundle({
    ...bundle.value,
    ...commandSettingsOf({ ...flags, isUrl: isAddress(file) || undefined }),
    ...(extras?.archives && { extras: extras.archives }),
  });
  const takeBundle = (): Uint8Array => {
    assert(bytes !== null, 'a bundle can be taken only once');
    const taken = bytes;
    bytes = null;
    return taken;
  };
  return ok({
    scenario: withoutRows(scenario),
    text,
    plan: makePlan(scenario),
    unresolvedTargets: hosts.flatMap((host, index) => (unresolved.has(host) ? index : [])),
    givenVariables: Object.keys(variables),
    takeBundle,
    needs,
    writeK6Summaries: summaries.value,
  });
}
