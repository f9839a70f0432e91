// Redacts secrets from data that leaves a run folder: pages, baselines and trends. Request names contain URLs, and
// errors quote them. A secret is recognized by the name of its parameter or variable. Redaction also lets a request
// match across two runs that used different keys.

import { isSecretName, longestFirst } from '../../base/secrets.ts';
import type { Summary } from '../schemas/summary-types.ts';

/**
 * Returns a function that redacts the strings of one run. Requests that differ only in a redacted value are numbered,
 * so that they stay distinct.
 */
export function createRunRedactor({ requests }: Summary, secrets: readonly string[]): (text: string) => string {
  const values = longestFirst(secrets);
  const redact = (text: string): string =>
    values
      .reduce((rest, value) => rest.replaceAll(value, '...'), text)
      .replace(/([?&][\w.-]+=)(?:\$\{[^}]*\}|[^&?\s}])+/g, (match, name: string) => (isSecretName(name) ? `${name}...` : match))
      .replace(/:\/\/[^\s/]+@/g, '://...@');
  const collisions = [...Map.groupBy(new Set(requests?.rows.map(({ name }) => name)), redact).values()].filter(({ length }) => length > 1);
  const numbers = new Map(collisions.flatMap((colliding) => colliding.sort().map((name, index) => [name, index + 1] as const)));
  const names = longestFirst(numbers.keys());
  return (text) => {
    // A single word is a kind, a state or a metric name, even if a password happens to be the same word.
    if (!/[\s/?]/.test(text)) return text;
    const name = names.find((candidate) => text.includes(candidate));
    return redact(name === undefined ? text : text.replace(name, () => `${name} #${numbers.get(name)}`));
  };
}

/** Returns a deep copy of plain data with `redact` applied to every string. */
export const redactStrings = <T>(data: T, redact: (text: string) => string): T =>
  JSON.parse(JSON.stringify(data, (_key, value: unknown) => (typeof value === 'string' ? redact(value) : value))) as T;

export const withoutSecrets = (summary: Summary, secrets: readonly string[]): Summary =>
  redactStrings(summary, createRunRedactor(summary, secrets));
