// Names by which one threshold covers all who dial in, whatever they dial with: `call_mos` is `sip_mos` and `h323_mos`
// together. Nothing is recorded under them; the samples are merged when a threshold asks.

import type { MetricDeclaration } from './stats-types.ts';

/** `call_mos` of `sip_mos`, `call_setup` of `h323_call_setup`; null for the metrics of other types. */
export function callNameOf(metric: string): string | null {
  const rest = /^(?:sip|h323)_(.+)$/.exec(metric)?.[1];
  if (rest === undefined) return null;
  return rest.startsWith('call') ? rest : `call_${rest}`;
}

/** What a threshold on `name` is about. A scenario's own metric of that name comes first. */
export function metricsNamed(name: string, declared: readonly MetricDeclaration[]): MetricDeclaration[] {
  const own = declared.find((each) => each.name === name);
  return own === undefined ? declared.filter((each) => callNameOf(each.name) === name) : [own];
}

/** The names under which its samples are recorded; also of a metric that no type declares. */
export const recordedNames = (name: string, declared: readonly MetricDeclaration[]): string[] => [
  name,
  ...metricsNamed(name, declared).map((each) => each.name),
];
