// Prepares a run for a comparison or a baseline. Secrets are removed, so that two runs with different keys have the same
// request names.

import { createRedactor, redactStrings } from '../../base/redactor.ts';
import { MASK, occursByChance } from '../../base/secrets.ts';
import { createRunRedactor } from '../summary/secrets.ts';
import { withoutWarmUp } from '../summary/warm-up.ts';
import type { Budget } from './budget.ts';
import type { ComparedRun } from './runs.ts';

export function runWithoutSecrets(run: ComparedRun, secrets: readonly string[]): ComparedRun {
  const redact = createRunRedactor(run.summary, secrets);
  const profile = run.profile && Object.fromEntries(Object.entries(run.profile).map(([key, statistic]) => [redact(key), statistic]));
  return { ...run, summary: redactStrings(run.summary, redact), profile };
}

export const comparableRun = (run: ComparedRun, secrets: readonly string[]): ComparedRun =>
  runWithoutSecrets({ ...run, summary: withoutWarmUp(run.summary) }, secrets);

/** Matches the names from which a redacted name can have been made, and captures their secrets. */
function patternOf(redactedName: string): RegExp {
  const literals = redactedName.replace(/ #\d+$/, '').split(MASK);
  return new RegExp(`^${literals.map((text) => text.replace(/[^\w\s]/g, '\\$&')).join('([^?&\\s]+)')}$`);
}

/**
 * Finds the secrets that budgets and the runs of older releases spell out. A run does not store its secrets, but its
 * request `GET /rooms/...` shows where one is in `GET /rooms/k3y`, provided that it has no request of that name too.
 */
export function spelledOutSecrets(runs: readonly ComparedRun[], budgets: readonly Budget[] = []): string[] {
  const namesByRun = runs.map(({ summary }) => summary.requests?.rows.map(({ name }) => name) ?? []);
  const unknownNames = budgets.flatMap(({ tags }) => tags.name ?? []).filter((name) => !namesByRun.flat().includes(name));
  const secrets = new Set<string>();
  for (const names of namesByRun) {
    for (const redactedName of names.filter((name) => name.includes(MASK))) {
      const pattern = patternOf(redactedName);
      const unredactedRuns = namesByRun.filter((others) => !others.includes(redactedName));
      const candidates = [...unknownNames, ...unredactedRuns.flat()].filter((name) => !names.includes(name));
      for (const secret of candidates.flatMap((name) => pattern.exec(name)?.slice(1) ?? [])) secrets.add(secret);
    }
  }
  const found = [...secrets].filter((secret) => !secret.includes(MASK));
  // A secret may contain slashes, so `GET /rooms/...` also matches `GET /rooms/k3y/users`, whose secret is only `k3y`.
  const extendsAnother = (secret: string): boolean => found.some((other) => other !== secret && `/${secret}/`.includes(`/${other}/`));
  return found.filter((secret) => !extendsAnother(secret));
}

/** Gives a budget the tag values that workers record. */
export function budgetWithoutSecrets(budget: Budget, secrets: readonly string[]): Budget {
  const redact = createRedactor(secrets.filter((secret) => !occursByChance(secret))).name;
  return { ...budget, tags: redactStrings(budget.tags, redact), selectorText: budget.selectorText.replace(/\{.*/s, redact) };
}
