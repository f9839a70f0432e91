// Prepares a run for a comparison or a baseline. Secrets are removed, so that two runs with different keys have the same
// request names.

import { redactStrings } from '../../base/redactor.ts';
import { createRunRedactor } from '../summary/secrets.ts';
import { withoutWarmUp } from '../summary/warm-up.ts';
import type { ComparedRun } from './runs.ts';

export function runWithoutSecrets(run: ComparedRun, secrets: readonly string[]): ComparedRun {
  const redact = createRunRedactor(run.summary, secrets);
  const profile = run.profile && Object.fromEntries(Object.entries(run.profile).map(([key, statistic]) => [redact(key), statistic]));
  return { ...run, summary: redactStrings(run.summary, redact), profile };
}

export const comparableRun = (run: ComparedRun, secrets: readonly string[]): ComparedRun =>
  runWithoutSecrets({ ...run, summary: withoutWarmUp(run.summary) }, secrets);
