// Runs the setup or the teardown of a run in this process: the scenario's `setup:` calls and then the `setup` of each
// group, or their teardowns in the reverse order. Each part runs as one session of a group that is prepared for it
// alone, so that its measurements stay out of the run's statistics. The scenario's calls are a journey of the type `http`.
// The hooks of a k6 script are measured, as in k6.

import type { EndpointContext, EndpointFactory, EndpointType } from '../../api/endpoint.ts';
import { formatDuration } from '../../base/duration.ts';
import { messageOf } from '../../base/errors.ts';
import type { Trace } from '../../base/trace/trace.ts';
import { EMPTY_SETUP_LIST } from '../../plan/for-each.ts';
import type { Hook } from '../../plan/plan-types.ts';
import type { HookCalls, ValidGroup } from '../../plan/scenario-types.ts';
import { valuesFor } from '../../plan/substitute.ts';
import type { EndpointRegistry } from '../registry/endpoint-registry.ts';
import { type RunningSession, type SessionScope, startSession } from './endpoint-session.ts';
import { closeParts, type WorkerGroup } from './group.ts';
import type { WorkerSetup } from './setup.ts';
import { emptySetupResult } from './setup-data.ts';
import type { Timers } from './timers.ts';

/** Every node receives the result through the log, and every worker keeps a copy. */
const SETUP_BYTES_MAX = 1024 * 1024;
/** Time for a request in flight when a hook must stop. Its response may name something that the teardown has to remove. */
const GRACE_MS = 5000;

export interface HookRunInit {
  readonly worker: WorkerSetup;
  readonly types: EndpointRegistry;
  readonly timers: Timers;
  readonly trace?: Trace | undefined;
}

export interface HookOutcome {
  /** The result of a setup as JSON, also after a failure. Empty for a teardown. */
  readonly data: string;
  /** Null after a success. */
  readonly message: string | null;
}

interface Part extends Partial<Pick<SessionScope, 'onCapture'>> {
  readonly group: ValidGroup;
  readonly run: (factory: EndpointFactory, context: EndpointContext) => Promise<void>;
  readonly onError?: (cause: string, example: string) => void;
}

const byteLength = (value: unknown): number => Buffer.byteLength(JSON.stringify(value));

export class HookRun {
  readonly #hook: Hook;
  readonly #init: HookRunInit;
  readonly #deadlineMs: number;
  readonly #problems: string[] = [];
  readonly #result = emptySetupResult();
  #session: RunningSession | null = null;
  #isStopped = false;

  constructor(hook: Hook, init: HookRunInit) {
    this.#hook = hook;
    this.#init = init;
    this.#deadlineMs = init.timers.nowMs() + init.worker.scenario.setupMsMax;
  }

  /** Never rejects. A setup ends at its first failure, and a teardown continues. */
  async run(): Promise<HookOutcome> {
    const { timers, worker } = this.#init;
    const { scenario, setupData } = worker;
    const limit = formatDuration(scenario.setupMsMax);
    const timer = timers.at(this.#deadlineMs, () => this.stop(`did not finish within ${limit} (setupTimeout)`));
    const isSetup = this.#hook === 'setup';
    const calls = scenario[this.#hook];
    const groups = scenario.groups.filter(
      (group) => group.hasSetupOrTeardown && (isSetup || Object.hasOwn(setupData.result.groups, group.name)),
    );
    const parts = [...(calls ? [this.#partOfCalls(calls)] : []), ...groups.map((group) => this.#partOfGroup(group))];
    for (const part of isSetup ? parts : parts.toReversed()) {
      if (this.#isStopped) break;
      await this.#runPart(part).catch((error) => this.#failGroup(part.group, error));
      if (isSetup) setupData.learn(this.#limitedResult());
    }
    timers.cancel(timer);
    const [first, ...others] = this.#problems;
    this.#result.isComplete = first === undefined;
    const message = first === undefined ? null : `the ${this.#hook} ${first}${others.length > 0 ? ` (and ${others.length} more)` : ''}`;
    const data = isSetup ? JSON.stringify(this.#result) : '';
    if (isSetup) setupData.learn(data);
    return { data, message };
  }

  stop(problem = 'was stopped before it finished'): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#problems.unshift(problem);
    this.#session?.leave('drain', GRACE_MS);
  }

  #fail(problem: string): void {
    if (this.#hook === 'setup') this.stop(problem);
    else if (!this.#isStopped) this.#problems.push(problem);
  }

  #failGroup({ name }: ValidGroup, error: unknown): void {
    this.#fail(`of group ${name} failed: ${messageOf(error)}`);
  }

  /** A result that is too large fails the setup. It loses its largest values, so that the teardown can still use the others. */
  #limitedResult(): string {
    const { captures, groups } = this.#result;
    const bytes = byteLength(this.#result);
    if (bytes > SETUP_BYTES_MAX) {
      this.#fail(`has a result of ${bytes} bytes, but at most ${SETUP_BYTES_MAX} are allowed; keep less, or use a data file`);
      const values = [captures, groups].flatMap((map) => Object.keys(map).map((name) => ({ map, name, bytes: byteLength(map[name]) })));
      for (const { map, name } of values.sort((a, b) => b.bytes - a.bytes))
        if (byteLength(this.#result) > SETUP_BYTES_MAX) delete map[name];
    }
    return JSON.stringify(this.#result);
  }

  #partOfCalls({ behavior }: HookCalls): Part {
    const { scenario, setupData } = this.#init.worker;
    const group = { ...(scenario.groups[0] as ValidGroup), name: `(${this.#hook})`, index: -1, type: 'http', behavior, clients: [] };
    const run: Part['run'] = (factory, context) => factory.create(context).run();
    const onError = (cause: string, example: string): void => {
      // After an incomplete setup, a call that lacks a value has nothing to remove.
      const isSkipped = this.#hook === 'teardown' && cause === 'cannot-render' && !setupData.result.isComplete;
      if (!isSkipped && cause !== EMPTY_SETUP_LIST) this.#fail(`failed: ${example}`);
    };
    const onCapture = (name: string, value: string): void => {
      this.#result.captures[name] = value;
    };
    return { group, run, onError, onCapture };
  }

  #partOfGroup(group: ValidGroup): Part {
    const run: Part['run'] = async (factory, context) => {
      const hooks = this.#measuredGroupOf(group)?.parts[0]?.factory ?? factory;
      if (this.#hook === 'teardown') return hooks.teardown?.(context);
      const data = await hooks.setup?.(context);
      this.#result.groups[group.name] = JSON.parse(JSON.stringify({ data }));
    };
    return { group, run };
  }

  /** Returns the worker's own group if the hook's measurements count. `run --once` only traces them. */
  #measuredGroupOf({ isSegmented, index }: ValidGroup): WorkerGroup | undefined {
    return isSegmented && this.#init.trace === undefined ? this.#init.worker.groups[index] : undefined;
  }

  async #runPart({ group, run, onError = () => {}, onCapture }: Part): Promise<void> {
    const { worker, types, timers, trace } = this.#init;
    const { scenario, setupData } = worker;
    const type = types.get(group.type) as EndpointType;
    const prepare: EndpointType['prepare'] = async (groupContext) => {
      const factory = await type.prepare({ ...groupContext, trace });
      const runPart = (context: EndpointContext): Promise<void> => run(factory, context).catch((error) => this.#failGroup(group, error));
      return { create: (context) => ({ run: () => runPart(context) }), close: () => factory.close() };
    };
    const prepared = await worker.prepareUnmeasured(group, { ...type, prepare });
    const nowMs = timers.nowMs();
    const stopMs = this.#deadlineMs - nowMs + GRACE_MS;
    const session = { groupIndex: group.index, endpointIndex: 0, sessionIndex: 0, meetingIndex: -1, dataRow: -1, startMs: 0, stopMs };
    const values = Object.assign(valuesFor(session, scenario, null), setupData.values);
    const partition = { stripe: 0, stripes: 1, endpointsMax: 1 };
    const { reportTargetError = onError, reportGeneratorError = onError } = this.#measuredGroupOf(group) ?? {};
    const scope: SessionScope = {
      group: { ...prepared, reportTargetError, reportGeneratorError },
      timers,
      partition,
      iterations: prepared.iterations.startShard(partition, 0),
      seed: scenario.seed,
      runStartMs: nowMs,
      impairmentsOf: () => [],
      valuesOf: () => values,
      onCapture,
    };
    const ended = Promise.withResolvers<unknown>();
    if (!this.#isStopped) {
      this.#session = startSession(scope, session, nowMs, ended.resolve);
      await ended.promise;
    }
    await closeParts(prepared.parts);
  }
}
