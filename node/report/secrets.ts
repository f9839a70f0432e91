// Takes secrets out of what leaves a run folder: pages, baselines, trends. Requests are named by their addresses, and errors
// quote them. A secret is known by its name, a parameter's or a variable's. Without it, a request is also the same one in two
// runs that had different keys.

import type { ComparedRun } from './compare-runs.ts';
import type { Summary } from './summary-types.ts';

const SECRET_NAME = /token|key(?!word)|secret|pass|pwd|pin(?!g)|auth(?!or(?!i[sz]))|(?<!de|as)sig|jwt|session|credential/i;
/** Shorter values are parts of ordinary addresses too. */
const SECRET_LENGTH_MIN = 6;

export const secretsAmong = (variables: Readonly<Record<string, string>>): string[] =>
  Object.entries(variables)
    .filter(([name, value]) => SECRET_NAME.test(name) && value.length >= SECRET_LENGTH_MIN)
    .flatMap(([, value]) => [value, encodeURIComponent(value.toWellFormed())]);

const longestFirst = (texts: Iterable<string>): string[] => [...new Set(texts)].sort((left, right) => right.length - left.length);

/** For the texts of one run. Requests that only a hidden value told apart are numbered, or one would stand for all. */
export function hiderOf({ requests }: Summary, secrets: readonly string[]): (text: string) => string {
  const values = longestFirst(secrets);
  const hide = (text: string): string =>
    values
      .reduce((rest, value) => rest.replaceAll(value, '...'), text)
      .replace(/([?&][\w.-]+=)(?:\$\{[^}]*\}|[^&?\s}])+/g, (whole, name: string) => (SECRET_NAME.test(name) ? `${name}...` : whole))
      .replace(/:\/\/[^\s/]+@/g, '://...@');
  const alike = [...Map.groupBy(new Set(requests?.rows.map(({ name }) => name)), hide).values()].filter(({ length }) => length > 1);
  const numbers = new Map(alike.flatMap((same) => same.sort().map((name, index) => [name, index + 1] as const)));
  const names = longestFirst(numbers.keys());
  return (text) => {
    // A single word is a kind, a state or a metric, even where a password is the same word.
    if (!/[\s/?]/.test(text)) return text;
    const name = names.find((each) => text.includes(each));
    return hide(name === undefined ? text : text.replace(name, () => `${name} #${numbers.get(name)}`));
  };
}

/** A copy of plain data, with every text put through `hide`. */
export const hiddenIn = <T>(data: T, hide: (text: string) => string): T =>
  JSON.parse(JSON.stringify(data, (_key, value: unknown) => (typeof value === 'string' ? hide(value) : value))) as T;

export const withoutSecrets = (summary: Summary, secrets: readonly string[]): Summary => hiddenIn(summary, hiderOf(summary, secrets));

export function runWithoutSecrets(run: ComparedRun, secrets: readonly string[]): ComparedRun {
  const hide = hiderOf(run.summary, secrets);
  const profile = run.profile && Object.fromEntries(Object.entries(run.profile).map(([key, figure]) => [hide(key), figure]));
  return { ...run, summary: hiddenIn(run.summary, hide), profile };
}
