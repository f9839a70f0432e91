// Checks P3 (one owner): no shard runs on two nodes at the same true time, and a node runs only what it has claimed in
// the log. In a run without faults, every shard is claimed exactly once, unless a node's defect moves it before the start.

import type { Claim } from '../../../node/core/messages.ts';
import type { SimNode, SimWorld } from '../world.ts';
import { type Checker, failGuarantee } from './checker.ts';

const failClaimCount = (shard: number, times: number): void =>
  failGuarantee('P3', `shard ${shard} was claimed ${times} times in a run without faults`);

export function checkOneOwner(world: SimWorld): Checker {
  const running = new Map<number, { node: SimNode; claim: Claim }>();
  /** The key `node shard.epoch` of every claim written, and the number of claims per shard. */
  const claimed = new Set<string>();
  const timesClaimed = new Map<number, number>();
  /** The decisions that confirmed defects after the first roster. Each may move a shard once. */
  let exchanges = 0;
  const keyOf = (node: SimNode, claim: Claim): string => `${node.id} ${claim.shard}.${claim.epoch}`;
  return {
    afterStep(node, _event, effects) {
      for (const entry of effects.persist) {
        if (entry.kind === 'roster' && entry.body.manifest === null && entry.body.add.some(({ exclusion }) => exclusion !== undefined))
          exchanges += 1;
        if (entry.kind !== 'claim') continue;
        for (const claim of entry.body.claims) {
          const times = (timesClaimed.get(claim.shard) ?? 0) + 1;
          const isExchange = times <= 1 + exchanges && node.state?.chain.phase === 'claiming' && !claimed.has(keyOf(node, claim));
          if (world.spec.isFaultFree && times > 1 && !isExchange) failClaimCount(claim.shard, times);
          claimed.add(keyOf(node, claim));
          timesClaimed.set(claim.shard, times);
        }
      }
    },
    runBegins(node, claim) {
      world.trace.note(world.eventQueue.nowMs, `load ${claim.shard}.${claim.epoch} runs on ${node.id}`);
      const other = running.get(claim.shard);
      if (other !== undefined)
        failGuarantee(
          'P3',
          `shard ${claim.shard} runs on ${other.node.id} (epoch ${other.claim.epoch}) and on ${node.id} (epoch ${claim.epoch})`,
        );
      if (!claimed.has(keyOf(node, claim))) failGuarantee('P3', `${node.id} runs ${claim.shard}.${claim.epoch} without having claimed it`);
      running.set(claim.shard, { node, claim });
    },
    runEnds(node, claim) {
      world.trace.note(world.eventQueue.nowMs, `load ${claim.shard}.${claim.epoch} ended on ${node.id}`);
      if (running.get(claim.shard)?.node === node) running.delete(claim.shard);
    },
    atEnd() {
      if (!world.spec.isFaultFree) return;
      for (const { id } of world.spec.plan.shards) if (!timesClaimed.has(id)) failClaimCount(id, 0);
    },
  };
}
