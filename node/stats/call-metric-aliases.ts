// Protocol-independent aliases for call metrics, so that one threshold covers all callers: `call_mos` merges `sip_mos`
// and `h323_mos`. Nothing is recorded under an alias; the samples are merged when a threshold is evaluated.

import type { MetricDeclaration } from './stats-types.ts';

/** Maps `sip_mos` to `call_mos` and `h323_call_setup` to `call_setup`. Returns null for the metrics of other types. */
export function callAliasOf(metric: string): string | null {
  const rest = /^(?:sip|h323)_(.+)$/.exec(metric)?.[1];
  if (rest === undefined) return null;
  return rest.startsWith('call') ? rest : `call_${rest}`;
}

/** Returns the metrics that a threshold on `name` covers. A metric that has exactly this name takes precedence over the alias. */
export function metricsNamed(name: string, declared: readonly MetricDeclaration[]): MetricDeclaration[] {
  const exact = declared.find((declaration) => declaration.name === name);
  return exact === undefined ? declared.filter((declaration) => callAliasOf(declaration.name) === name) : [exact];
}

/** Returns the names under which the samples for `name` are recorded, even if no endpoint type declares it. */
export const recordedNames = (name: string, declared: readonly MetricDeclaration[]): string[] => [
  name,
  ...metricsNamed(name, declared).map((declaration) => declaration.name),
];
