// Describes a visit as a member of its meeting: whether it publishes, and how many of the others it should hear and see.

import type { MeetingCall } from '../../protocols/meetings/types.ts';
import type { PeerConnection } from '../../protocols/webrtc/peer.ts';
import { sum } from '../../stats/numbers.ts';
import type { WebrtcGroup } from './group.ts';
import { webrtcBehaviorOf } from './options.ts';
import { publishedKindsOf, receiveCountsOf } from './publish-subscribe.ts';

/** `peers` is the visit's current list of connections. */
export function meetingCallOf(
  { options, sends }: WebrtcGroup,
  dialedMs: number,
  peers: readonly PeerConnection[],
  isHeld: () => boolean,
  countRoomPublishers: () => number | null,
): MeetingCall {
  const { subscription, capabilities } = webrtcBehaviorOf(options);
  const requested = receiveCountsOf(subscription).audio;
  const subscriptions = (isVerified: boolean): number => {
    if (isHeld()) return 0;
    if (capabilities.isMixer && requested > 0) return Number.POSITIVE_INFINITY;
    const tracks = sum(peers.map((peer) => peer.countAudioTracks()));
    // A script chooses its tracks itself, and the members of an unverified meeting need not share a room.
    return isVerified && options.ortc === undefined ? Math.max(requested, tracks) : tracks;
  };
  const sendsVideo = (): boolean => !isHeld() && peers.some((peer) => peer.sendsVideo);
  const requestedVideos = receiveCountsOf(subscription).video;
  const videoSubscriptions = (): number => {
    if (isHeld()) return 0;
    const tracks = sum(peers.map((peer) => peer.countVideoTracks()));
    const isAudioCall = capabilities.isMixer && tracks === 0;
    return isAudioCall || options.ortc !== undefined ? tracks : Math.max(requestedVideos, tracks);
  };
  const video = { hasCamera: sends.video !== null, mayDecode: options.pictures !== false, subscriptions: videoSubscriptions };
  return {
    dialedMs,
    video,
    isPublisher: publishedKindsOf(sends).length > 0,
    subscriptions,
    sendsVideo,
    countRoomPublishers,
    takesTurns: options.turns !== undefined,
  };
}
