// Everything that can be wrong with a run, found before anything starts: the scenario and what it refers to, its
// expansion, the bundle, the hosts that it names. All problems are shown at once (exit 104).

import { isAddress } from '../../../scenarios/quick.ts';
import { unresolvedHosts } from '../../adapters/name-lookup.ts';
import { assert } from '../../base/assert.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { hostOf, targetsOf } from '../../base/host-port.ts';
import { makePlan, withoutRows } from '../../plan/plan.ts';
import type { Plan } from '../../plan/plan-types.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { encodeBundle, packBundle } from '../../runtime/bundle.ts';
import type { Extras } from './extras.ts';
import { readScenarioFile } from './read-scenario.ts';

export interface PreparedRun {
  readonly scenario: ValidScenario;
  readonly text: string;
  readonly plan: Plan;
  /** Encoded, for a node that keeps it on disk. Once: it may be as large as all data of the scenario. */
  readonly takeBundle: () => Uint8Array;
}

type Texts = Readonly<Record<string, string>>;

/** What of the flags changes the scenario. */
export interface ScenarioFlags {
  readonly variable: Texts;
  readonly tag: Texts;
  readonly users?: number | undefined;
  readonly rate?: number | undefined;
  readonly for?: number | undefined;
}

export async function prepareRun(file: string, flags: ScenarioFlags, extras: Extras | null = null): Promise<Result<PreparedRun>> {
  const { variable, tag: tags, users: endpoints, rate, for: forMs } = flags;
  const read = await readScenarioFile(file, variable, extras?.folder ?? null, { endpoints, rate, for: forMs });
  if (!read.ok) return read;
  const { scenario, text, name, variables } = read.value;
  const problems: Problem[] = [];
  for (const [host, reason] of await unresolvedHosts(targetsOf(scenario).map(hostOf))) {
    problems.push({
      code: 'QUILT_TARGET_UNRESOLVED',
      file,
      message: `target ${host} does not resolve: ${reason}`,
      hint: 'correct it, or give another with -e',
    });
  }
  const bundle = packBundle({
    scenarioPath: isAddress(file) ? name : file,
    scenarioText: text,
    variables,
    tags,
    paths: scenario.files,
    extras: (extras?.parts ?? []).map(({ name }) => name),
  });
  if (!bundle.ok) problems.push(...bundle.problems);
  if (problems.length > 0 || !bundle.ok) return fail(...problems);
  let bytes: Uint8Array | null = encodeBundle(bundle.value);
  const takeBundle = (): Uint8Array => {
    assert(bytes !== null, 'a bundle is taken once');
    const taken = bytes;
    bytes = null;
    return taken;
  };
  return ok({ scenario: withoutRows(scenario), text, plan: makePlan(scenario), takeBundle });
}
