// Validates the groups whose type brings its own load and thresholds, as a k6 script does (`ownTest` in api/endpoint.ts).

import type { ScenarioFinding } from '../../base/yaml/schema-problems.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';
import type { EndpointKind } from '../endpoint-kind.ts';
import type { LoadTotal } from '../total.ts';
import { keyFinding, type Mapping } from './schema.ts';

const LOAD_KEYS = ['load', 'stay', 'pause', 'perMeeting', 'meetings', 'data', 'gracefulStop'];
const HINT = 'change the options of the script, or set flags: [--vus=10, --duration=1m] in the behavior';

/** Returns the group as written, with the load of its test. `options` is undefined if the behavior is invalid. */
export function withOwnLoad(
  raw: Mapping,
  kind: EndpointKind,
  options: unknown,
  path: readonly string[],
  findings: ScenarioFinding[],
): Mapping {
  const message = `does not apply to the type ${kind.type}, whose script sets the load and the data`;
  for (const key of LOAD_KEYS) if (key in raw) findings.push(keyFinding([...path, key], 'QUILT_LOAD', message, HINT));
  const { users = 1, durationMs = 1, gracefulStopMs = 0 } = (options === undefined ? undefined : kind.ownTest?.(options)) ?? {};
  const rest = Object.fromEntries(Object.entries(raw).filter(([key]) => !LOAD_KEYS.includes(key)));
  return { ...rest, load: { endpoints: users, shape: [{ step: '100%', for: `${durationMs}ms` }] }, gracefulStop: `${gracefulStopMs}ms` };
}

export function checkOwnTotal(groups: readonly ValidGroup[], total: LoadTotal, findings: ScenarioFinding[]): void {
  const group = groups.find(({ isSegmented }) => isSegmented);
  if (group === undefined || Object.values(total).every((value) => value === undefined)) return;
  const message = `(--users, --rate, --for) cannot change group ${group.name}, whose script sets the load`;
  findings.push(keyFinding(['total'], 'QUILT_TOTAL', message, HINT));
}

/** Each threshold selects its own group. Its text says so if there are others. */
export function ownThresholds(groups: readonly ValidGroup[], kinds: readonly EndpointKind[]): Threshold[] {
  return groups.flatMap(({ name, type, behavior }) => {
    const thresholds = kinds.find((kind) => kind.type === type)?.ownTest?.(behavior).thresholds ?? [];
    if (groups.length === 1) return thresholds;
    return thresholds.map((each) => ({ ...each, tags: { ...each.tags, group: name }, selectorText: `${each.selectorText} of ${name}` }));
  });
}
