// Estimates the traffic of a `webrtc` endpoint, for the plan.

import { ETHERNET_BYTES, sessionRequests, type Traffic, type TrafficContext, totalTraffic, wireTraffic } from '../../plan/traffic.ts';
import { PUBLISH_PROFILES } from '../../protocols/webrtc/profiles.ts';
import type { PublishProfile } from '../../protocols/webrtc/types.ts';
import { sum } from '../../stats/numbers.ts';
import { type WebrtcOptions, webrtcBehaviorOf } from './options.ts';
import { packetsSentPerS, publishedKindsOf, type Subscription } from './publish-subscribe.ts';

/** IPv4 and UDP, RTP with its extensions, and the SRTP tag. */
const HEADER_BYTES = ETHERNET_BYTES + 28 + 26 + 16;
/** The descriptions, ICE checks and DTLS handshake that each side sends to join. */
const JOIN_BYTES = 6000;
/** Reports and consent checks, in each direction. */
const CONTROL_BPS = 2500;
/** A receiver acknowledges the packets of its sender in about ten transport-wide feedback messages per second. */
const FEEDBACK_BPS = 10 * 8 * (HEADER_BYTES + 10);

const payloadBps = ({ audio, video }: PublishProfile): number =>
  (audio?.rateBps ?? 0) + sum(video?.layers.map(({ rateBps }) => rateBps) ?? []);
const headerBps = (profile: PublishProfile): number => packetsSentPerS(profile) * HEADER_BYTES * 8;

/** Others are assumed to publish what this endpoint does, or 720p if it only watches. The server forwards one layer. */
function receivedProfileOf(sends: PublishProfile, { kinds, layer = -1 }: Subscription): PublishProfile {
  const { audio, video } = publishedKindsOf(sends).length === 0 ? PUBLISH_PROFILES['camera-720p-simulcast'] : sends;
  const layers = video === null ? [] : [video.layers.at(layer) ?? video.layers.at(-1)!];
  return { audio: kinds.includes('audio') ? audio : null, video: video !== null && kinds.includes('video') ? { ...video, layers } : null };
}

function publisherBps(profile: PublishProfile, { assume }: TrafficContext): number {
  const bitrateBps = assume('bitrate', payloadBps(profile));
  const { audio, video } = profile;
  const rateBps = Math.max(0, bitrateBps - (audio?.rateBps ?? 0));
  return bitrateBps + headerBps({ audio, video: video && { ...video, layers: [{ ...video.layers[0]!, rateBps }] } });
}

export const publishedBps = (profile: PublishProfile): number => payloadBps(profile) + headerBps(profile);

export function webrtcTraffic(options: WebrtcOptions, context: TrafficContext): Traffic {
  const { sends, subscription } = webrtcBehaviorOf(options);
  const { meetingSize, sessionS } = context;
  // With custom signaling, it is the server that chooses the publishers to offer.
  const receivesAll = options.custom !== undefined && options.subscribe === undefined && meetingSize !== null;
  const publishers = receivesAll ? meetingSize - 1 : subscription.publishers;
  const receivedBps = publishers === 0 ? 0 : publishers * publisherBps(receivedProfileOf(sends, subscription), context);
  const sentBps = publishedBps(sends);
  const messageBytes = HEADER_BYTES + (options.data?.size ?? 0);
  return totalTraffic(
    { sentBps: sentBps + CONTROL_BPS, receivedBps: receivedBps + CONTROL_BPS },
    { sentBps: receivedBps > 0 ? FEEDBACK_BPS : 0, receivedBps: sentBps > 0 ? FEEDBACK_BPS : 0 },
    wireTraffic(options.data?.rate ?? 0, messageBytes, publishers * messageBytes),
    wireTraffic(1 / sessionS, JOIN_BYTES, JOIN_BYTES),
    sessionRequests([...options.before, ...options.after], context),
  );
}
