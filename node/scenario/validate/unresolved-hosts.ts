// Creates problems for host names that do not resolve, located where the scenario mentions them. The caller performs
// the lookups.

import type { Problem } from '../../base/errors.ts';
import { hostOf, targetPatternOf } from '../../base/host-port.ts';
import { keyText } from '../../base/yaml/problems.ts';
import { parseYamlSource } from '../../base/yaml/source-map.ts';
import { meetingCalls, type ValidScenario } from '../../plan/scenario-types.ts';

/** `unresolved` maps each host name to the reason. */
export function unresolvedProblems(
  scenario: ValidScenario,
  text: string,
  file: string,
  unresolved: ReadonlyMap<string, string>,
): Problem[] {
  if (unresolved.size === 0) return [];
  const source = parseYamlSource(text, file);
  const references = Object.entries(scenario.targets).map(([name, url]) => ({ path: ['targets', name], url }));
  for (const call of ['provision', 'teardown'] as const) {
    const calls = scenario.meetings?.[call];
    for (const { url } of meetingCalls(calls)) references.push({ path: ['meetings', call, ...(Array.isArray(calls) ? [] : ['url'])], url });
  }
  for (const hook of ['setup', 'teardown'] as const)
    for (const url of scenario[hook]?.targets ?? []) references.push({ path: [hook], url });
  for (const group of scenario.groups) for (const url of group.targets) references.push({ path: ['groups', group.name, 'behavior'], url });
  const seen = new Set<string>();
  return references.flatMap(({ path, url }): Problem[] => {
    const hostPort = targetPatternOf(url);
    const host = hostPort === null ? '' : hostOf(hostPort);
    const reason = unresolved.get(host);
    if (reason === undefined || seen.has(host)) return [];
    seen.add(host);
    const position = source.ok ? source.value.positionOf(path, 'value') : {};
    const hint =
      'check the spelling, or that this machine is on the right network; with seed and launch, only the load machines must resolve it';
    const message = `the host ${host} does not resolve: ${reason}`;
    return [{ code: 'QUILT_TARGET_UNRESOLVED', file, ...position, key: keyText(path), message, hint }];
  });
}
