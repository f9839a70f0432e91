// Lists the addresses that a scenario may send load to. The manifest carries the list, and nodes refuse all others (P7).

import { targetPatternOf } from '../base/host-port.ts';
import { createRedactor } from '../base/redactor.ts';
import { meetingCalls, type ValidScenario } from './scenario-types.ts';

/**
 * Returns the sorted host:port and host:* patterns that a scenario may send load to, for the manifest. Addresses that
 * appear only in a meeting's provisioning response must be listed under `targets:`.
 */
export function targetsOf(scenario: Omit<ValidScenario, 'secrets'>): string[] {
  const texts = [
    ...Object.values(scenario.targets),
    ...[...scenario.groups, scenario.setup, scenario.teardown].flatMap((part) => part?.targets ?? []),
  ];
  for (const request of [scenario.meetings?.provision, scenario.meetings?.teardown].flatMap(meetingCalls))
    texts.push(request.url, request.proxy ?? '');
  const found = new Set<string>();
  for (const text of texts) {
    const pattern = targetPatternOf(text);
    if (pattern !== null) found.add(pattern);
  }
  return [...found].sort();
}

/** A host name can contain a secret, and the manifest is part of the log, which reaches scouts and the artifact store. */
export const maskedTargetsOf = (scenario: ValidScenario): string[] =>
  targetsOf(scenario).map(createRedactor(scenario.secrets.values).values);

/** Restores the patterns of a manifest from the scenario, whose bundle the manifest's signature also covers. */
export function unmaskedTargets(patterns: readonly string[], scenario: ValidScenario): string[] {
  const byMasked = Map.groupBy(targetsOf(scenario), createRedactor(scenario.secrets.values).values);
  return [...new Set(patterns)].flatMap((pattern) => byMasked.get(pattern) ?? pattern);
}
