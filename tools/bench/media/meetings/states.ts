// The meetings of `meeting-faults` that need more than a setting of the mixer: a lossy network, a split room, a stalled process,
// or members that behave unusually. Their scenarios have no thresholds, so that only the built-in rules can fail them.

import type { ConfBridgeMode } from '../../../lab/mixers/confbridge.ts';

/** One group. A call to ConfBridge has a mode, and the other groups join Janus VideoRoom or the lab's SIP bridge. */
export interface Members {
  readonly to: ConfBridgeMode | 'VideoRoom' | 'humming bridge';
  readonly count: number;
  /** It is sent to a room other than that of the rest. */
  readonly isAstray?: boolean;
  readonly behavior?: object;
  readonly group?: object;
}

export interface MeetingState {
  readonly name: string;
  /** Null for a healthy state. */
  readonly cause: string | null;
  readonly groups: readonly Members[];
  readonly verify?: true | object;
  readonly seconds?: number;
  /** Each rule drops a percentage of the datagrams to or from ConfBridge that match an nftables expression. */
  readonly loss?: readonly { readonly end: 'to' | 'from'; readonly percent: number; readonly match?: string }[];
  /** What happens to a process, from a few seconds after the start. */
  readonly disturbance?: 'bridge stalls' | 'bridge crashes' | 'worker stalls';
}

const camera = (codec = 'H264'): object => ({ video: { file: 'builtin', codec, height: 360 } });
const talking = { turns: { every: '5s' }, media: camera() };
const talkers = (count = 3, behavior: object = {}): Members => ({ to: 'videoOfTalker', count, behavior: { ...talking, ...behavior } });
const phones = (count: number, changes: Partial<Members> = {}): Members => ({ to: 'healthy', count, ...changes });
const publishers = (count: number, behavior: object = {}, isAstray = false): Members => ({
  to: 'VideoRoom',
  count,
  isAstray,
  behavior: { publish: { audio: { file: 'builtin' }, video: { file: 'builtin', height: 180 } }, ...behavior },
});
const rampOver = (over: string, hold: string): object => ({ load: { shape: [{ ramp: '100%', over }, { hold }] } });
const atHome = { impairment: [{ percentage: '100%', name: 'home', delay: '20ms' }] };
const speaker = { verify: { video: 'speaker' }, seconds: 30 };
const everyone = { verify: { video: 'all' } };

export const MEETING_STATES: readonly MeetingState[] = [
  {
    name: 'video-loss',
    cause: 'video-incomplete',
    groups: [talkers()],
    ...speaker,
    loss: [{ end: 'from', percent: 15, match: 'udp length > 300' }],
  },
  {
    name: 'no-keyframe',
    cause: 'video-incomplete',
    groups: [{ to: 'videoOfTalker', count: 2, behavior: { ...talking, media: { ...camera(), pictures: 'moving' } } }],
    // The first byte of the payload is that of an aggregation packet, in which the parameter sets of a keyframe travel.
    loss: [{ end: 'from', percent: 100, match: 'udp length != 180 @th,163,5 24' }],
  },
  {
    name: 'small-mtu',
    cause: 'video-incomplete',
    groups: [talkers()],
    ...speaker,
    loss: [{ end: 'from', percent: 100, match: 'udp length > 1000' }],
  },
  { name: 'fixed-picture', cause: 'speaker-unseen', groups: [{ ...talkers(), to: 'videoOfFirst' }], ...speaker },
  { name: 'no-video', cause: 'participant-missing', groups: [{ ...talkers(), to: 'healthy' }], ...speaker },
  { name: 'mismatched-codecs', cause: 'participant-missing', groups: [talkers(1), talkers(1, { media: camera('VP8') })], ...speaker },
  { name: 'split-at-home', cause: 'speaker-missing', groups: [phones(2, { group: atHome }), phones(2, { group: atHome, isAstray: true })] },
  {
    name: 'split-videoroom',
    cause: 'meeting-split',
    groups: [publishers(2, { subscribe: 1 }), publishers(2, { subscribe: 1 }, true)],
    ...everyone,
  },
  { name: 'hum', cause: 'audio-noisy', groups: [{ to: 'humming bridge', count: 3 }] },
  // Asterisk sends a deaf caller no packets at all.
  { name: 'deaf-caller', cause: 'media-silent', groups: [phones(2), phones(1, { to: 'deaf' })] },
  { name: 'full-room', cause: 'dropped', groups: [{ to: 'small', count: 6 }] },
  { name: 'stalling-bridge', cause: 'audio-choppy', groups: [phones(4)], disturbance: 'bridge stalls', seconds: 30 },
  { name: 'crash', cause: 'media-lost', groups: [phones(3)], disturbance: 'bridge crashes' },

  {
    name: 'two-percent-loss',
    cause: null,
    groups: [phones(12)],
    loss: [
      { end: 'to', percent: 2 },
      { end: 'from', percent: 2 },
    ],
  },
  // ConfBridge announces about three members a second, and keeps the others waiting in silence.
  { name: 'twenty-five', cause: null, groups: [phones(25, { to: 'defaults', group: rampOver('8s', '32s') })] },
  { name: 'at-home', cause: null, groups: [{ ...talkers(), group: atHome }], ...speaker },
  { name: 'churn', cause: null, groups: [phones(3), phones(2, { group: { stay: '11s' } })] },
  { name: 'slow-ramp', cause: null, groups: [phones(4, { group: rampOver('12s', '14s') })] },
  { name: 'single-member', cause: null, groups: [phones(1)], seconds: 12 },
  { name: 'no-camera', cause: null, groups: [talkers(2), talkers(1, { media: {} })], ...speaker },
  { name: 'mute', cause: null, groups: [talkers(2), talkers(1, { do: [{ talk: '9s' }, { mute: '12s' }] })], ...speaker },
  { name: 'one-subscription', cause: null, groups: [publishers(4, { subscribe: 1 })], ...everyone },
  { name: 'screen-share', cause: null, groups: [publishers(2), publishers(1, { publish: 'screen' })], ...everyone },
  { name: 'stalling-worker', cause: null, groups: [talkers(4)], ...speaker, disturbance: 'worker stalls' },
];
