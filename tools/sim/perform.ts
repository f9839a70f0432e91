// Performs the effects of one step against the modeled disk, mesh and workers, in the order defined in events.ts.
// Operations that the core starts (loading the plan, provisioning, preparing, evaluating) complete after random delays
// and fail at the rates in the spec.

import type { ExitName } from '../../node/base/errors.ts';
import type { Effects, NodeEvent, StartEffect } from '../../node/core/events.ts';
import { EXIT_OF_REASON } from '../../node/core/lifecycle.ts';
import type { MeetingFacts } from '../../node/plan/plan-types.ts';
import { bundleRetryMs } from '../../node/runtime/load-run.ts';
import { countName } from './counts.ts';
import { updateDeliveryView } from './delivery.ts';
import { dialPeer, dropLinks, isBlocked, publishGossip, sendMessage, topologyChanged } from './network/network.ts';
import { defectOf } from './spec.ts';
import { grantLoad, killWorkers, startLoad, stopLoad } from './workers.ts';
import { isUp, type SimNode, type SimWorld } from './world.ts';

const BUNDLE_ATTEMPT_MS = 500;
/** The longest setup or teardown. */
const HOOK_MS_MAX = 5000;

export function makeDurable(node: SimNode, effects: Effects): void {
  for (const entry of effects.persist) node.disk.own.push(entry);
}

/**
 * For every Nth seed, sent messages are frozen. This detects a node that mutates a message after sending it, which
 * would leak later state to its peers.
 */
const FREEZE_EVERY = 16;

function freezeDeep(value: unknown): void {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value) || value instanceof Uint8Array) return;
  Object.freeze(value);
  for (const part of Object.values(value)) freezeDeep(part);
}

/** Performs the effects that follow the disk sync. */
export function performEffects(world: SimWorld, node: SimNode, effects: Effects): void {
  if (world.spec.seed % FREEZE_EVERY === 0) {
    for (const gossip of effects.publish) freezeDeep(gossip);
    for (const sent of effects.send) freezeDeep(sent.message);
  }
  for (const entry of effects.keep) node.disk.kept.push({ entry, atMs: world.eventQueue.nowMs });
  for (const gossip of effects.publish) publishGossip(world, node, gossip);
  for (const dial of effects.dial) {
    const peer = world.nodeById.get(dial.peer);
    if (dial.connect && peer !== undefined) dialPeer(world, node, peer);
  }
  for (const { to, message } of effects.send) sendMessage(world, node, to, message);
  updateDeliveryView(world, node);
  for (const start of effects.start) performStart(world, node, start);
  for (const stop of effects.stop) stopLoad(world, node.workers, stop);
  if (effects.exit !== null) exitNode(world, node, effects.exit.exit);
}

function exitNode(world: SimWorld, node: SimNode, exit: ExitName): void {
  node.status = 'exited';
  node.exit = exit;
  node.exitMs = world.eventQueue.nowMs;
  node.inbox = [];
  countName(world.counts.exits, exit);
  killWorkers(world, node.workers);
  dropLinks(world, node, 20);
  topologyChanged(world.network);
}

/** Delivers a response to the current incarnation of the node only. */
function respond(world: SimWorld, node: SimNode, delayMs: number, event: NodeEvent): void {
  const incarnation = node.incarnation;
  world.eventQueue.after(delayMs, () => {
    if (node.incarnation === incarnation) world.deliver(node, event);
  });
}

function performStart(world: SimWorld, node: SimNode, start: StartEffect): void {
  const { workers: random } = world.random;
  const { failureRates } = world.spec;
  switch (start.what) {
    case 'load-plan':
      loadPlan(world, node, start, node.incarnation, bundleRetryMs(world.spec.timing.coordinatorTimeoutMs) / BUNDLE_ATTEMPT_MS);
      return;
    case 'prepare': {
      const problem = random.bernoulli(failureRates.prepareFails) ? 'no such program' : null;
      respond(world, node, random.between(5, 800), { type: 'prepared', nowMs: 0, claims: start.claims, problem });
      return;
    }
    case 'run-hook': {
      const { hook } = start;
      const problem = random.bernoulli(hook === 'setup' ? failureRates.provisionFails : failureRates.teardownFails)
        ? `${hook} failed`
        : null;
      const data = hook === 'setup' ? `result of ${node.id}` : '';
      respond(world, node, random.skewedLow(20, HOOK_MS_MAX), { type: 'hook-finished', nowMs: 0, hook, data, problem });
      return;
    }
    case 'provision':
      provision(world, node, start);
      return;
    case 'load':
      startLoad(world, node.workers, start);
      return;
    case 'grant':
      grantLoad(world, node.workers, start.untilMs);
      return;
    case 'teardown': {
      const failures = random.bernoulli(failureRates.teardownFails) ? 1 : 0;
      respond(world, node, random.between(20, 1000), {
        type: 'torn-down',
        nowMs: 0,
        claim: start.claim,
        meetings: start.meetings,
        failures,
      });
      return;
    }
    case 'close-window':
      world.eventQueue.after(random.between(2, 200), node.closeWindow);
      return;
    case 'evaluate':
      world.counts.judged += 1;
      countName(world.counts.endings, start.reason);
      world.checkers.judges(node, start);
      respond(world, node, random.between(20, 800), {
        type: 'evaluated',
        nowMs: 0,
        exit: EXIT_OF_REASON[start.reason],
        message: start.message,
      });
      return;
    case 'stop-setup':
    case 'share-setup':
    case 'scale':
      return;
  }
}

function loadPlan(
  world: SimWorld,
  node: SimNode,
  start: Extract<StartEffect, { what: 'load-plan' }>,
  incarnation: number,
  attemptsLeft: number,
): void {
  if (node.incarnation !== incarnation || !isUp(node)) return;
  const { workers: random } = world.random;
  const canServeBundle = (id: string): boolean => {
    const peer = world.nodeById.get(id);
    return (
      peer?.hasBundle === true &&
      peer.status === 'live' &&
      !isBlocked(world.network, node.index, peer.index) &&
      !isBlocked(world.network, peer.index, node.index)
    );
  };
  if (node.hasBundle || start.from.some(canServeBundle)) {
    node.hasBundle = true;
    const defect = defectOf(world.spec, node);
    const failed = random.bernoulli(world.spec.failureRates.loadPlanFails) || defect?.lacksPlan === true;
    const event: NodeEvent = failed
      ? { type: 'plan-failed', nowMs: 0, message: 'hashes differ' }
      : { type: 'plan-loaded', nowMs: 0, plan: world.spec.plan };
    const loadMs = random.between(5, 300);
    respond(world, node, loadMs, event);
    const troubles = defect === undefined ? [] : [{ work: defect.work, message: 'cannot find a program' }];
    if (!failed) respond(world, node, loadMs + (defect?.checkMs ?? 0), { type: 'preflight-finished', nowMs: 0, troubles });
    return;
  }
  if (attemptsLeft <= 0) {
    node.wasCutOffFromBundle = !world.spec.isHarmless;
    return respond(world, node, 0, { type: 'plan-failed', nowMs: 0, message: 'no peer has the bundle' });
  }
  world.eventQueue.after(BUNDLE_ATTEMPT_MS, () => loadPlan(world, node, start, incarnation, attemptsLeft - 1));
}

/** Returns the meetings in one or two batches, as a slow target would. */
function provision(world: SimWorld, node: SimNode, start: Extract<StartEffect, { what: 'provision' }>): void {
  const { workers: random } = world.random;
  const { claim, meetings } = start;
  if (random.bernoulli(world.spec.failureRates.provisionFails)) {
    return respond(world, node, random.between(50, 2000), { type: 'provision-failed', nowMs: 0, claim, message: 'target returned 503' });
  }
  const provisioned = meetings.map((meeting): MeetingFacts => ({ meeting, values: { pin: `${meeting}-${node.id}` } }));
  const splitAt = random.integer(0, provisioned.length);
  const firstMs = random.between(50, 1500);
  if (splitAt > 0) respond(world, node, firstMs, { type: 'meetings-provisioned', nowMs: 0, claim, facts: provisioned.slice(0, splitAt) });
  if (splitAt < provisioned.length)
    respond(world, node, firstMs + random.between(0, 1000), {
      type: 'meetings-provisioned',
      nowMs: 0,
      claim,
      facts: provisioned.slice(splitAt),
    });
}
