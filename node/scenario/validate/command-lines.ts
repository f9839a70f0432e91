// Warns of secrets in the arguments of an external program, which every user of a load node can read in the process list.

import { createRedactor } from '../../base/redactor.ts';
import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import { namesIn } from '../../plan/substitute.ts';
import type { EndpointKind } from '../endpoint-kind.ts';
import { type FoundSecrets, isAmong } from '../secrets.ts';

export function commandLineWarnings(
  groups: readonly ValidGroup[],
  kinds: readonly EndpointKind[],
  secrets: FoundSecrets,
): ScenarioFinding[] {
  return groups.flatMap(({ name, type, behavior }) => {
    const commandLine = kinds.find((kind) => kind.type === type)?.commandLine?.(behavior);
    if (commandLine === undefined) return [];
    const redact = createRedactor(secrets.values).values;
    const holdsSecret = (text: string): boolean =>
      redact(text) !== text || namesIn(text).some((reference) => isAmong(reference, secrets.references[name]));
    return commandLine.args
      .filter(({ text }) => holdsSecret(text))
      .map(
        ({ path }): ScenarioFinding => ({
          path: ['groups', name, 'behavior', ...path],
          part: 'value',
          code: 'QUILT_SECRET_ARGUMENT',
          message: 'puts a secret on a command line, where other users of a node can read it',
          hint: commandLine.hint,
        }),
      );
  });
}
