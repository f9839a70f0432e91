// Checks the swarm's part of "collect before cleaning" (P6). A node deletes only those windows of its spool that the author
// of the verdict has counted. That author stays for an observer that lacks the verdict, because its instance and its report
// end when it exits. test/compliance/cloud.ts checks the part of `launch` and `reap`.

import type { ExitName } from '../../../node/base/errors.ts';
import { contiguousUpTo } from '../../../node/base/number-set.ts';
import { removableWindowLast } from '../../../node/runtime/spool-removal.ts';
import { numbersOf } from '../disk.ts';
import { observerOf } from '../spec.ts';
import type { SimNode, SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';

interface Seal {
  readonly incarnation: number;
  /** On the clock of its author. */
  readonly atMs: number;
}

export function checkCollectedFirst({ spec, nodes }: SimWorld): Checker {
  const seals = new Map<SimNode, Seal>();
  const observer = nodes[observerOf(spec)?.index ?? -1];
  let hasObserverLeft = false;

  const checkSpool = (node: SimNode, exit: ExitName): void => {
    const collected = [...seals].map(([{ disk, incarnation }, seal]) => {
      // A node that restarts counts its stored windows again.
      const windows = incarnation === seal.incarnation ? disk.counted : disk.stored;
      return contiguousUpTo(numbersOf(windows, node.id));
    });
    const collectedLast = Math.max(0, ...collected);
    const removedLast = removableWindowLast(node.state!, exit);
    if (removedLast > collectedLast)
      failGuarantee('P6', `${node.id} deletes its windows up to ${removedLast}, but a report holds them only up to ${collectedLast}`);
  };

  const checkReportIsKept = (node: SimNode, exit: ExitName): void => {
    const { chain, coordinator, leave, nowMs } = node.state!;
    const seal = seals.get(node);
    if (observer === undefined || hasObserverLeft || seal?.incarnation !== node.incarnation) return;
    const holdsReport = chain.phase === 'sealed' && chain.t0SwarmMs !== null && coordinator?.node === node.id;
    const isForced = leave !== 'no' || exit === 'storageFailed';
    const keptMs = nowMs - seal.atMs;
    if (holdsReport && !isForced && keptMs < spec.timing.observerWaitMs)
      failGuarantee('P6', `${node.id} exits with the report after ${Math.round(keptMs)} ms, although the observer has not collected it`);
  };

  return {
    afterStep(node, { nowMs }, effects) {
      for (const entry of effects.persist) {
        if (entry.kind === 'phase' && entry.body.phase === 'sealed') seals.set(node, { incarnation: node.incarnation, atMs: nowMs });
        // An observer says `bye` as soon as it has the verdict.
        if (node === observer && (entry.kind === 'bye' || entry.kind === 'release')) hasObserverLeft = true;
      }
      if (effects.exit === null) return;
      checkSpool(node, effects.exit.exit);
      checkReportIsKept(node, effects.exit.exit);
    },
  };
}
