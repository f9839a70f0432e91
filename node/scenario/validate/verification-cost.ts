// Adds the CPU cost of `meetings.verify` to the estimates of the groups. `npm run bench -- mixer-density` measures it for each codec,
// and `conference-20k` for the reference load.

import type { ValidGroup } from '../../plan/scenario-types.ts';
import type { CallStreamOptions } from '../../protocols/calls/media-options.ts';
import { sum } from '../../stats/numbers.ts';

/** Millicores for one member's marks and records, and for listening to one stream in each codec. */
const COSTS = { member: 0.25, g711: 0.3, g722: 0.8, opus: 3.5 };
/** Silent tracks are not decoded, and at most this many members of a verified meeting are audible at once. */
const AUDIBLE_TRACKS_MAX = 6;

interface WebrtcBehavior {
  readonly janus?: { readonly plugin: string };
  readonly subscribe?: number | { readonly publishers?: number };
}

function millicoresOf({ type, behavior }: Pick<ValidGroup, 'type' | 'behavior'>, sample: number, audibleTracks: number): number {
  if (type === 'webrtc') {
    const isMixed = (behavior as WebrtcBehavior).janus?.plugin === 'audiobridge';
    const tracks = isMixed ? 1 : Math.min(audibleTracks, subscribedTracksOf(behavior as WebrtcBehavior));
    return COSTS.member + sample * COSTS.opus * tracks;
  }
  if (type !== 'sip' && type !== 'h323') return 0;
  const { audio } = (behavior as { readonly media: CallStreamOptions }).media;
  const codec = typeof audio === 'object' ? audio.codec : undefined;
  return COSTS.member + (codec === 'opus' ? sample * COSTS.opus : codec === 'G722' ? COSTS.g722 : COSTS.g711);
}

function subscribedTracksOf({ subscribe }: WebrtcBehavior): number {
  return (typeof subscribe === 'object' ? subscribe.publishers : subscribe) ?? Number.POSITIVE_INFINITY;
}

/** `sample` is the fraction of Opus listeners that are decoded, or undefined without verification. */
export function withVerificationCost(groups: readonly ValidGroup[], sample: number | undefined): ValidGroup[] {
  const otherMembers = Math.max(1, sum(groups.map(({ perMeeting }) => perMeeting)) - 1);
  const audibleTracks = Math.min(AUDIBLE_TRACKS_MAX, otherMembers);
  return groups.map((group) => {
    if (sample === undefined || group.meetings === null) return group;
    const { costMillicores, expectedUse, clients = [] } = group;
    const added = sum([group, ...clients].map((each) => millicoresOf(each, sample, audibleTracks)));
    return {
      ...group,
      costMillicores: costMillicores + added,
      ...(expectedUse && { expectedUse: { ...expectedUse, millicores: expectedUse.millicores + added } }),
    };
  });
}
