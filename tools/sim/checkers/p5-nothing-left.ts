// Checks P5 (nothing left behind). Load must stop within the owner lease plus stop time of the last acknowledged status
// report, and workers must not outlive their node. A node must exit in bounded time after it loses the coordinator,
// after the seal, and after the time limit. All bounds are computed from Timing in true time, with allowance for drift
// and runtime delays.

import { WALL_LIMIT_MESSAGE } from '../../../node/core/exit-conditions.ts';
import { hasQuorum } from '../../../node/core/quorum.ts';
import { DRIFT_MAX } from '../clock.ts';
import { endDeadlineMs, observerOf, teardownMs, witnessAloneMs } from '../spec.ts';
import { runningCount } from '../workers.ts';
import { isUp, type SimNode, type SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';

/** Allowance for ticks, disk syncs and draining, on top of the timers. */
const SLACK_MS = 4000;
const WORKER_EXIT_MS = 150;
/** Time after healing for an election, and for the leases of earlier terms to expire. */
const RECOVERY_MS = 15_000;

interface Bounds {
  readonly loadMs: number;
  readonly isolatedMs: number;
  readonly sealedMs: number;
  /** For the node that wrote the verdict, which waits for witnesses to fetch it. */
  readonly evaluatorMs: number;
  readonly wallMs: number;
  readonly formMs: number;
  readonly endMs: number;
}

function boundsOf(world: SimWorld): Bounds {
  const { timing, plan, manifest } = world.spec;
  const drift = 1 + 2 * DRIFT_MAX;
  const observerWaitMs = observerOf(world.spec) === undefined ? 0 : timing.observerWaitMs;
  const windDownMs = timing.stopMs + plan.gracefulStopMs + timing.flushMs + teardownMs(world.spec);
  return {
    // P3 checks leases exactly. Here it only matters that load ends even if no node is left to stop it.
    loadMs: (timing.ownerLeaseMs + timing.stopMs) * drift + SLACK_MS,
    isolatedMs: (timing.graceMs + windDownMs) * drift + SLACK_MS,
    sealedMs: windDownMs * drift + SLACK_MS,
    evaluatorMs: (windDownMs + Math.max(timing.graceMs * 2, observerWaitMs)) * drift + SLACK_MS,
    wallMs: (manifest.wallMsMax + windDownMs + timing.graceMs) * drift + SLACK_MS,
    formMs: (timing.formMsMax + timing.graceMs) * drift + SLACK_MS,
    endMs: endDeadlineMs(world.spec),
  };
}

const formatMs = (ms: number): string => `${Math.round(ms)} ms`;

export function checkNothingLeft(world: SimWorld): Checker {
  const bounds = boundsOf(world);
  const { eventQueue } = world;
  const observer = observerOf(world.spec);
  const evaluators = new Set<SimNode>();
  /** Entries may arrive long before the votes that validate them, and a seal may be void. */
  const lastFormingMs = new Map<SimNode, number>();
  const lastPausedMs = new Map<SimNode, number>();
  const lastOpenMs = new Map<SimNode, number>();

  const isolatedMsOf = ({ spec }: SimNode): number =>
    bounds.isolatedMs + (spec.role === 'witness' ? witnessAloneMs(world.spec) - world.spec.timing.graceMs : 0);
  const checkUp = (node: SimNode): void => {
    const { ghost } = node;
    const nowMs = eventQueue.nowMs;
    // A paused process does not count that time as silence.
    if (node.status === 'paused') return void lastPausedMs.set(node, nowMs);
    // Entries without their votes leave a node forming, so the phase, which selects the bound, is the only value read
    // from the node.
    const phase = node.state!.chain.phase;
    // An observer costs nothing, so until it has the verdict, only the bound of the whole simulation applies.
    if (node.spec === observer && phase !== 'sealed') return void lastOpenMs.set(node, nowMs);
    if (phase === 'forming') lastFormingMs.set(node, nowMs);
    if (phase !== 'sealed') lastOpenMs.set(node, nowMs);
    const aloneSinceMs = Math.max(ghost.contactMs, ghost.rosterMs, lastFormingMs.get(node) ?? 0, lastPausedMs.get(node) ?? 0);
    // The node that wrote the verdict may wait alone for an observer, which may return long after the last heartbeat.
    // The bound of a sealed run applies to both.
    const isHandingOver = phase === 'sealed' && (evaluators.has(node) || node.spec === observer);
    if (phase !== 'forming' && !isHandingOver && nowMs - aloneSinceMs > isolatedMsOf(node)) {
      failGuarantee('P5', `${node.id} is still running ${formatMs(nowMs - aloneSinceMs)} after its last contact with a coordinator`);
    }
    if (phase === 'forming' && nowMs - node.bornMs > bounds.formMs && nowMs - ghost.contactMs > bounds.isolatedMs)
      failGuarantee('P5', `${node.id} is still running ${formatMs(nowMs - node.bornMs)} after its start, without a roster`);
    // A paused process cannot exit, and it still lingers after it resumes.
    const sealedMs = Math.max(ghost.sealedMs, node.bornMs, lastOpenMs.get(node) ?? 0, lastPausedMs.get(node) ?? 0);
    if (phase === 'sealed' && nowMs - sealedMs > (evaluators.has(node) ? bounds.evaluatorMs : bounds.sealedMs))
      failGuarantee('P5', `${node.id} is still running ${formatMs(nowMs - sealedMs)} after the run was sealed`);
    // A swarm that is sealed while forming has had no run, even if it saw a void roster. Only the two bounds above apply.
    const hasRun = phase !== 'forming' && lastFormingMs.get(node) !== (lastOpenMs.get(node) ?? -1);
    if (
      hasRun &&
      ghost.rosterMs >= 0 &&
      nowMs - ghost.manifestMs > bounds.wallMs + (evaluators.has(node) ? bounds.evaluatorMs - bounds.sealedMs : 0)
    )
      failGuarantee('P5', `${node.id} is still running ${formatMs(nowMs - ghost.manifestMs)} after the manifest`);
  };
  const checkLoad = (node: SimNode): void => {
    if (node.incarnation === 0 || runningCount(node.workers) === 0) return;
    const nowMs = eventQueue.nowMs;
    if (node.status === 'exited' && nowMs - node.exitMs > WORKER_EXIT_MS)
      failGuarantee('P5', `load of ${node.id} runs ${formatMs(nowMs - node.exitMs)} after its node left`);
    if (node.status === 'crashed') {
      if (nowMs - node.crashedMs > WORKER_EXIT_MS)
        failGuarantee('P5', `load of ${node.id} runs ${formatMs(nowMs - node.crashedMs)} after its node died`);
      return;
    }
    if (nowMs - node.ghost.grantBaseMs > bounds.loadMs)
      failGuarantee('P5', `load of ${node.id} runs ${formatMs(nowMs - node.ghost.grantBaseMs)} after its last acknowledged status report`);
  };
  /** Once a majority is connected again, the run must reach a verdict. */
  let mustSeal: boolean | null = null;
  /** Each node counts the time limit from when it first saw the manifest, so one that was isolated earlier exits first. */
  let hasHitTimeLimit = false;
  let isSealed = false;
  const checkMajority = (): void => {
    if (mustSeal !== null || eventQueue.nowMs < world.spec.healMs + RECOVERY_MS) return;
    const inContact = world.nodes.filter(
      (node) => node.status === 'live' && node.ghost.rosterMs >= 0 && eventQueue.nowMs - node.ghost.contactMs < world.spec.timing.leaseMs,
    );
    const isInContact = (voter: string): boolean => inContact.some(({ id }) => id === voter);
    mustSeal = inContact.some(({ state }) => hasQuorum(state!.chain.committee, isInContact));
  };
  return {
    afterStep(_node, _event, effects) {
      for (const entry of effects.persist) if (entry.kind === 'phase' && entry.body.phase === 'sealed') isSealed = true;
      if (effects.exit?.message === WALL_LIMIT_MESSAGE) hasHitTimeLimit = true;
    },
    judges(node) {
      evaluators.add(node);
    },
    audit() {
      checkMajority();
      for (const node of world.nodes) {
        if (isUp(node)) checkUp(node);
        checkLoad(node);
      }
      if (eventQueue.nowMs <= bounds.endMs) return;
      const stillUp = world.nodes.filter(isUp).map((node) => node.id);
      if (stillUp.length > 0)
        failGuarantee('P5', `${stillUp.join(', ')} still running ${formatMs(eventQueue.nowMs - world.spec.healMs)} after the heal`);
    },
    atEnd() {
      if (mustSeal === true && !isSealed && !hasHitTimeLimit)
        failGuarantee('P5', 'a majority was connected after the heal, but the run ended without a verdict');
      for (const node of world.nodes)
        if (node.incarnation > 0 && runningCount(node.workers) > 0) failGuarantee('P5', `load of ${node.id} runs after all nodes are gone`);
    },
  };
}
