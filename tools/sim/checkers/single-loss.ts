// Checks that a run under `reelect` needs no particular machine (P4). Unless the operator was warned before the load,
// the run survives the loss of any one node: no other node is lost with it, a new node can join, and commands take
// effect through any member. A swarm that has enough nodes with open ports must get no warning.

import type { EndReason } from '../../../node/core/messages.ts';
import { operatorCommandsOf } from '../../../node/core/state.ts';
import { founderOf, type SimSpec } from '../spec.ts';
import type { SimNode, SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';

const STOP_MS_MAX = 5000;

/** Two voters that every node can dial, and any third one, survive the loss of one. Seeds take their seats before load nodes join. */
function hasRedundancy({ nodes, expectNodes, expectWitnesses, minNodes = expectNodes }: SimSpec): boolean {
  const originals = nodes.slice(0, expectNodes + expectWitnesses);
  const voters = originals.filter(({ voter }) => voter);
  const hasClosedSeed = voters.some(({ role, closedTo }) => role === 'witness' && closedTo !== undefined);
  const loadNodeCount = minNodes < expectNodes ? originals.filter(({ role }) => role === 'load').length : expectNodes;
  if (originals.some(({ machine }) => machine !== undefined)) return false;
  return loadNodeCount >= 2 && voters.length >= 3 && voters.filter(({ closedTo }) => closedTo === undefined).length >= 2 && !hasClosedSeed;
}

export function checkSingleLoss({ spec, nodes, eventQueue, counts }: SimWorld): Checker {
  const lost = nodes[spec.onlyLoss ?? -1];
  if (lost === undefined && !spec.isHarmless) return {};
  const founder = founderOf(spec);
  const stopMs = spec.faults.find(({ kind }) => kind === 'stop-order')?.atMs;
  let hasStarted = false;
  let isWarned = false;
  let drainedMs = Number.POSITIVE_INFINITY;
  let end: { readonly reason: EndReason; readonly coordinator: SimNode } | null = null;

  function damage(): string | null {
    if (end?.reason !== (stopMs === undefined ? 'completed' : 'stopped')) return `the run ended with ${end?.reason ?? 'no verdict'}`;
    const state = end.coordinator.state!;
    const removed = state.chain.decisions.flatMap(({ kind, body }) => (kind === 'down' ? body.nodes.map(({ node }) => node) : []));
    const loadNodes = nodes.filter((node) => node !== lost && node.spec.role === 'load');
    const missing = loadNodes.find(({ id }) => removed.includes(id) || !state.chain.roster.has(id));
    if (missing !== undefined) return `${missing.id} was cut off`;
    if (operatorCommandsOf(state, spec.manifest.runId).scales.length === 0) return 'the scale command was lost';
    return stopMs !== undefined && drainedMs - stopMs > STOP_MS_MAX ? 'the stop command took too long' : null;
  }

  return {
    afterStep(node, _event, { report }) {
      for (const event of report) {
        if (event.event === 'phase' && event.phase === 'draining') drainedMs = Math.min(drainedMs, eventQueue.nowMs);
        if (event.event === 'phase' && event.phase === 'running') hasStarted = true;
        if (event.event !== 'redundancy' || event.warning === null || (hasStarted && lost !== undefined)) continue;
        if (hasRedundancy(spec)) failGuarantee('P4', `a swarm with enough open ports was warned that ${event.warning}`);
        isWarned ||= node.id === founder;
      }
    },
    judges(coordinator, { reason }) {
      end = { reason, coordinator };
    },
    atEnd() {
      if (lost === undefined) return;
      if (!hasStarted) failGuarantee('P4', 'the run never started, although every node could reach the seed');
      counts[isWarned ? 'lossesWarnedOf' : 'lossesSurvived'] += 1;
      const problem = isWarned ? null : damage();
      if (problem !== null) failGuarantee('P4', `${problem} after the loss of ${lost.id}, without a warning before the load`);
    },
  };
}
