// Masks the secrets that the seed knows in the lines of server logs: those of the scenario, of its data files and of its
// setup. What a single session has captured is known only to its worker, and is masked only if its syntax marks it.

import { createLineRedactor, type LineRedactor } from '../../base/redactor.ts';
import { isOrdinaryValue } from '../../base/secrets.ts';
import { tableSharesOf } from '../../plan/data-rows.ts';
import type { ValidScenario } from '../../plan/scenario-types.ts';
import { SetupData } from '../worker/setup-data.ts';

/** Learning this many takes the seed's main thread some tenths of a second. */
export const DATA_SECRETS_MAX = 100_000;

function* dataSecretsOf({ groups, secrets }: ValidScenario): Generator<string> {
  const tables = groups.flatMap((group) => tableSharesOf(group).map(({ data }) => ({ group: group.name, data })));
  for (const { group, data } of tables) {
    for (const [index, column] of data.columns.entries()) {
      const name = `data.${column}`;
      if (secrets.references[group]?.includes(name) !== true) continue;
      const isAmbiguous = secrets.ambiguous.includes(name);
      for (const { [index]: value = '' } of data.rows) if (!isAmbiguous || !isOrdinaryValue(name, value)) yield value;
    }
  }
}

export class LogRedactor {
  readonly #secrets: ValidScenario['secrets'];
  readonly #dataSecrets: readonly string[];
  readonly #setupResult: () => string;
  /** Created for the first line, because most runs have no server logs. */
  #redactor: LineRedactor | null = null;
  #learnedSetup = '';

  /** `setupResult` returns the result of the run's setup as JSON, or an empty text until there is one. */
  constructor(scenario: ValidScenario, setupResult: () => string) {
    this.#secrets = scenario.secrets;
    // The rows of the data files are not kept, because they can be large.
    this.#dataSecrets = [...dataSecretsOf(scenario).take(DATA_SECRETS_MAX + 1)];
    this.#setupResult = setupResult;
  }

  redactLines(lines: readonly string[]): string[] {
    this.#redactor ??= this.#create();
    if (this.#learnedSetup === '') {
      this.#learnedSetup = this.#setupResult();
      new SetupData(this.#redactor, this.#secrets.setup).learn(this.#learnedSetup);
    }
    return lines.map(this.#redactor.line);
  }

  /** Whether the setup has yet to return values that must be masked. */
  awaitsSetup(): boolean {
    return this.#secrets.setup !== undefined && this.#setupResult() === '';
  }

  /** Whether the data files have more secrets than are masked. */
  hasUnknownSecrets(): boolean {
    return this.#dataSecrets.length > DATA_SECRETS_MAX;
  }

  #create(): LineRedactor {
    const redactor = createLineRedactor();
    for (const value of this.#secrets.values) redactor.add(value);
    for (const value of this.#dataSecrets) redactor.addPlain(value);
    return redactor;
  }
}
