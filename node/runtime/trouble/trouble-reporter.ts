// Passes this node's troubles to its core, which publishes them. The log reaches scouts and the artifact store, so
// every message is masked here first.

import type { Problem } from '../../base/errors.ts';
import { createRedactor } from '../../base/redactor.ts';
import type { EventDraft } from '../../core/events.ts';
import type { NodeState } from '../../core/state.ts';
import { troublesOf } from '../../core/trouble/trouble-facts.ts';
import type { Trouble } from '../../core/trouble/work.ts';
import type { ErrorCount } from '../../stats/stats-types.ts';
import type { LoadedRun } from '../load-run.ts';
import type { WorkerPool } from '../worker-pool/worker-pool.ts';
import { preflightTroubles } from './preflight.ts';

/** Returns the names that do not resolve, each with the reason. */
export type FindUnresolvedHosts = (hosts: readonly string[], timeoutMs: number) => Promise<ReadonlyMap<string, string>>;

export interface TroubleReporterInit {
  readonly state: NodeState;
  readonly emit: (event: EventDraft) => void;
  readonly unresolvedHosts?: FindUnresolvedHosts | undefined;
}

type CheckedRun = Pick<LoadedRun, 'scenario' | 'missingPrograms' | 'hostsToCheck'>;

/** Long enough for the system resolver to try a second name server. */
const LOOKUP_MS_MAX = 12_000;
const ERROR_CAUSES_SHOWN = 5;

export class TroubleReporter {
  readonly #init: TroubleReporterInit;
  readonly #redactor = createRedactor();
  readonly #firstErrors = new Map<string, string>();
  #hasWorkers = false;

  constructor(init: TroubleReporterInit) {
    this.#init = init;
  }

  planFailed(problems: readonly Problem[]): void {
    this.#init.emit({ type: 'plan-failed', message: this.#redactor.name(problems.map(({ message }) => message).join('; ')) });
  }

  /** `pool` is null on a node that generates no load, and therefore needs nothing but the plan. */
  async preflight(run: CheckedRun, pool: Pick<WorkerPool, 'started' | 'close'> | null): Promise<void> {
    // A host name is in lower case, even if it contains a secret.
    for (const value of run.scenario.secrets.values) for (const form of [value, value.toLowerCase()]) this.#redactor.add(form);
    const found = pool === null ? [] : await this.#check(run, pool);
    const troubles = found.map((trouble) => ({ ...trouble, message: this.#redactor.name(trouble.message) }));
    this.#init.emit({ type: 'preflight-finished', troubles });
  }

  async #check(run: CheckedRun, pool: Pick<WorkerPool, 'started' | 'close'>): Promise<Trouble[]> {
    const { scenario, missingPrograms = [], hostsToCheck = [] } = run;
    const { state, unresolvedHosts } = this.#init;
    const [workerProblem, unresolved = new Map()] = await Promise.all([pool.started, unresolvedHosts?.(hostsToCheck, LOOKUP_MS_MAX)]);
    const troubles = preflightTroubles({ scenario, labels: state.config.capabilities.labels, missingPrograms, unresolved });
    this.#hasWorkers = workerProblem === null;
    if (this.#hasWorkers) return troubles;
    pool.close();
    return [...troubles, { work: 'all', message: `cannot start workers: ${workerProblem}` }];
  }

  /** What happens before the workers have started is part of the preflight. */
  incident(message: string): void {
    if (this.#hasWorkers) this.#init.emit({ type: 'incident', message: this.#redactor.text(message) });
  }

  /** Only voters can compare nodes, so a node shows the first of its own errors whether or not others have them too. */
  noteErrors(errors: readonly ErrorCount[]): void {
    for (const { cause, example } of errors) {
      if (this.#firstErrors.size >= ERROR_CAUSES_SHOWN || this.#firstErrors.has(cause)) continue;
      this.#firstErrors.set(cause, `had its first '${cause}' error: ${example}`);
    }
  }

  /** Until the preflight has finished, the log holds that of the previous incarnation. */
  ownTroubles(): string[] {
    const { owner, facts, config } = this.#init.state;
    return owner.isChecked ? [...troublesOf(facts, config.self), ...this.#firstErrors.values()] : [];
  }
}
