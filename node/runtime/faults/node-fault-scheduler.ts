// Runs the fault scheduler (Goblin) in one node, by connecting its decisions to the log, the clock and this node's
// fault executor. It is idle in a run without faults, scouts or stop conditions. Its fault reports are appended to the
// log through the core.

import type { EventDraft } from '../../core/events.ts';
import type { FaultOutcome, FaultTask, Injection } from '../../core/fault-injection.ts';
import type { NodeState } from '../../core/state.ts';
import { faultLeaseUntilMs, isActing } from '../../core/view.ts';
import { createFaultAssignments, dueFaultActions } from '../../faults/scheduler/assignments.ts';
import { DISPATCH_INTERVAL_MS, type DispatcherContext, evaluationInterval, scheduleFaults } from '../../faults/scheduler/dispatcher.ts';
import type { CommandLabels, FaultExecutor } from '../../faults/scheduler/fault-executor.ts';
import { type FaultState, faultStateOf } from '../../faults/scheduler/fault-state.ts';
import {
  exitedOnPurpose,
  faultsOnMachine,
  isFaultTarget,
  labelReadersOf,
  ownHost,
  peerContextOf,
  startBlockerOf,
} from '../../faults/scheduler/host-selection.ts';
import { injectionEventsOf } from '../../faults/scheduler/injection-events.ts';
import { healingMsOf, injectionOf, injectionsOf } from '../../faults/scheduler/injections.ts';
import { type FaultMessage, type PreflightReport, truncateForLog, truncateOutcome } from '../../faults/scheduler/log-messages.ts';
import { evaluateWithoutWindows, type RecentEvaluations } from '../../faults/scheduler/recent-thresholds.ts';
import type { SwarmInterval } from '../../faults/scheduler/recent-windows.ts';
import type { FaultSchedule } from '../../plan/fault-types.ts';
import { stopBreachText } from '../../results/judge/breaches.ts';
import type { Note } from '../../results/measure/notes.ts';
import type { RuntimeClock } from '../dependencies.ts';
import { loadFaultTypes } from '../registry/fault-registry.ts';

export interface NodeFaultSchedulerInit {
  readonly clock: RuntimeClock;
  readonly state: NodeState;
  readonly executor: FaultExecutor;
  /** The addresses of a scout's host. */
  readonly addresses: readonly string[];
  /** Identifies this node's machine, or is empty. */
  readonly bootId: string;
  /** Called after `begin`, as soon as the run has a fault that may act on the packets of this load node's machine. */
  readonly onLocalPacketFault: () => void;
  readonly commandLabels?: CommandLabels | undefined;
  /** Evaluates recent statistics. The callback may be called asynchronously. */
  readonly evaluateRecent: (interval: SwarmInterval, onResult: (evaluations: RecentEvaluations) => void) => void;
  readonly emit: (event: EventDraft) => void;
  readonly note: (note: Note) => void;
  /** Called after each note with the injections that a report would have to show if all nodes died now. */
  readonly persistInjections?: (injections: readonly Injection[]) => void;
}

export interface FaultSchedulerRun {
  readonly schedule: FaultSchedule | undefined;
  readonly seed: number;
  readonly durationMs: number;
}

const NO_FAULTS: FaultSchedule = { faults: [], steady: [], steadyWindowMs: 0, scoutsExpected: 0 };
/** Debounce delay, because entries from hundreds of nodes arrive together. */
const DEBOUNCE_MS = 50;
/** A scout that is still starting may be the missing peer of another scout, or may accept the fault. */
const REJECTION_GRACE_MS = 3000;

export class NodeFaultScheduler {
  readonly #init: NodeFaultSchedulerInit;
  readonly #assignments = createFaultAssignments();
  /** Tasks whose end the executor has not reported. */
  readonly #unhealed = new Set<string>();
  /** Keys of the fault reports and notes already emitted. */
  readonly #emitted = new Set<string>();
  #dispatcherContext: DispatcherContext | null = null;
  /** The latest evaluation from the statistics, while this node is the acting coordinator. */
  #evaluation: RecentEvaluations | null = null;
  #isEvaluating = false;
  #lastNotedState: FaultState | null = null;
  #obstacle = { text: '', sinceMs: 0 };
  #isPreflighting = false;
  #drainingSinceMs = Number.POSITIVE_INFINITY;
  #dueMs = Number.POSITIVE_INFINITY;
  #cancelTimer: () => void = () => {};
  #isClosed = false;

  constructor(init: NodeFaultSchedulerInit) {
    this.#init = init;
  }

  /** Call before the core receives the plan, so that it does not start without the scouts. */
  begin({ schedule = NO_FAULTS, seed, durationMs }: FaultSchedulerRun): void {
    const { state } = this.#init;
    this.#dispatcherContext = { state, faultSchedule: schedule, seed, durationMs, heldSinceMs: new Map() };
    if (schedule !== NO_FAULTS || faultStateOf(state).injections.size > 0) this.#tick();
  }

  /** Call when a fault entry is added to the log. */
  wake(): void {
    this.#scheduleTick(DEBOUNCE_MS);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelTimer();
    await this.#init.executor.close();
  }

  #swarmNowMs(): number {
    return this.#init.clock.nowMs() + this.#init.state.clock.offsetMs;
  }

  #scheduleTick(ms: number): void {
    const { clock } = this.#init;
    if (this.#isClosed || this.#dueMs <= clock.nowMs() + ms) return;
    this.#cancelTimer();
    this.#dueMs = clock.nowMs() + ms;
    this.#cancelTimer = clock.after(ms, () => {
      this.#dueMs = Number.POSITIVE_INFINITY;
      this.#tick();
    });
  }

  #tick(): void {
    const { state, clock, executor } = this.#init;
    this.#scheduleTick(DISPATCH_INTERVAL_MS / 2);
    executor.renew(faultLeaseUntilMs(state));
    if (state.config.role === 'scout' && state.chain.manifest !== null) void this.#preflight();
    this.#readLabels();
    if (state.config.role === 'load' && this.#dispatcherContext !== null) void this.#announceLocalPacketFaults();
    if (this.#dispatcherContext !== null) this.#runDispatcher(this.#dispatcherContext);
    for (const action of dueFaultActions(state, this.#assignments, clock.nowMs())) {
      if (action.do === 'apply') this.#execute(action.task);
      else if (action.do === 'heal') executor.heal(action.id, action.why);
      else this.#reportOutcome(action.id, action.outcome, clock.nowMs());
    }
    this.#updateHealingWait();
    this.#emitNotes();
  }

  /** A `command` or a scout's plug-in does not say what it acts on, so it may be a packet filter too. */
  async #announceLocalPacketFaults(): Promise<void> {
    const { state, bootId, onLocalPacketFault } = this.#init;
    for (const { type } of faultsOnMachine(state, bootId)) {
      if (!this.#markEmitted(`local ${type}`)) continue;
      const hitUnit = (await loadFaultTypes()).get(type)?.hitUnit ?? 'packets';
      if (hitUnit === 'packets' && !this.#isClosed) onLocalPacketFault();
    }
  }

  /** A service may need longer to shut down and start again than the endpoints need to leave. */
  #updateHealingWait(): void {
    const { state, clock, emit } = this.#init;
    const isDraining = state.chain.phase === 'draining';
    this.#drainingSinceMs = isDraining ? Math.min(this.#drainingSinceMs, clock.nowMs()) : Number.POSITIVE_INFINITY;
    const records = isDraining ? [...faultStateOf(state).injections.values()].filter(({ fault }) => fault.actor === 'scout') : [];
    const isAwaitingHealing =
      isDraining && clock.nowMs() - this.#drainingSinceMs < healingMsOf(records.map((record) => injectionOf(state, record)));
    if (isAwaitingHealing !== state.isAwaitingHealing) emit({ type: 'healing', isAwaitingHealing });
  }

  #markEmitted(key: string): boolean {
    if (this.#emitted.has(key)) return false;
    this.#emitted.add(key);
    return true;
  }

  #emitReport(message: FaultMessage): void {
    this.#init.emit({ type: 'word', word: message });
  }

  #runDispatcher(context: DispatcherContext): void {
    const { state, clock } = this.#init;
    if (state.chain.t0SwarmMs === null) this.#updateStartBlocker(context.faultSchedule);
    if (!isActing(state, clock.nowMs())) {
      this.#evaluation = null;
      return;
    }
    for (const { id, node } of exitedOnPurpose(state, this.#swarmNowMs()))
      if (this.#markEmitted(`exited ${id} ${node}`)) this.#init.emit({ type: 'node-exited', node });
    if (state.chain.t0SwarmMs === null || state.chain.phase === 'sealed') return;
    const { breach } = faultStateOf(state);
    if (breach !== null && state.chain.phase === 'running')
      this.#init.emit({ type: 'abort-wanted', reason: 'aborted-by-threshold', message: truncateForLog(stopBreachText(breach)) });
    const interval = evaluationInterval(context.faultSchedule, state.chain.t0SwarmMs, this.#swarmNowMs());
    const staticEvaluation = evaluateWithoutWindows(context.faultSchedule, interval);
    // Busy statistics must not delay a fault, so the previous evaluation is used in the meantime.
    if (staticEvaluation !== null || this.#isEvaluating) return this.#dispatch(context, staticEvaluation ?? this.#evaluation);
    this.#isEvaluating = true;
    this.#init.evaluateRecent(interval, (evaluations) => {
      this.#isEvaluating = false;
      if (this.#isClosed || !isActing(state, clock.nowMs())) return;
      this.#evaluation = evaluations;
      this.#dispatch(context, evaluations);
    });
  }

  #dispatch(context: DispatcherContext, evaluations: RecentEvaluations | null): void {
    if (evaluations === null) return;
    for (const message of scheduleFaults(context, evaluations, this.#swarmNowMs())) {
      if (message.say === 'read-labels') {
        const previous = faultStateOf(context.state).injections.get(message.id)?.labelRequest;
        if (this.#markEmitted(`${message.say} ${message.id} ${previous?.atSwarmMs}`)) this.#emitReport(message);
        continue;
      }
      const step = message.say === 'relapse' ? ` ${message.index} ${message.relapse.ended === null}` : '';
      if (this.#markEmitted(`${message.say} ${message.say === 'stop' ? message.term : message.id}${step}`)) this.#emitReport(message);
    }
  }

  #updateStartBlocker(faultSchedule: FaultSchedule): void {
    const { state, clock, emit } = this.#init;
    const obstacle = startBlockerOf(state, faultSchedule);
    const text = truncateForLog(obstacle?.text ?? '');
    if (text !== this.#obstacle.text) {
      this.#obstacle = { text, sinceMs: clock.nowMs() };
      emit({ type: 'hold', why: obstacle === null ? null : text });
    }
    const isFinal = obstacle?.isRejection === true && clock.nowMs() - this.#obstacle.sinceMs >= REJECTION_GRACE_MS;
    if (isFinal) emit({ type: 'abort-wanted', reason: 'setup-failed', message: text });
  }

  /** Runs a scout's preflight check on the most severe round of each fault. Once load is running, the check is not repeated. */
  async #preflight(): Promise<void> {
    const { state, executor, addresses, bootId, commandLabels } = this.#init;
    const faultState = faultStateOf(state);
    const { healCommand } = executor;
    if (this.#markEmitted('here'))
      this.#emitReport({
        say: 'here',
        addresses,
        ...(bootId && { bootId }),
        ...(healCommand && { healCommand }),
        ...(commandLabels && { commandLabels: commandLabels.names }),
      });
    // Which faults may select this scout depends on that entry.
    if (commandLabels !== undefined && !faultState.commandLabels.has(state.config.self)) return;
    if (this.#isPreflighting || (state.chain.phase !== 'claiming' && faultState.preflightReports.has(state.config.self))) return;
    const scouts = [...faultState.addresses.keys()].filter((node) => node !== state.config.self).length;
    if (!this.#markEmitted(`answer ${faultState.planned.size} ${scouts}`)) return;
    this.#isPreflighting = true;
    const refusals: PreflightReport['refusals'][number][] = [];
    for (const [name, rounds] of faultState.planned) {
      const fault = rounds.at(-1)?.fault;
      const why =
        fault !== undefined && isFaultTarget(state, fault, ownHost(state)) ? await executor.preflight(fault, peerContextOf(state)) : null;
      if (why !== null) refusals.push({ name, why: truncateForLog(why) });
    }
    this.#isPreflighting = false;
    this.#emitReport({ say: 'answer', faults: faultState.planned.size, scouts, refusals });
  }

  #readLabels(): void {
    const { state, commandLabels } = this.#init;
    if (commandLabels === undefined) return;
    for (const { id, fault, labelRequest, dispatch } of faultStateOf(state).injections.values()) {
      if (labelRequest === null || dispatch !== null || !labelReadersOf(state, fault).includes(state.config.self)) continue;
      const { atSwarmMs } = labelRequest;
      if (this.#markEmitted(`labels ${id} ${atSwarmMs}`))
        void commandLabels.read().then((reading) => this.#isClosed || this.#emitReport({ say: 'labels', id, atSwarmMs, ...reading }));
    }
  }

  #execute(task: FaultTask): void {
    const { executor, emit } = this.#init;
    this.#unhealed.add(task.id);
    emit({ type: 'breaking', hasActiveFault: true });
    executor.apply(task, (outcome, atMs) => {
      this.#reportOutcome(task.id, outcome, atMs);
      if (outcome.is === 'applied') return;
      this.#assignments.activeFaults.delete(task.id);
      this.#unhealed.delete(task.id);
      emit({ type: 'breaking', hasActiveFault: this.#unhealed.size > 0 });
    });
  }

  #reportOutcome(id: string, outcome: FaultOutcome, atMs: number): void {
    this.#emitReport({ say: 'done', id, atSwarmMs: Math.round(atMs + this.#init.state.clock.offsetMs), outcome: truncateOutcome(outcome) });
  }

  #emitNotes(): void {
    const { state, note, persistInjections } = this.#init;
    if (this.#lastNotedState === faultStateOf(state)) return;
    this.#lastNotedState = faultStateOf(state);
    const newEvents = injectionsOf(state).flatMap((injection) =>
      [...injectionEventsOf(injection, this.#swarmNowMs())].filter(([key]) => this.#markEmitted(key)),
    );
    for (const [, eventNote] of newEvents) note(eventNote);
    if (newEvents.length > 0) persistInjections?.(injectionsOf(state, true));
  }
}
