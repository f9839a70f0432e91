// Lists the biggest changes within a run: the statistic that changed most in each of its worst incidents, with the nearest event.

import type { LevelShift, Marker } from '../../schemas/analysis-types.ts';
import type { EndpointDeviation } from '../../schemas/impact-types.ts';
import type { Incident } from '../../schemas/incidents.ts';
import type { Summary, TimelineReport } from '../../schemas/summary-types.ts';
import { worstFirst } from '../findings.ts';
import { eventMarkers, nearestMarker } from './change-markers.ts';

const CHANGES_MAX = 3;
/** Media quality is scored every five seconds, so the time of an incident can be this far off. */
const UNCERTAINTY_MS = 5000;

/** In order of precedence. Throughput comes last, because it also falls as a consequence of the others. */
const ASPECTS: Readonly<Record<EndpointDeviation['kind'], LevelShift['aspect']>> = {
  errors: 'errors',
  sessions: 'errors',
  latency: 'latency',
  media: 'quality',
  delivery: 'quality',
  throughput: 'throughput',
};

type Shift = Pick<LevelShift, 'aspect' | 'what' | 'unit' | 'before' | 'after'>;

/** A change of a whole group is not attributed to one of its requests. */
function shiftOf({ damages, requests, knee }: Incident, { byRequest = [] }: TimelineReport): Shift | undefined {
  const [damage] = Object.keys(ASPECTS).flatMap((kind) => damages.filter((each) => each.kind === kind));
  if (damage !== undefined) {
    const { kind, figure, group, unit, before, worst } = damage;
    return { aspect: ASPECTS[kind], what: `${figure} of ${group}`, unit, before, after: worst };
  }
  const [request] = requests;
  if (request?.slow !== undefined) {
    const { percentile, beforeMs, duringMs } = request.slow;
    const metric = byRequest.find(({ name }) => name === request.name)?.metric ?? 'latency';
    return { aspect: 'latency', what: `${metric} p${percentile} of ${request.name}`, unit: 'ms', before: beforeMs, after: duringMs };
  }
  if (request !== undefined)
    return { aspect: 'errors', what: `failures of ${request.name}`, unit: 'percent', before: 0, after: request.failed / request.count };
  const { beforeP50Ms: before = null, peakLoadP50Ms: after = null } = knee?.throughput ?? {};
  return before === null || after === null
    ? undefined
    : { aspect: 'latency', what: `latency p50 of ${knee?.group}`, unit: 'ms', before, after };
}

/** Returns the biggest change first. `markers` are events in addition to those of the summary. */
export function changesOf(
  { incidents = [], events }: Pick<Summary, 'incidents' | 'events'>,
  timeline: TimelineReport,
  markers: readonly Marker[],
): LevelShift[] {
  const beginnings = [...eventMarkers(events.filter(({ spans }) => spans?.[0]?.is !== 'end')), ...markers];
  const changes = worstFirst(incidents).flatMap((incident): LevelShift[] => {
    const { atMs, untilMs } = incident;
    const shift = shiftOf(incident, timeline);
    const nearest = nearestMarker(beginnings, atMs + timeline.stepMs / 2, Math.max(UNCERTAINTY_MS, 2 * timeline.stepMs));
    return shift === undefined ? [] : [{ atMs, ...(untilMs !== null && { untilMs }), ...shift, isWorse: true, nearest }];
  });
  return changes.slice(0, CHANGES_MAX);
}
