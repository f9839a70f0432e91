// Computes the generated values of one session or one call outside a session, and keeps the entries of the scenario's
// `values` section for as long as each of them lasts. UUIDs are the only values that do not follow from the seed, because
// they must not repeat in a second run against the same database.

import { randomUUID } from 'node:crypto';
import type { SecretKeeper } from '../base/redactor.ts';
import { type Rng, wideRng } from '../base/rng.ts';
import type { ValueSource } from '../plan/generated-values.ts';
import { compileNamedValue, type NamedValue } from '../plan/named-values.ts';
import type { ValidScenario } from '../plan/scenario-types.ts';
import { REQUEST_VALUES, type TemplateValues, VALUE_SOURCE } from '../plan/template.ts';
import type { EndpointContext } from './endpoint.ts';

/** What all value sources of a worker share. */
export interface RunValues {
  readonly seed: number;
  readonly runId: string;
  readonly wallNowMs: () => number;
  /** By template name, such as `values.token`. */
  readonly named: ReadonlyMap<string, NamedValue>;
}

/** Without a swarm there is no run ID, so a random one takes its place. */
export function createRunValues(
  { seed, values = {} }: Pick<ValidScenario, 'seed' | 'values'>,
  wallNowMs: () => number,
  runId: string = randomUUID().slice(0, 8),
): RunValues {
  const named = new Map(Object.entries(values).map(([name, options]) => [`values.${name}`, compileNamedValue(options)]));
  return { seed, runId, wallNowMs, named };
}

export type ValueOwner = Pick<EndpointContext, 'reportGeneratorError'> & Pick<SecretKeeper, 'noteValue'>;

export abstract class BaseValueSource implements ValueSource {
  abstract readonly number: number;
  abstract readonly count: number;
  readonly #run: RunValues;
  readonly #owner: ValueOwner;
  #rng: Rng | null = null;
  #ofIteration: Map<string, string> | null = null;
  #ofSession: Map<string, string> | null = null;

  constructor(run: RunValues, owner: ValueOwner) {
    this.#run = run;
    this.#owner = owner;
  }

  /** Returns the integers that select the random numbers of the current iteration. */
  protected abstract randomKey(): readonly number[];

  protected resetIteration(): void {
    this.#rng = null;
    this.#ofIteration = null;
  }

  get rng(): Rng {
    this.#rng ??= wideRng(this.#run.seed, ...this.randomKey());
    return this.#rng;
  }

  get runId(): string {
    return this.#run.runId;
  }

  wallNowMs(): number {
    return this.#run.wallNowMs();
  }

  uuid(): string {
    return randomUUID();
  }

  named(name: string, values: TemplateValues, local: TemplateValues | undefined): string | undefined {
    const definition = this.#run.named.get(name);
    if (definition === undefined) return undefined;
    const kept = definition.per === 'request' ? local?.[REQUEST_VALUES] : this.#keptFor(definition.per);
    let value = kept?.get(name);
    if (value !== undefined) return value;
    try {
      value = definition.render(values, local);
    } catch (error) {
      this.#owner.reportGeneratorError('cannot-render', `${name}: ${(error as Error).message}`);
    }
    if (value === undefined) return undefined;
    kept?.set(name, value);
    this.#owner.noteValue?.(name, value);
    return value;
  }

  #keptFor(per: 'iteration' | 'session'): Map<string, string> {
    if (per === 'session') this.#ofSession ??= new Map();
    else this.#ofIteration ??= new Map();
    return (per === 'session' ? this.#ofSession : this.#ofIteration) as Map<string, string>;
  }
}

class CallValueSource extends BaseValueSource {
  readonly number = 0;
  readonly count = 0;
  readonly #key: readonly number[];

  constructor(run: RunValues, owner: ValueOwner, key: readonly number[]) {
    super(run, owner);
    this.#key = key;
  }

  protected randomKey(): readonly number[] {
    return this.#key;
  }
}

/** Adds generated values to the values of a call outside any session. `key` selects its random numbers. */
export const withValueSource = (values: TemplateValues, run: RunValues, owner: ValueOwner, key: readonly number[]): TemplateValues => ({
  ...values,
  [VALUE_SOURCE]: new CallValueSource(run, owner, key),
});
