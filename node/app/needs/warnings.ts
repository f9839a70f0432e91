// Words the needs of a scenario that no other machine meets, because nothing of this machine is sent on our own accord. The
// warnings name variables, but never their values.

import { err } from '../../adapters/terminal.ts';
import type { Problem } from '../../base/errors.ts';
import { renderProblem } from '../../base/yaml/problems.ts';
import type { GroupNeeds, ScenarioNeeds } from './types.ts';

/** `definedVariables` are those that the other machines are known to have. */
export function codeWarnings(needs: GroupNeeds, definedVariables: readonly string[] = []): Problem[] {
  const { group, variables, variableHint, files } = needs;
  const unsent = variables.filter(({ name }) => name === null || !definedVariables.includes(name));
  const descriptions = unsent.map(({ name, position, isSet }) =>
    name === null ? `variables that it does not name (${position})` : `${name} (${position}, ${isSet ? 'set' : 'not set'} on this machine)`,
  );
  const example = unsent.find(({ name }) => name !== null)?.name ?? 'NAME';
  const ofVariables: Problem = {
    code: 'QUILT_ENVIRONMENT_UNSENT',
    message: `group ${group} reads ${descriptions.join(', ')} from the environment, which launch and seed do not send to their nodes`,
    hint: `${variableHint(example)}, and pass -e ${example}; a scenario file declares it under variables:`,
  };
  const ofFiles = files.map(
    ({ name, position }): Problem => ({
      code: 'QUILT_FILE_UNSENT',
      message: `group ${group} reads the file ${name} at run time (${position}), which launch and seed do not send to their nodes`,
      hint: 'import it, or pass its content with --variable-file',
    }),
  );
  return [...(unsent.length > 0 ? [ofVariables] : []), ...ofFiles];
}

export function uncheckedWarnings({ group, uncheckedCommand }: GroupNeeds): Problem[] {
  const message = `group ${group} starts a program whose name could not be checked (${uncheckedCommand})`;
  return uncheckedCommand === undefined ? [] : [{ code: 'QUILT_PROGRAM_UNCHECKED', message, hint: 'make sure that the nodes have it' }];
}

export const hostsFileWarnings = ({ localHosts }: ScenarioNeeds): Problem[] =>
  localHosts.map((host) => ({
    code: 'QUILT_HOSTS_UNSENT',
    message: `the target ${host} is defined in this machine's /etc/hosts, so other machines may resolve it to another address`,
    hint: 'use its IP address, or a name in DNS',
  }));

export function printWarnings(warnings: readonly Problem[]): void {
  for (const warning of warnings) err(`warning: ${renderProblem(warning)}`);
}

/** For machines about which nothing is known yet, such as those that `join`. */
export function printNeeds(needs: ScenarioNeeds | undefined): void {
  if (needs === undefined) return;
  printWarnings([...needs.groups.flatMap((group) => [...codeWarnings(group), ...uncheckedWarnings(group)]), ...hostsFileWarnings(needs)]);
  printPrograms(needs);
}

export function printPrograms(needs: ScenarioNeeds): void {
  for (const { group, programs } of needs.groups.filter(({ programs }) => programs.length > 0))
    err(`note: the nodes of group ${group} need ${programs.map(({ name }) => name).join(', ')}`);
}
