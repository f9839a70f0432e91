// Prepares a run for a comparison or a baseline. Secrets are removed, so that two runs with different keys have the same
// request names and tags.

import { createRedactor, redactStrings } from '../../../base/redactor.ts';
import { MASK, occursByChance } from '../../../base/secrets.ts';
import { createTagRedactor, redactTags, type TagRedactor } from '../../../stats/redact-tags.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { createRunRedactor } from '../../measure/sections/secrets.ts';
import type { Budget } from './budget.ts';
import { comparedSummary } from './on-time.ts';
import type { ComparedRun } from './runs.ts';

const SELECTOR_TAGS = /\{.*/s;

/** Unlike the redactor of a run, this also changes single words, so it ignores the secrets that could be ordinary ones. */
const createWordRedactor = (secrets: readonly string[]): ((text: string) => string) =>
  createRedactor(secrets.filter((secret) => !occursByChance(secret))).name;

function aggregateWithoutSecrets(aggregate: Aggregate, redactTag: TagRedactor): Aggregate {
  const series = new Map([...aggregate.series].map(([key, totals]) => [key, { ...totals, tags: redactTags(totals.tags, redactTag) }]));
  const errors = new Map([...aggregate.errors].map(([key, error]) => [key, { ...error, cause: redactTag('cause', error.cause) }]));
  return { ...aggregate, series, errors };
}

export function runWithoutSecrets(run: ComparedRun, secrets: readonly string[]): ComparedRun {
  const redact = createRunRedactor(run.summary, secrets);
  const profile = run.profile && Object.fromEntries(Object.entries(run.profile).map(([key, statistic]) => [redact(key), statistic]));
  const redactWord = createWordRedactor(secrets);
  const redactTag = createTagRedactor({ name: redact, values: redactWord }, new Map());
  const redactField = (key: string, value: unknown): unknown => {
    if (typeof value !== 'string') return value;
    if (key === 'selector') return redact(value).replace(SELECTOR_TAGS, redactWord);
    return key === 'check' || key === 'cause' ? redactTag(key, value) : redact(value);
  };
  const tables: Pick<ComparedRun, 'summary' | 'onTime' | 'servers'> = JSON.parse(
    JSON.stringify({ summary: run.summary, onTime: run.onTime, servers: run.servers }, redactField),
  );
  const aggregate = run.aggregate && aggregateWithoutSecrets(run.aggregate, redactTag);
  const onTimeAggregate = run.onTimeAggregate && { ...run.onTimeAggregate, ...aggregateWithoutSecrets(run.onTimeAggregate, redactTag) };
  return { ...run, ...tables, profile, aggregate, onTimeAggregate };
}

export const comparableRun = (run: ComparedRun, secrets: readonly string[]): ComparedRun =>
  runWithoutSecrets({ ...run, summary: comparedSummary(run.summary, run.onTime) }, secrets);

/** Matches the names from which a redacted name can have been made, and captures their secrets. */
function patternOf(redactedName: string): RegExp {
  const literals = redactedName.replace(/ (?:#\d+|\(other\))$/, '').split(MASK);
  return new RegExp(`^${literals.map(RegExp.escape).join('([^?&\\s]+)')}$`);
}

const recordedTags = ({ summary, aggregate }: ComparedRun): Tags[] => [
  ...(summary.requests?.rows ?? []).map(({ name }) => ({ name })),
  ...summary.categories.flatMap(({ metrics }) => metrics.map(({ tags }) => tags)),
  ...[...(aggregate?.series.values() ?? [])].map(({ tags }) => tags),
  ...[...(aggregate?.errors.values() ?? [])].map(({ cause }) => ({ cause })),
];

/** Takes the values that one tag has in each run and in the budgets. */
function secretsOfTag(valuesByRun: readonly ReadonlySet<string>[], budgetValues: readonly string[]): string[] {
  const unknownValues = budgetValues.filter((value) => !valuesByRun.some((values) => values.has(value)));
  return valuesByRun.flatMap((values) =>
    [...values]
      .filter((value) => value.includes(MASK))
      .flatMap((redacted) => {
        const pattern = patternOf(redacted);
        const unredactedValues = valuesByRun.flatMap((others) => (others.has(redacted) ? [] : [...others]));
        const candidates = [...unknownValues, ...unredactedValues].filter((value) => !values.has(value));
        // A value that is masked as a whole matches any word.
        const plausible = candidates.filter((value) => !occursByChance(value));
        return plausible.flatMap((value) => pattern.exec(value)?.slice(1) ?? []);
      }),
  );
}

/**
 * Finds the secrets that budgets and stored runs spell out. A run does not store its secrets, but its
 * request `GET /rooms/...` shows where one is in `GET /rooms/k3y`, provided that it has no request of that name too.
 * The same holds for the values of every other tag.
 */
export function spelledOutSecrets(runs: readonly ComparedRun[], budgets: readonly Budget[] = []): string[] {
  const tagsByRun = runs.map(recordedTags);
  const tagNames = new Set(tagsByRun.flat().flatMap(Object.keys));
  const secrets = [...tagNames].flatMap((tag) => {
    const valueIn = (tags: Tags): string[] => (Object.hasOwn(tags, tag) ? [tags[tag]!] : []);
    const valuesByRun = tagsByRun.map((recorded) => new Set(recorded.flatMap(valueIn)));
    const budgetValues = budgets.flatMap(({ tags }) => valueIn(tags));
    return secretsOfTag(valuesByRun, budgetValues);
  });
  const found = [...new Set(secrets)].filter((secret) => !secret.includes(MASK));
  // A secret may contain slashes, so `GET /rooms/...` also matches `GET /rooms/k3y/users`, whose secret is only `k3y`.
  const extendsAnother = (secret: string): boolean => found.some((other) => other !== secret && `/${secret}/`.includes(`/${other}/`));
  return found.filter((secret) => !extendsAnother(secret));
}

/** Gives a budget the tag values that workers record. */
export function budgetWithoutSecrets(budget: Budget, secrets: readonly string[]): Budget {
  const redact = createWordRedactor(secrets);
  return { ...budget, tags: redactStrings(budget.tags, redact), selectorText: budget.selectorText.replace(SELECTOR_TAGS, redact) };
}
