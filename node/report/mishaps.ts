// What happened to the generator at one moment and is told nowhere in the log: a process that stood still, a worker that
// died. Windows know it of their own second; here it becomes events of the report, with their time and how long they
// lasted.

import type { NodeId } from '../core/messages.ts';
import { LOST_PART } from './lost-parts.ts';
import type { Note } from './notes.ts';
import type { Window } from './stats-types.ts';
import { formatDuration } from './units.ts';

export interface Mishap {
  readonly node: NodeId;
  /** Swarm time of its end. */
  readonly atMs: number;
  readonly is: 'worker died' | 'stood still';
  /** It lasted so long. */
  readonly ms: number;
}

/** Shorter pauses are in the figures, and their windows are tainted. */
export const STILL_MS_MIN = 2000;
/** Of a run; further ones are the same again. */
const MISHAPS_MAX = 200;

export const stoodStill = (name: string, ms: number): string => `${name} was unresponsive for ${formatDuration(ms)}`;

export function noteMishaps(mishaps: Mishap[], node: NodeId, { startMs, durationMs, health }: Window): void {
  if (mishaps.length >= MISHAPS_MAX) return;
  const atMs = startMs + durationMs;
  if (health.loopDelayMsMax >= STILL_MS_MIN) mishaps.push({ node, atMs, is: 'stood still', ms: health.loopDelayMsMax });
  if (health.tainted.includes(LOST_PART.worker)) mishaps.push({ node, atMs, is: 'worker died', ms: 0 });
}

export function mishapEvents(mishaps: readonly Mishap[], names: ReadonlyMap<NodeId, string>): (Note & { readonly atSwarmMs: number })[] {
  const sorted = [...mishaps].sort((left, right) => left.atMs - right.atMs);
  // One pause shows in the window of the node, and in that of the first word of its workers.
  const single = sorted.filter(
    ({ node, atMs, is, ms }, index) =>
      is !== 'stood still' || !sorted.slice(0, index).some((other) => other.node === node && other.is === is && other.atMs > atMs - ms),
  );
  return single.map(({ node, atMs, is, ms }) => {
    const name = names.get(node) ?? node;
    const event = { atSwarmMs: atMs, level: 'warning', kind: 'trouble' } as const;
    if (is === 'worker died') return { ...event, text: `a worker of ${name} died` };
    const spans = [{ kind: 'trouble', key: `${node} ${atMs}`, is: 'whole', agoMs: ms }] as const;
    return { ...event, text: stoodStill(name, ms), spans };
  });
}
