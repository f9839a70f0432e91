// Adds the CPU cost of `meetings.verify` to the estimates of the groups. `npm run bench -- mixer-density` measures it.

import type { ValidGroup } from '../../plan/scenario-types.ts';
import type { CallStreamOptions } from '../../protocols/calls/media-options.ts';
import { sum } from '../../stats/numbers.ts';

/** For one member's marks and records, and the detector. */
const MEMBER_MILLICORES = 0.15;
/** For decoding one stream. */
const G722_MILLICORES = 0.5;
const OPUS_MILLICORES = 2.5;
/** Silent tracks are not decoded, and at most this many members of a verified meeting are audible at once. */
const AUDIBLE_TRACKS_MAX = 6;

function millicoresOf({ type, behavior }: Pick<ValidGroup, 'type' | 'behavior'>, sample: number, otherMembers: number): number {
  if (type === 'webrtc') {
    const isMixed = (behavior as { readonly janus?: { readonly plugin: string } }).janus?.plugin === 'audiobridge';
    return MEMBER_MILLICORES + sample * OPUS_MILLICORES * (isMixed ? 1 : Math.min(AUDIBLE_TRACKS_MAX, otherMembers));
  }
  if (type !== 'sip' && type !== 'h323') return 0;
  const { audio } = (behavior as { readonly media: CallStreamOptions }).media;
  const codec = typeof audio === 'object' ? audio.codec : undefined;
  return MEMBER_MILLICORES + (codec === 'opus' ? sample * OPUS_MILLICORES : codec === 'G722' ? G722_MILLICORES : 0);
}

/** `sample` is the fraction of Opus listeners that are decoded, or undefined without verification. */
export function withVerificationCost(groups: readonly ValidGroup[], sample: number | undefined): ValidGroup[] {
  const otherMembers = Math.max(1, sum(groups.map(({ perMeeting }) => perMeeting)) - 1);
  return groups.map((group) => {
    if (sample === undefined || group.meetings === null) return group;
    const { costMillicores, expectedUse, clients = [] } = group;
    const added = sum([group, ...clients].map((each) => millicoresOf(each, sample, otherMembers)));
    return {
      ...group,
      costMillicores: costMillicores + added,
      ...(expectedUse && { expectedUse: { ...expectedUse, millicores: expectedUse.millicores + added } }),
    };
  });
}
