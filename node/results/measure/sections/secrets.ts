// Redacts data that leaves a run folder: pages, baselines and trends. Workers record redacted names and errors, so this
// changes only a stored run whose workers did not. Redaction also lets a request match across two runs that used different
// keys.

import { createRedactor, redactedNames, redactStrings } from '../../../base/redactor.ts';
import type { Summary } from '../../schemas/summary-types.ts';

/** Returns a function that redacts the strings of one run, and gives requests the names that a worker would. */
export function createRunRedactor({ requests }: Summary, secrets: readonly string[]): (text: string) => string {
  const redactor = createRedactor(secrets);
  const names = [...redactedNames(requests?.rows.map(({ name }) => name) ?? [], redactor)];
  names.sort(([left], [right]) => right.length - left.length);
  return (text) => {
    // A single word is a kind, a state or a metric name, even if a password happens to be the same word.
    if (!/[\s/?]/.test(text)) return text;
    const [name, redacted = ''] = names.find(([candidate]) => text.includes(candidate)) ?? [];
    return redactor.name(name === undefined ? text : text.replace(name, () => redacted));
  };
}

export const withoutSecrets = (summary: Summary, secrets: readonly string[]): Summary =>
  redactStrings(summary, createRunRedactor(summary, secrets));
