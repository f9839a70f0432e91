// Adds to a schedule of random faults what happens when a swarm is operated: a machine changes its address, a disk fills up,
// and the operator raises the load after nodes have joined.

import { createSimRandom, RANDOM_STREAM } from '../random.ts';
import type { FaultKind, FaultSpec, SimSpec } from '../spec.ts';

/** A node that starts later usually misses the first roster. */
const LATE_MS = 5000;

/** Returns `spec` itself if nothing is added, as for every schedule with a known outcome. */
export function withOperations(spec: SimSpec): SimSpec {
  const { nodes, healMs } = spec;
  if (spec.isHarmless || spec.mustComplete === true) return spec;
  const random = createSimRandom(spec.seed, RANDOM_STREAM.operations);
  const draw = (kind: FaultKind, probability: number, durationMs: number, amount: number): FaultSpec[] => {
    const target = random.bernoulli(0.35) ? 'coordinator' : random.integer(0, nodes.length - 1);
    return random.bernoulli(probability) ? [{ kind, atMs: Math.round(random.between(200, healMs)), durationMs, target, amount }] : [];
  };
  const hasJoiner = nodes.some(({ bornMs }) => bornMs >= LATE_MS && bornMs < healMs);
  const added = [
    ...draw('new-address', 0.15, Math.round(random.skewedLow(300, 25_000)), 0),
    ...draw('disk-full', 0.1, 0, 0),
    ...draw('scale-order', hasJoiner ? 0.5 : 0, 0, random.between(1.5, 5)),
  ];
  return added.length === 0 ? spec : { ...spec, faults: [...spec.faults, ...added].sort((a, b) => a.atMs - b.atMs) };
}
