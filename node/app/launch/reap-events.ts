// The events that `reap` reports. Each is printed as a line of text, or as a JSON line with `--json`.

import { placeText } from '../../../bootstrap/host-list.ts';
import { CLOCK_SKEW_ALLOWANCE_MS, type TaggedRun } from '../../../bootstrap/orphaned-runs.ts';
import { formatDuration } from '../../base/duration.ts';
import type { Problem } from '../../base/errors.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import type { CollectionEvent } from './abandoned-report.ts';
import { formatFleetRegion, type OrphanCandidate, type ScannedRegion } from './orphaned-runs.ts';

type ResourceCounts = Pick<TaggedRun, 'machines' | 'addresses' | 'groups' | 'disks'>;

export type ReapEvent =
  | { readonly event: 'looked'; readonly place: string; readonly runs: number }
  | ({ readonly event: 'found'; readonly run: string; readonly place: string; readonly until: string | null } & ResourceCounts)
  | { readonly event: 'nothing-recorded'; readonly folders: readonly string[] }
  | {
      readonly event: 'left-alone';
      readonly run: string;
      readonly places: readonly string[];
      readonly until: string | null;
      /** True if the run is recorded on this computer, so its ID suffices to terminate it. */
      readonly isRecorded: boolean;
      readonly why: 'launcher-works' | 'within-its-time' | 'just-over' | 'no-end';
    }
  | CollectionEvent
  | { readonly event: 'ended'; readonly run: string; readonly places: readonly string[] }
  | { readonly event: 'problem'; readonly code: string; readonly message: string; readonly hint?: string };

const isoTime = (wallMs: number | null): string | null => (wallMs === null ? null : new Date(wallMs).toISOString());

export const foundEvent = ({ runId, place, expiresWallMs, machines, addresses, groups, disks }: TaggedRun): ReapEvent => ({
  event: 'found',
  run: runId,
  place: formatFleetRegion(place),
  machines,
  addresses,
  groups,
  disks,
  until: isoTime(expiresWallMs),
});

export const scanEvents = ({ place, runs }: ScannedRegion): readonly ReapEvent[] => [
  { event: 'looked', place: formatFleetRegion(place), runs: runs.length },
  ...runs.map(foundEvent),
];

export function skippedEvent({ runId, places, record, recordedEndMs, taggedEndMs, launcher }: OrphanCandidate, nowMs: number): ReapEvent {
  const endMs = recordedEndMs ?? taggedEndMs;
  const expiryReason = endMs === null ? 'no-end' : endMs <= nowMs ? 'just-over' : 'within-its-time';
  return {
    event: 'left-alone',
    run: runId,
    places: places.map(formatFleetRegion),
    until: isoTime(endMs),
    isRecorded: record !== null,
    why: launcher === 'alive' ? 'launcher-works' : expiryReason,
  };
}

const SKIP_REASONS = {
  'launcher-works': () => 'its launcher is still running on this computer and will terminate it',
  'within-its-time': (until: string) => `its instances may run until ${until}`,
  'just-over': (until: string) => `it expired at ${until}, but has ${formatDuration(CLOCK_SKEW_ALLOWANCE_MS)} of grace for clock skew`,
  'no-end': () => 'it has no known expiry',
} as const;

/** Omits the extra fields of a `CloudError`. */
export const problemEvent = ({ code, message, hint }: Problem): ReapEvent => ({ event: 'problem', code, message, hint });

export const endedEvent = ({ runId, places }: OrphanCandidate): ReapEvent => ({
  event: 'ended',
  run: runId,
  places: places.map(formatFleetRegion),
});

const countText = (count: number, singular: string, pluralForm: string): string[] =>
  count === 0 ? [] : [`${count} ${count === 1 ? singular : pluralForm}`];

export function formatReapEvent(event: ReapEvent): string {
  switch (event.event) {
    case 'looked':
      return `scanned ${placeText(event.place)}: ${event.runs === 0 ? 'no resources are tagged by quilt-swarm' : `${event.runs} ${event.runs === 1 ? 'run has' : 'runs have'} resources there`}`;
    case 'found': {
      const { machines, addresses, groups, disks, until } = event;
      const resources = [
        ...countText(machines, 'machine', 'machines'),
        ...countText(addresses, 'address', 'addresses'),
        ...countText(groups, 'group', 'groups'),
        ...countText(disks, 'disk', 'disks'),
      ];
      return `run ${event.run} has ${resources.join(', ')} in ${placeText(event.place)}, ${until === null ? 'with no expiry tag' : `until ${until}`}`;
    }
    case 'nothing-recorded':
      return `no launches are recorded in ${event.folders.join(' or ')}; use --on CLOUD:REGION to scan a provider`;
    case 'left-alone': {
      const places = event.isRecorded ? '' : event.places.map((place) => ` --on ${place.replace(' ', ':')}`).join('');
      return `run ${event.run} is skipped: ${SKIP_REASONS[event.why](event.until ?? '')} (reap ${event.run}${places} terminates it now)`;
    }
    case 'collected':
      return `run ${event.run}: its results were fetched; show them with: ${shellJoin('quilt-swarm', 'report', event.folder)}`;
    case 'not-collected': {
      const loss = `run ${event.run}: its instances were terminated without fetching its report: ${event.reason}`;
      if (event.artifacts === null) return loss;
      return `${loss}; show what they had uploaded with: ${shellJoin('quilt-swarm', 'report', `${event.artifacts}#${event.run}`)}`;
    }
    case 'ended':
      return `run ${event.run}: nothing is left in ${event.places.map(placeText).join(', ')}`;
    case 'problem':
      return event.hint === undefined ? event.message : `${event.message} (${event.hint})`;
  }
}
