// Extends the scripted cluster of test/support/swarm/story.ts with faults. Every node runs the real core and the real fault scheduler on a
// virtual clock. The fault executors only record their calls, and the test decides when the target fails.

import type { FaultCommand, FaultOutcome, Injection } from '../../../node/core/fault-injection.ts';
import type { NodeId } from '../../../node/core/messages.ts';
import type { NodeState } from '../../../node/core/state.ts';
import type { FaultExecutor } from '../../../node/faults/scheduler/fault-executor.ts';
import { permitCommandOf } from '../../../node/faults/scheduler/fault-state.ts';
import { injectionsOf } from '../../../node/faults/scheduler/injections.ts';
import type { LabelReading } from '../../../node/faults/scheduler/log-messages.ts';
import { createRecentThresholds, type RecentThresholds } from '../../../node/faults/scheduler/recent-thresholds.ts';
import type { FaultSchedule, PlannedFault } from '../../../node/plan/fault-types.ts';
import type { NoteRow } from '../../../node/results/measure/notes.ts';
import type { RuntimeClock } from '../../../node/runtime/dependencies.ts';
import { NodeFaultScheduler } from '../../../node/runtime/faults/node-fault-scheduler.ts';
import type { Window } from '../../../node/stats/stats-types.ts';
import type { Threshold } from '../../../node/stats/threshold-syntax.ts';
import { configOf, createStory, manifestOf, planOf, shardOf, signedForTests } from '../swarm/story.ts';

const STEP_MS = 50;

export const failedThreshold = (operator: Threshold['operator']): Threshold => ({
  metric: 'failed',
  tags: {},
  aggregation: { name: 'rate' },
  operator,
  limit: 0.01,
  selectorText: 'failed',
  expressionText: `rate${operator}0.01`,
  abortOnFail: false,
  delayAbortEvalMs: 0,
});

export const faultOf = (name: string, overrides: Partial<PlannedFault> = {}): PlannedFault => ({
  name,
  type: 'pause',
  options: 'mixer',
  text: 'mixer is paused',
  actor: 'scout',
  where: [{}],
  pick: { count: 1 },
  forMs: 2000,
  when: { kind: 'at', atMs: 10_000 },
  search: null,
  recoverMsMax: 5000,
  ...overrides,
});

/** A recorded fault injection. Times are relative to T0. */
export interface RecordedInjection {
  readonly node: NodeId;
  readonly name: string;
  readonly fromMs: number;
  toMs: number | null;
}

export interface FaultSchedulerHarnessInit extends Partial<FaultSchedule> {
  /** One letter per scout, naming its zone. */
  readonly zones?: string;
  readonly seed?: number;
  readonly durationMs?: number;
  readonly isFailing?: (atMs: number, injections: readonly RecordedInjection[]) => boolean;
  readonly rejectingNodes?: readonly NodeId[];
  /** Gives every scout the label `role` from a command. Null means that the scout never responds. */
  readonly readRole?: (node: NodeId, atMs: number) => LabelReading | null;
  readonly healOutcome?: FaultOutcome;
  readonly healMs?: number;
  /** These nodes share a machine. Every other node has its own. */
  readonly colocatedNodes?: readonly NodeId[];
  readonly onLocalPacketFault?: (node: NodeId) => void;
}

const windowOf = (startMs: number, isFailing: boolean): Window => ({
  number: 1 + startMs / 1000,
  startMs,
  durationMs: 1000,
  series: [{ metric: 'failed', tags: {}, data: { kind: 'rate', pass: isFailing ? 50 : 0, total: 100 } }],
  errors: [],
  load: [{ group: 'users', owned: 1, active: 1, started: 0, finished: 0, failed: 0, claims: [] }],
  health: { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] },
});

export function createFaultSchedulerHarness(init: FaultSchedulerHarnessInit) {
  const { zones = 'ab', seed = 1, durationMs = 30_000, faults = [], steady = [], scoutsExpected = zones.length } = init;
  const schedule: FaultSchedule = { faults, steady, steadyWindowMs: 2000, scoutsExpected, ...(init.stop && { stop: init.stop }) };
  const story = createStory(2, planOf([shardOf(0, { needsMeetings: false, stopMs: durationMs })], durationMs));
  const timers = new Set<{ readonly node: NodeId; readonly atMs: number; readonly callback: () => void }>();
  const schedulers = new Map<NodeId, NodeFaultScheduler>();
  const recentByNode = new Map<NodeId, RecentThresholds>();
  const injections: RecordedInjection[] = [];
  const notes: NoteRow[] = [];
  const view = story.nodes.get('n0') as NodeState;
  const fromT0 = (ms: number): number => Math.round(ms - (view.chain.t0SwarmMs ?? Number.POSITIVE_INFINITY));

  const clockOf = (node: NodeId): RuntimeClock => ({
    nowMs: story.nowMs,
    wallMs: story.nowMs,
    turn: async () => {},
    after(ms, callback) {
      const timer = { node, atMs: story.nowMs() + ms, callback };
      timers.add(timer);
      return () => void timers.delete(timer);
    },
  });

  function executorOf(node: NodeId, { after, nowMs }: RuntimeClock): FaultExecutor {
    const ends = new Map<string, () => void>();
    return {
      healCommand: `heal ${node}`,
      preflight: async () => (init.rejectingNodes?.includes(node) ? 'its file does not allow pause' : null),
      apply({ id, fault, atMs }, report) {
        const injection: RecordedInjection = { node, name: fault.name, fromMs: fromT0(atMs), toMs: null };
        const end = (endMs: number): void => {
          for (const cancel of cancels) cancel();
          injection.toMs = fromT0(endMs);
          const outcome: FaultOutcome = injections.includes(injection)
            ? (init.healOutcome ?? { is: 'healed' })
            : { is: 'refused', why: 'called off' };
          after(init.healMs ?? 0, () => report(outcome, endMs));
        };
        const apply = (): void => {
          injections.push(injection);
          report({ is: 'applied', touched: [] }, atMs);
        };
        const cancels = [after(atMs - nowMs(), apply), after(atMs + fault.forMs - nowMs(), () => end(atMs + fault.forMs))];
        ends.set(id, () => end(nowMs()));
      },
      heal: (id) => ends.get(id)?.(),
      renew() {},
      async close() {},
    };
  }

  function startScheduler(node: NodeId): void {
    const state = story.nodes.get(node) as NodeState;
    const clock = clockOf(node);
    const recent = createRecentThresholds(schedule, {
      metrics: [{ name: 'failed', kind: 'rate', unit: 'percent', help: '' }],
      groups: [],
      types: [],
      t0SwarmMs: () => state.chain.t0SwarmMs,
      scales: () => [],
    });
    recentByNode.set(node, recent);
    const scheduler = new NodeFaultScheduler({
      clock,
      state,
      executor: executorOf(node, clock),
      addresses: [`10.0.0.${schedulers.size}`],
      bootId: init.colocatedNodes?.includes(node) ? 'shared' : node,
      onLocalPacketFault: () => init.onLocalPacketFault?.(node),
      commandLabels: init.readRole && {
        names: ['role'],
        read() {
          const reading = init.readRole?.(node, fromT0(story.nowMs()));
          return new Promise((resolve) => reading && resolve(reading));
        },
      },
      evaluateRecent: (range, respond) => queueMicrotask(() => respond(recent.evaluate(range))),
      emit: (event) => story.dispatch(node, event),
      note: (note) => void (state === view && notes.push({ ...note, atMs: fromT0(story.nowMs()) })),
    });
    schedulers.set(node, scheduler);
    if (state.config.role === 'scout') scheduler.wake();
    else scheduler.begin({ schedule, seed, durationMs });
  }

  function scout(node: NodeId, zone: string): void {
    story.join(node, { capabilities: { ...configOf(node, 2).capabilities, labels: { host: node, zone } } });
    startScheduler(node);
  }

  const sendCommand = (fault: FaultCommand): void =>
    story.dispatch('seed', { type: 'order', order: signedForTests({ order: 'fault', runId: 'run', fault }) });

  async function stepWhile(condition: () => boolean): Promise<void> {
    while (story.alive.size > 0 && condition()) {
      const nowMs = story.nowMs() + STEP_MS;
      story.until(nowMs);
      for (const timer of timers) if (timer.atMs <= nowMs && timers.delete(timer) && story.alive.has(timer.node)) timer.callback();
      await Promise.resolve();
      if (nowMs % 1000 !== 0) continue;
      const window = windowOf(nowMs - 1000, init.isFailing?.(fromT0(nowMs - 1000), injections) ?? false);
      for (const recent of recentByNode.values()) recent.add('n0', window, nowMs);
    }
  }

  for (const node of story.nodes.keys()) startScheduler(node);
  for (const [index, zone] of [...zones].entries()) scout(`scout${index}`, zone);
  for (const fault of faults) sendCommand(permitCommandOf(fault));
  const manifest = manifestOf({ onCoordinatorLoss: 'reelect', wallMsMax: durationMs + 60_000 });
  story.dispatch('seed', { type: 'order', order: signedForTests({ order: 'manifest', manifest }) });
  return {
    story,
    view,
    deeds: injections,
    notes,
    scout,
    order: sendCommand,
    stepWhile,
    /** Runs until `ms` after T0, or by default until all nodes have exited. */
    until: (ms = Number.POSITIVE_INFINITY): Promise<void> => stepWhile(() => fromT0(story.nowMs()) < ms),
    plays: (): Injection[] => injectionsOf(view),
  };
}
