// The healthy and broken states of the video lab's bridges, each with the error cause that a run must report.

import type { MeetingView } from '../../../node/plan/scenario-types.ts';
import type { VideoCause } from '../../../node/stats/metrics/meeting-video-metrics.ts';
import type { LabCodec } from '../sip-bridge/mosaic.ts';
import type { RoomBehavior } from '../sip-bridge/sip-bridge.ts';
import type { VideoRoomBehavior } from './videoroom-proxy.ts';

export interface VideoState extends RoomBehavior, VideoRoomBehavior {
  readonly name: string;
  /** ConfBridge follows the talker. */
  readonly bridge: 'VideoRoom' | 'ConfBridge' | 'SIP bridge' | 'test target';
  /** Null for a healthy state. */
  readonly cause: VideoCause | null;
  /** Without it, the scenario does not say whom a member should see, and SIP callers send synthetic video, which has stamps. */
  readonly view?: MeetingView;
  /** The members of a VideoRoom send both codecs. */
  readonly codec: LabCodec;
  /** The members of a meeting. */
  readonly size: number;
  /** It has two meetings, which see each other. */
  readonly isLeaking?: boolean;
}

const FROZEN = 'trim=end_frame=1,tpad=stop=-1:stop_mode=clone';
const BLACK = 'drawbox=c=black:t=fill';
/** It covers the lower third of the patch. */
const NAME_LABEL = 'drawbox=0:ih*5/9:iw*3/4:ih/4:white:fill';
const CLOCK = "drawbox=8:8:32:16:white:fill:enable='lt(mod(t,1),0.5)'";
const CHANGING_LAYOUT = "hflip=enable='gt(mod(t,18),9)'";

const videoRoom = { bridge: 'VideoRoom', view: 'all', codec: 'VP8', size: 3 } as const;
const confBridge = { bridge: 'ConfBridge', view: 'speaker', codec: 'VP8', size: 3 } as const;
const switched = { bridge: 'SIP bridge', view: 'all', codec: 'VP8', size: 2 } as const;
const composed = { bridge: 'SIP bridge', view: 'all', codec: 'VP8', size: 9, mosaic: {} } as const;

export const HEALTHY_VIDEO_STATES: readonly VideoState[] = [
  { name: 'videoroom', cause: null, ...videoRoom },
  { name: 'videoroom-changing-layers', cause: null, ...videoRoom, firstVideo: 'changing layers' },
  { name: 'talker-vp8', cause: null, ...confBridge },
  { name: 'talker-h264', cause: null, ...confBridge, codec: 'H264' },
  { name: 'h323-rooms', cause: null, bridge: 'test target', view: 'all', codec: 'H264', size: 2 },
  { name: 'mosaic-name-labels', cause: null, ...composed, codec: 'H264', mosaic: { firstTile: NAME_LABEL, otherTiles: NAME_LABEL } },
  { name: 'mosaic-changing-layout', cause: null, ...composed, mosaic: { picture: CHANGING_LAYOUT } },
];

export const BROKEN_VIDEO_STATES: readonly VideoState[] = [
  { name: 'videoroom-late', cause: 'video-late', ...videoRoom, videoDelayMs: 3_000 },
  { name: 'videoroom-own-camera', cause: 'participant-missing', ...videoRoom, firstVideo: 'own camera' },
  { name: 'videoroom-paused', cause: 'participant-frozen', ...videoRoom, firstVideo: 'paused' },
  { name: 'talker-shared-room', cause: 'video-foreign', ...confBridge, size: 2, isLeaking: true },
  { name: 'switched-foreign', cause: 'video-foreign', ...switched, isLeaking: true },
  { name: 'switched-foreign-no-view', cause: 'video-foreign', bridge: 'SIP bridge', codec: 'VP8', size: 2, isLeaking: true },
  { name: 'switched-late', cause: 'video-late', ...switched, videoDelayMs: 3_000 },
  { name: 'mosaic-frozen-tile', cause: 'participant-frozen', ...composed, mosaic: { firstTile: FROZEN } },
  { name: 'mosaic-black-tile', cause: 'participant-missing', ...composed, codec: 'H264', mosaic: { firstTile: BLACK } },
  { name: 'mosaic-foreign-tile', cause: 'video-foreign', ...composed, isLeaking: true },
  { name: 'mosaic-eight-frozen', cause: 'participant-frozen', ...composed, mosaic: { otherTiles: FROZEN } },
  { name: 'mosaic-only-a-clock', cause: 'participant-missing', ...composed, mosaic: { picture: `${BLACK},${CLOCK}` } },
  { name: 'mosaic-late', cause: 'video-late', ...composed, videoDelayMs: 3_000 },
];

/** These bridges add no other delay to audio or video, so `videoDelayMs` is the true offset. */
export const lipSyncStates = (videoDelayMs: number): VideoState[] => {
  const delayed = { videoDelayMs, view: 'all', cause: videoDelayMs > 1_000 ? 'video-late' : null } as const;
  return [
    { name: 'videoroom-stamps', ...videoRoom, ...delayed },
    { name: 'sip-stamps', ...switched, ...delayed },
    { name: 'sip-marks-vp8', ...switched, ...delayed, erasesStamps: true },
    { name: 'sip-marks-h264', ...switched, ...delayed, erasesStamps: true, codec: 'H264' },
  ];
};
