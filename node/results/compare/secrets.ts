// Removes secrets from a run before it is compared, so that two runs with different keys have the same request names.

import { createRunRedactor, redactStrings } from '../summary/secrets.ts';
import type { ComparedRun } from './runs.ts';

export function runWithoutSecrets(run: ComparedRun, secrets: readonly string[]): ComparedRun {
  const redact = createRunRedactor(run.summary, secrets);
  const profile = run.profile && Object.fromEntries(Object.entries(run.profile).map(([key, statistic]) => [redact(key), statistic]));
  return { ...run, summary: redactStrings(run.summary, redact), profile };
}
