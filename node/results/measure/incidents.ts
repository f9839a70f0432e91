// Incidents of the load generator that the swarm's log does not record: a stalled process or a dead worker. Windows
// report them for their own second, and this file turns them into report events with a time and a duration.

import type { NodeId } from '../../core/messages.ts';
import type { Window } from '../../stats/stats-types.ts';
import { formatElapsed } from '../../stats/units.ts';
import { LOST_PART } from '../schemas/lost-parts.ts';
import type { Note } from './notes.ts';

/** The kind of a stall, as checkpoints store it. */
const STALL = 'stood still';

export interface GeneratorIncident {
  readonly node: NodeId;
  /** Swarm time at which the incident ended. */
  readonly atMs: number;
  readonly is: 'worker died' | typeof STALL;
  /** Duration of the incident. */
  readonly ms: number;
}

/** Shorter stalls appear only in the metrics and as tainted windows. */
export const STALL_MS_MIN = 2000;
/** Maximum per run. Further incidents would only repeat these. */
const INCIDENTS_MAX = 200;

export const unresponsiveText = (name: string, ms: number): string => `${name} was unresponsive for ${formatElapsed(ms)}`;

export function recordIncidents(incidents: GeneratorIncident[], node: NodeId, { startMs, durationMs, health }: Window): void {
  if (incidents.length >= INCIDENTS_MAX) return;
  const atMs = startMs + durationMs;
  if (health.loopDelayMsMax >= STALL_MS_MIN) incidents.push({ node, atMs, is: STALL, ms: health.loopDelayMsMax });
  if (health.tainted.includes(LOST_PART.worker)) incidents.push({ node, atMs, is: 'worker died', ms: 0 });
}

export function incidentEvents(
  incidents: readonly GeneratorIncident[],
  names: ReadonlyMap<NodeId, string>,
): (Note & { readonly atSwarmMs: number })[] {
  const sorted = [...incidents].sort((left, right) => left.atMs - right.atMs);
  // One stall appears both in the node's window and in the window with the next message from its workers.
  const distinct = sorted.filter(
    ({ node, atMs, is, ms }, index) =>
      is !== STALL || !sorted.slice(0, index).some((other) => other.node === node && other.is === is && other.atMs > atMs - ms),
  );
  return distinct.map(({ node, atMs, is, ms }) => {
    const name = names.get(node) ?? node;
    const event = { atSwarmMs: atMs, level: 'warning', kind: 'trouble' } as const;
    if (is === 'worker died') return { ...event, text: `a worker of ${name} died` };
    const spans = [{ kind: 'trouble', key: `${node} ${atMs}`, is: 'whole', agoMs: ms }] as const;
    return { ...event, text: unresponsiveText(name, ms), spans };
  });
}
