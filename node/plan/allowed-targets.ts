// Lists the addresses that a scenario may send load to. The manifest carries the list, and nodes refuse all others (P7).

import { targetPatternOf } from '../base/host-port.ts';
import { meetingCalls, type ValidScenario } from './scenario-types.ts';

/**
 * Returns the sorted host:port and host:* patterns that a scenario may send load to, for the manifest. Addresses that
 * appear only in a meeting's provisioning response must be listed under `targets:`.
 */
export function targetsOf(scenario: ValidScenario): string[] {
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
