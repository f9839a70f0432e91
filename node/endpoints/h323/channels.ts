// Between H.245's logical channels and the streams of node/calls. A channel is one direction, opened and closed by its
// sender at any time and with a codec of its own; a stream is both directions of a kind with their RTCP. Audio and video
// streams outlast their channels, so that a hold does not end what is measured; content comes and goes with them.

import type { MediaPorts } from '../../calls/media-group.ts';
import { MEDIA_KINDS, type MediaKind, type Streams } from '../../calls/media-options.ts';
import type { AgreedStream } from '../../calls/streams.ts';
import type { Channel, LocalMedia, LocalStream } from '../../h323/control/types.ts';
import type { MediaPort } from '../../media/engine-types.ts';
import type { StreamOptions } from '../../media/stream-options.ts';
import { codecsOf, streamBitsPerSecond } from '../../media/stream-scripts.ts';
import type { H323Options } from './options.ts';

/** Calls are rated in B channels of ISDN. */
const RATE_STEP_BPS = 64_000;
const PROFILE_PACKET_MS = 20;
/**
 * G.113 rates these above G.711 on the wideband scale, and not at all on the narrowband one that every other score is
 * on. There they are taken to be as good as G.711, as Opus is.
 */
const SCORED_AS: Readonly<Record<string, string>> = { G722: 'PCMU', G7221: 'PCMU' };

export interface Offers {
  /** Of a call in one direction, without content. */
  readonly bitsPerSecond: number;
  /** The same object for the same ports, so that the stack encodes it once. */
  readonly at: (ports: MediaPorts) => LocalMedia;
  /** The peer takes less than we send on it, by its capabilities or by flow control. A limit of 0 is followed. */
  readonly isAboveLimit: (channel: Channel) => boolean;
}

type Ability = Omit<LocalStream, 'rtp' | 'rtcp'>;

const packetMsOf = ({ media: { audio } }: H323Options): number => (typeof audio === 'object' ? audio.packetTime : PROFILE_PACKET_MS);

const abilityOf = (written: StreamOptions): Ability => ({
  codecs: written === false ? [] : codecsOf(written).map(({ name }) => name),
  bitsPerSecond: Math.round(streamBitsPerSecond(written)),
});

const streamAt = (ability: Ability, port: MediaPort | null): LocalStream | null => port && { ...ability, rtp: port.rtp, rtcp: port.rtcp };

export function createOffers(options: H323Options, streams: Required<Streams>): Offers {
  const audio = { ...abilityOf(streams.audio), ptimeMs: packetMsOf(options) };
  const video = abilityOf(streams.video);
  const content = abilityOf(streams.content);
  const made = new WeakMap<MediaPorts, LocalMedia>();
  return {
    bitsPerSecond: options.bandwidth ?? Math.ceil((audio.bitsPerSecond + video.bitsPerSecond) / RATE_STEP_BPS) * RATE_STEP_BPS,
    isAboveLimit: ({ kind, bitsPerSecondMax = 0 }) =>
      kind !== 'audio' && bitsPerSecondMax > 0 && bitsPerSecondMax < (kind === 'video' ? video : content).bitsPerSecond,
    at(ports) {
      const offer = made.get(ports) ?? {
        audio: streamAt(audio, ports.audio),
        video: streamAt(video, ports.video),
        content: streamAt(content, ports.content),
        hasTelephoneEvents: options.media.dtmf === 'rfc4733',
      };
      made.set(ports, offer);
      return offer;
    },
  };
}

/** A peer that has no channel open for its voice is a silent one. */
const isOwed = (kind: MediaKind, { media }: H323Options): boolean => kind === (media.audio === false ? 'video' : 'audio');

/** The streams of the channels that are open now. `before`: what this gave last time. */
export function agreedOf(channels: readonly Channel[], before: readonly AgreedStream[], options: H323Options): AgreedStream[] {
  return MEDIA_KINDS.flatMap((kind) => {
    const earlier = before.find((stream) => stream.kind === kind);
    const stream = streamOf(kind, channels, earlier, options);
    return (
      stream ?? (earlier === undefined || kind === 'content' ? [] : { ...earlier, isSending: false, isReceiving: isOwed(kind, options) })
    );
  });
}

/** A direction that is not open stays as it was, or is taken to become like the other. */
function streamOf(
  kind: MediaKind,
  channels: readonly Channel[],
  earlier: AgreedStream | undefined,
  options: H323Options,
): AgreedStream | null {
  const send = channels.find((each) => each.kind === kind && each.direction === 'send');
  const receive = channels.find((each) => each.kind === kind && each.direction === 'receive');
  const either = send ?? receive;
  if (either === undefined) return null;
  const { codec, payloadType } = receive ?? either;
  const outgoing = (send === undefined ? earlier : undefined) ?? {
    codec: either.codec,
    sendPayloadType: either.payloadType,
    // The peer says how long packets may be, not how long it wants them.
    ptimeMs: either.ptimeMs !== null && either.ptimeMs < packetMsOf(options) ? either.ptimeMs : null,
  };
  const named = { host: either.rtp.host, port: either.rtp.port, rtcpPort: either.rtcp.port, ssrc: null };
  // A channel towards us names only its RTCP port: while that stays, the RTP port that we knew beats a guess.
  const isInPlace = send === undefined && earlier?.remote.host === named.host && earlier.remote.rtcpPort === named.rtcpPort;
  return {
    kind,
    isSending: send !== undefined && send.bitsPerSecondMax !== 0,
    isReceiving: receive !== undefined || isOwed(kind, options),
    codec: outgoing.codec,
    sendPayloadType: outgoing.sendPayloadType,
    remote: isInPlace ? earlier.remote : named,
    ptimeMs: outgoing.ptimeMs,
    incoming: { codec, scoredAs: SCORED_AS[codec.name] ?? codec.name },
    receivePayloadTypes: [payloadType].concat(receive?.dtmfPayloadType ?? []),
    dtmfPayloadType: options.media.dtmf === 'rfc4733' ? (send?.dtmfPayloadType ?? null) : null,
    srtp: null,
  };
}
