// Maps H.245 logical channels to call streams. A channel is unidirectional, has its own codec, and can be opened or
// closed by its sender at any time; a stream covers both directions of one media kind and their RTCP. Audio and video
// streams outlive their channels, so that a hold does not end their measurements. Content streams open and close with
// their channels.

import type { MediaPorts } from '../../protocols/calls/media-group.ts';
import { type CallStreamOptions, MEDIA_KINDS, type MediaKind } from '../../protocols/calls/media-options.ts';
import type { NegotiatedStream } from '../../protocols/calls/negotiated-stream.ts';
import type { H323LocalMedia, LocalStream, LogicalChannel } from '../../protocols/h323/control/types.ts';
import { parseProfileLevelId } from '../../protocols/media/codec/video/h264-levels.ts';
import type { MediaPort } from '../../protocols/media/engine/engine-types.ts';
import { exceedsRates } from '../../protocols/media/sources-clips.ts';
import { clipOfStream, type StreamOptions } from '../../protocols/media/stream-options.ts';
import { codecsOf, streamBitsPerSecond } from '../../protocols/media/stream-scripts.ts';
import type { H323Options } from './options.ts';

/** Call rates are multiples of an ISDN B channel. */
const RATE_STEP_BPS = 64_000;
const PROFILE_PACKET_MS = 20;
/**
 * G.113 rates these codecs above G.711 on the wideband scale, but not on the narrowband scale that all other scores
 * use. Like Opus, they are scored as G.711.
 */
const SCORED_AS: Readonly<Record<string, string>> = { G722: 'PCMU', G7221: 'PCMU' };

export type H323MediaOffers = Readonly<ReturnType<typeof createOffers>>;
type StreamCapability = Omit<LocalStream, 'rtp' | 'rtcp'>;

const packetMsOf = ({ media: { audio } }: H323Options): number => (typeof audio === 'object' ? audio.packetTime : PROFILE_PACKET_MS);

function capabilityOf(configured: StreamOptions): StreamCapability {
  const profileLevelId = clipOfStream(configured)?.profileLevelId;
  return {
    codecs: configured === false ? [] : codecsOf(configured).map(({ name }) => name),
    bitsPerSecond: Math.round(streamBitsPerSecond(configured)),
    h264Level: profileLevelId === undefined ? undefined : parseProfileLevelId(profileLevelId).level,
  };
}

const toLocalStream = (capability: StreamCapability, port: MediaPort | null): LocalStream | null =>
  port && { ...capability, rtp: port.rtp, rtcp: port.rtcp };

export function createOffers(options: H323Options, streams: Required<CallStreamOptions>) {
  const audio = { ...capabilityOf(streams.audio), ptimeMs: packetMsOf(options) };
  const video = capabilityOf(streams.video);
  const content = capabilityOf(streams.content);
  const offersByPorts = new WeakMap<MediaPorts, H323LocalMedia>();
  return {
    /** Call rate in one direction, excluding content. */
    bitsPerSecond: options.bandwidth ?? Math.ceil((audio.bitsPerSecond + video.bitsPerSecond) / RATE_STEP_BPS) * RATE_STEP_BPS,
    /**
     * Whether the send rate exceeds the peer's limit from its capabilities or from flow control. A limit of 0 is obeyed,
     * and so is never exceeded.
     */
    isAboveLimit({ kind, bitsPerSecondMax = 0, macroblocksPerSecondMax }: LogicalChannel): boolean {
      const clip = clipOfStream(options.media[kind]);
      if (clip !== undefined && exceedsRates(clip, { macroblocksPerSecondMax })) return true;
      return kind !== 'audio' && bitsPerSecondMax > 0 && bitsPerSecondMax < (kind === 'video' ? video : content).bitsPerSecond;
    },
    /** Returns the local media for the given ports. The object is cached, so that the stack encodes it only once. */
    forPorts(ports: MediaPorts): H323LocalMedia {
      return offersByPorts.getOrInsertComputed(ports, () => ({
        audio: toLocalStream(audio, ports.audio),
        video: toLocalStream(video, ports.video),
        content: toLocalStream(content, ports.content),
        hasTelephoneEvents: options.media.dtmf === 'rfc4733',
      }));
    },
  };
}

/** Audio (or video, in a call without audio) is expected even if the peer has no channel open for it. Such a peer counts as silent. */
const isRequired = (kind: MediaKind, { media }: H323Options): boolean => kind === (media.audio === false ? 'video' : 'audio');

/** Returns the streams for the open channels. `previousStreams` is the previous result. */
export function streamsForChannels(
  channels: readonly LogicalChannel[],
  previousStreams: readonly NegotiatedStream[],
  options: H323Options,
): NegotiatedStream[] {
  return MEDIA_KINDS.flatMap((kind) => {
    const previous = previousStreams.find((stream) => stream.kind === kind);
    const stream = streamOf(kind, channels, previous, options);
    return (
      stream ??
      (previous === undefined || kind === 'content' ? [] : { ...previous, isSending: false, isReceiving: isRequired(kind, options) })
    );
  });
}

/** A direction without an open channel keeps its previous parameters, or else mirrors the other direction. */
function streamOf(
  kind: MediaKind,
  channels: readonly LogicalChannel[],
  previous: NegotiatedStream | undefined,
  options: H323Options,
): NegotiatedStream | null {
  const send = channels.find((channel) => channel.kind === kind && channel.direction === 'send');
  const receive = channels.find((channel) => channel.kind === kind && channel.direction === 'receive');
  const anyChannel = send ?? receive;
  if (anyChannel === undefined) return null;
  const { codec, payloadType } = receive ?? anyChannel;
  const outgoing = (send === undefined ? previous : undefined) ?? {
    codec: anyChannel.codec,
    sendPayloadType: anyChannel.payloadType,
    // Synthetic video does not depend on the limits, so its stream need not restart when they become known.
    limits: clipOfStream(options.media[kind]) && anyChannel.limits,
    // The peer signals a maximum packet duration, not a preferred one.
    ptimeMs: anyChannel.ptimeMs !== null && anyChannel.ptimeMs < packetMsOf(options) ? anyChannel.ptimeMs : null,
  };
  const signaledAddress = { host: anyChannel.rtp.host, port: anyChannel.rtp.port, rtcpPort: anyChannel.rtcp.port, ssrc: null };
  // An incoming channel signals only the RTCP port. While that is unchanged, the known RTP port is better than a guess.
  const isSameRemote =
    send === undefined && previous?.remote.host === signaledAddress.host && previous.remote.rtcpPort === signaledAddress.rtcpPort;
  return {
    kind,
    isSending: send !== undefined && send.bitsPerSecondMax !== 0,
    isReceiving: receive !== undefined || isRequired(kind, options),
    codec: outgoing.codec,
    sendPayloadType: outgoing.sendPayloadType,
    limits: outgoing.limits,
    remote: isSameRemote ? previous.remote : signaledAddress,
    ptimeMs: outgoing.ptimeMs,
    incoming: { codec, scoredAs: SCORED_AS[codec.name] ?? codec.name },
    receivePayloadTypes: [payloadType].concat(receive?.dtmfPayloadType ?? []),
    dtmfPayloadType: options.media.dtmf === 'rfc4733' ? (send?.dtmfPayloadType ?? null) : null,
    srtp: null,
  };
}
