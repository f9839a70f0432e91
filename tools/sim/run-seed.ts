// Runs one seed: builds the cluster, runs the safety phase with its faults, heals, waits for the run to end, and checks
// the final state. Returns the coverage counts and any failure. A failing seed is run again with the transcript
// enabled.

import { checkAvailability } from './checkers/availability.ts';
import { type Checker, combineCheckers, type GuaranteeName, SimAlarm } from './checkers/checker.ts';
import { checkDefects } from './checkers/defects.ts';
import { createGhost, watchGhosts } from './checkers/ghost.ts';
import { checkOneCoordinator } from './checkers/p1-one-coordinator.ts';
import { checkConvergence } from './checkers/p2-convergence.ts';
import { checkOneOwner } from './checkers/p3-one-owner.ts';
import { checkExactLoad } from './checkers/p4-exact-load.ts';
import { checkNothingLeft } from './checkers/p5-nothing-left.ts';
import { checkCollectedFirst } from './checkers/p6-collect-first.ts';
import { checkNothingLost } from './checkers/p6-nothing-lost.ts';
import { checkOnlyInvited } from './checkers/p7-only-invited.ts';
import { checkReport } from './checkers/report.ts';
import { checkSetup } from './checkers/setup.ts';
import { checkSingleLoss } from './checkers/single-loss.ts';
import { core } from './core.ts';
import { type Counts, createCounts } from './counts.ts';
import { createDisk } from './disk.ts';
import { createBacklog, createUsage } from './event-loop.ts';
import { createEventQueue } from './event-queue.ts';
import { heal, injectFault, submit } from './faults.ts';
import { drawSpec } from './generate/draw-spec.ts';
import { createGossipPeers, maintainMeshes } from './network/gossip-mesh.ts';
import { createNetwork } from './network/network.ts';
import { deliver, startNode, stepNode } from './node-runner.ts';
import { createSimRandom, RANDOM_STREAM } from './random.ts';
import { endDeadlineMs, type NodeSpec, observerOf, type SimSpec } from './spec.ts';
import { createTrace } from './trace.ts';
import { createWorkers } from './workers.ts';
import { isUp, type Sabotage, type SimNode, type SimWorld } from './world.ts';

export interface SimFailure {
  readonly seed: number;
  /** The violated guarantee, or `crash` if the core threw an exception. */
  readonly guarantee: GuaranteeName | 'crash';
  readonly message: string;
  readonly atMs: number;
  /** The last lines of the transcript. */
  readonly lines: readonly string[];
}

export interface SeedOutcome {
  readonly seed: number;
  readonly traceHash: number;
  readonly counts: Counts;
  readonly failure: SimFailure | null;
}

export interface SeedOptions {
  readonly sabotage?: Sabotage;
  /** Called with each transcript line as it is produced. */
  readonly write?: (line: string) => void;
  /** Overrides the spec that would be drawn from the seed. */
  readonly spec?: SimSpec;
  /** Ends the simulation early and skips the final checks. */
  readonly shouldStop?: () => boolean;
  /** An additional checker, called before the guarantee checkers. */
  readonly watch?: (world: SimWorld) => Checker;
}

const LINES_SHOWN = 30;
const AUDIT_MS = 1000;

function createSimNode(spec: NodeSpec): SimNode {
  const node: Omit<SimNode, 'workers'> = {
    spec,
    index: spec.index,
    id: spec.id,
    clock: spec.clock,
    status: 'unborn',
    incarnation: 0,
    state: null,
    bornMs: 0,
    crashedMs: 0,
    isGone: false,
    inbox: [],
    backlog: createBacklog(),
    isWaking: false,
    usage: createUsage(),
    peers: createGossipPeers(),
    handshakes: { running: 0, waiting: [] },
    syncing: null,
    isSyncedWhilePaused: false,
    tickAtMs: 0,
    tickStreak: 0,
    disk: createDisk(),
    delivery: null,
    slowDiskUntilMs: 0,
    slowDiskSyncMs: 0,
    moves: 0,
    hasBundle: false,
    closeWindow: () => {},
    exit: null,
    exitMs: 0,
    ghost: createGhost(),
  };
  const simNode = node as SimNode;
  simNode.workers = createWorkers(simNode, 0);
  return simNode;
}

function createWorld(spec: SimSpec, options: SeedOptions, linesKept: number): SimWorld {
  const nodes = spec.nodes.map(createSimNode);
  const random = (purpose: number) => createSimRandom(spec.seed, purpose);
  const world: SimWorld = {
    spec,
    core,
    eventQueue: createEventQueue(),
    nodes,
    nodeById: new Map(nodes.map((node) => [node.id, node])),
    network: createNetwork(nodes.length),
    trace: createTrace({ keep: linesKept, ...(options.write === undefined ? {} : { write: options.write }) }),
    counts: createCounts(),
    sabotage: options.sabotage ?? {},
    random: {
      network: random(RANDOM_STREAM.network),
      disk: random(RANDOM_STREAM.disk),
      workers: random(RANDOM_STREAM.workers),
      nodes: random(RANDOM_STREAM.nodes),
    },
    deliver: (node, event) => deliver(world, node, event),
    step: (node, event) => stepNode(world, node, event),
    checkers: combineCheckers([]),
    isHealed: false,
    extraLoss: 0,
    sealed: new Set(),
    commands: { stops: 0, scales: 0, aborts: 0 },
    runs: spec.plan.shards.map(() => []),
  };
  const checks = [
    watchGhosts,
    options.watch ?? (() => ({})),
    checkOneCoordinator,
    checkConvergence,
    checkOneOwner,
    checkExactLoad,
    checkSetup,
    checkDefects,
    checkNothingLeft,
    checkNothingLost,
    checkCollectedFirst,
    checkOnlyInvited,
    checkReport,
    checkAvailability,
    checkSingleLoss,
  ];
  world.checkers = combineCheckers(checks.map((check) => check(world)));
  return world;
}

function schedule(world: SimWorld): void {
  const { spec, eventQueue } = world;
  for (const node of world.nodes) {
    if (node.spec.bornMs === Number.POSITIVE_INFINITY) continue;
    eventQueue.at(node.spec.bornMs, () => startNode(world, node));
    if (node.spec.bornMs >= 5000) world.counts.lateJoiners += 1;
  }
  eventQueue.at(spec.submitMs, () => submit(world, world.nodes[spec.submitTo]!));
  for (const fault of spec.faults) eventQueue.at(fault.atMs, () => injectFault(world, fault));
  // Heal after all faults that end at `healMs`.
  eventQueue.at(spec.healMs + 1, () => heal(world));
  if (spec.costs !== undefined) maintainMeshes(world);
  const audit = (): void => {
    world.checkers.audit();
    eventQueue.after(AUDIT_MS, audit);
  };
  eventQueue.after(AUDIT_MS, audit);
}

const isOver = (world: SimWorld): boolean =>
  world.eventQueue.nowMs > world.spec.submitMs + 5000 &&
  world.nodes.every(
    (node) =>
      !isUp(node) &&
      (node.status !== 'unborn' || node.spec.bornMs === Number.POSITIVE_INFINITY) &&
      (node.status !== 'crashed' || node.isGone || world.isHealed),
  );

function simulate(world: SimWorld, { shouldStop }: SeedOptions): void {
  schedule(world);
  const deadlineMs = endDeadlineMs(world.spec) + 2 * AUDIT_MS;
  let nextPollMs = 0;
  while (world.eventQueue.runNext(deadlineMs)) {
    if (world.eventQueue.nowMs < nextPollMs) continue;
    nextPollMs = world.eventQueue.nowMs + 250;
    if (shouldStop?.() === true) return;
    if (isOver(world)) break;
  }
  const drainUntilMs = world.eventQueue.nowMs + 2 * world.spec.timing.stopMs;
  while (world.eventQueue.runNext(drainUntilMs)) {
    // Workers exit shortly after their nodes, so drain the remaining events.
  }
  world.checkers.atEnd();
}

export function simulateOnce(spec: SimSpec, options: SeedOptions, linesKept: number): SeedOutcome {
  const world = createWorld(spec, options, linesKept);
  let failure: SimFailure | null = null;
  try {
    simulate(world, options);
  } catch (error) {
    const guarantee = error instanceof SimAlarm ? error.guarantee : 'crash';
    const message = error instanceof SimAlarm ? error.message : String(error instanceof Error ? error.stack : error);
    failure = { seed: spec.seed, guarantee, message, atMs: world.eventQueue.nowMs, lines: world.trace.lines.slice(-LINES_SHOWN) };
  }
  world.counts.virtualSeconds = Math.round(world.eventQueue.nowMs / 1000);
  world.counts.faultFree = spec.isFaultFree ? 1 : 0;
  world.counts.costModels = Number(spec.costs !== undefined);
  world.counts.observers = Number(observerOf(spec) !== undefined);
  world.counts.minNodeSwarms = Number((spec.minNodes ?? spec.expectNodes) < spec.expectNodes);
  world.counts.harmlessStalls = Number(spec.isHarmless && spec.faults.some(({ kind }) => kind === 'sigstop' || kind === 'outage'));
  world.counts.turnovers = Number(spec.mustComplete === true);
  return { seed: spec.seed, traceHash: world.trace.hash, counts: world.counts, failure };
}

export function runSeed(seed: number, options: SeedOptions = {}): SeedOutcome {
  const spec = options.spec ?? drawSpec(seed);
  const outcome = simulateOnce(spec, options, 0);
  if (outcome.failure === null || options.write !== undefined) return outcome;
  const replay = simulateOnce(spec, options, LINES_SHOWN);
  return { ...outcome, failure: { ...outcome.failure, lines: replay.failure?.lines ?? [] } };
}
