// Checks the core's part of P7 (only invited): commands without the operator's signature have no effect, and every
// stored entry was sealed by its named author. An author outside the roster cannot obtain a shard, win a term, or end
// the run.

import type { EndReason } from '../../../node/core/messages.ts';
import { mockVerifyCommand } from '../mock-crypto.ts';
import type { SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';

const COMMAND_KINDS: ReadonlySet<string> = new Set(['manifest', 'stop', 'scale', 'fault']);
const AUDIT_EVERY_S = 5;

export function checkOnlyInvited(world: SimWorld): Checker {
  let audits = 0;
  let isSealedByMember = false;
  const checkReason = (reason: EndReason | null): void => {
    if (reason === 'stopped' && world.commands.stops === 0)
      failGuarantee('P7', 'the run was stopped, but the operator never sent a stop command');
  };
  return {
    afterStep(node, _event, effects) {
      for (const entry of effects.persist) {
        if (entry.kind === 'phase') {
          checkReason(entry.body.reason);
          if (entry.body.phase === 'sealed') isSealedByMember = true;
        }
        if (COMMAND_KINDS.has(entry.kind) && !mockVerifyCommand(entry.body as Parameters<typeof mockVerifyCommand>[0]))
          failGuarantee('P7', `${node.id} accepted a command that the operator did not sign`);
      }
      for (const entry of effects.keep)
        if (!world.sealed.has(entry)) failGuarantee('P7', `${node.id} keeps ${entry.author}#${entry.seq}, which its author never sealed`);
    },
    judges(_node, evaluation) {
      if (world.spec.isHarmless && evaluation.reason !== 'completed')
        failGuarantee(
          'P7',
          `the run ended with ${evaluation.reason}, and all that happened was ${world.spec.faults.map((fault) => fault.kind).join(', ')}`,
        );
    },
    atEnd() {
      if (world.spec.isHarmless && world.counts.judged === 0)
        failGuarantee(
          'P7',
          `the run was never evaluated, and all that happened was ${world.spec.faults.map((fault) => fault.kind).join(', ')}`,
        );
    },
    audit() {
      audits += 1;
      if (audits % AUDIT_EVERY_S !== 0) return;
      let checked: unknown = null;
      for (const node of world.nodes) {
        if (node.status !== 'live' || node.state === null) continue;
        const coordinator = node.state.coordinator;
        if (coordinator !== null && !world.nodeById.has(coordinator.node))
          failGuarantee('P7', `${node.id} follows the intruder ${coordinator.node}`);
        // The nodes of a large swarm share one assignment.
        const owners = node.state.assignment === checked ? [] : world.core.ownersOf(node.state).values();
        checked = node.state.assignment;
        for (const { owner } of owners)
          if (!world.nodeById.has(owner)) failGuarantee('P7', `${node.id} sees a shard owned by the intruder ${owner}`);
        if (!isSealedByMember && node.state.chain.phase === 'sealed')
          failGuarantee('P7', `${node.id} considers the run sealed, but no member sealed it`);
      }
    },
  };
}
