// SDP offer/answer (RFC 3264) for the bridge. It accepts one audio line (PCMU, PCMA, Opus, telephone-event) and one
// video line (H.264, VP8, VP9, AV1) over plain RTP, rejects all other lines, and makes an offer if the caller sends none. It is
// independent of the generator's negotiation, so that a shared misreading of the RFC is less likely. Ports are
// allocated in media.ts.

import { isIP } from 'node:net';
import type { MediaDescription, SdpCodec, SessionDescription } from '../../protocols/media/sdp/sdp.ts';
import { directionFrom, rejectedLine } from '../../protocols/media/sdp/sdp-offer.ts';
import { formatsOf, type StreamPlan } from '../calls/media-stream.ts';

/** One m-line of our answer: the plan for its stream, or null if it is rejected. */
export interface BridgeMediaLine {
  readonly plan: StreamPlan | null;
  /** Our media description, without the port and host. */
  readonly media: MediaDescription;
}

const CODECS: Readonly<Record<'audio' | 'video', readonly string[]>> = {
  audio: ['PCMU/8000', 'PCMA/8000', 'OPUS/48000'],
  video: ['H264/90000', 'VP8/90000', 'VP9/90000', 'AV1/90000'],
};
const PROTOCOLS = ['RTP/AVP', 'RTP/AVPF'];

const keyOf = ({ name, clockRateHz }: SdpCodec): string => `${name.toUpperCase()}/${clockRateHz}`;
const isServed = (kind: string): kind is 'audio' | 'video' => kind === 'audio' || kind === 'video';
const isUnspecified = (host: string): boolean => host === '0.0.0.0' || host === '::';

/**
 * Combines the peer's line with our codec choice. `previous` is the stream's previous plan, whose address is kept for
 * an RFC 2543 hold (c=0.0.0.0).
 */
function negotiate(kind: 'audio' | 'video', remote: MediaDescription, codec: SdpCodec, previous: StreamPlan | null): StreamPlan {
  const isLegacyHold = isUnspecified(remote.host);
  const events = remote.dtmf.find(({ clockRateHz }) => clockRateHz === codec.clockRateHz);
  const rtcpPort = remote.isMuxed ? null : (remote.rtcp?.port ?? Math.min(remote.port + 1, 65_535));
  return {
    kind,
    formats: formatsOf(codec, codec.payloadType, events?.payloadType),
    remote: isLegacyHold && previous !== null ? previous.remote : { host: remote.host, port: remote.port, rtcpPort },
    sends: remote.direction.includes('recv') && !isLegacyHold,
    receives: remote.direction.includes('send'),
  };
}

/**
 * Answers an offer line by line, or makes one if `offer` is null. `previous` holds the plans of the existing streams in a
 * re-INVITE. Returns null if no line is acceptable.
 */
export function bridgeMediaLines(offer: SessionDescription | null, previous: readonly (StreamPlan | null)[]): BridgeMediaLine[] | null {
  if (offer === null) return [bridgeOfferLine()];
  const acceptedKinds = new Set<string>();
  const lines = offer.media.map((remote, index): BridgeMediaLine => {
    const { kind } = remote;
    const isUnusable =
      remote.port === 0 || acceptedKinds.has(kind) || !PROTOCOLS.includes(remote.protocol.toUpperCase()) || isIP(remote.host) === 0;
    const codec = isUnusable || !isServed(kind) ? undefined : remote.codecs.find((each) => CODECS[kind].includes(keyOf(each)));
    if (codec === undefined || !isServed(kind)) return { plan: null, media: rejectedLine(remote) };
    acceptedKinds.add(kind);
    const plan = negotiate(kind, remote, codec, previous[index] ?? null);
    const dtmf = remote.dtmf.filter(({ clockRateHz }) => clockRateHz === codec.clockRateHz).slice(0, 1);
    const direction = directionFrom(plan.sends, plan.receives);
    const formats = [...plan.formats.keys()].join(' ');
    return { plan, media: { ...remote, formats, codecs: [codec], dtmf, direction, ssrc: null, cname: null, crypto: [], rtcp: null } };
  });
  return acceptedKinds.size > 0 ? lines : null;
}

/** Returns our offer for an INVITE without a body. */
function bridgeOfferLine(): BridgeMediaLine {
  const codecs: SdpCodec[] = [
    { payloadType: 0, name: 'PCMU', clockRateHz: 8000 },
    { payloadType: 8, name: 'PCMA', clockRateHz: 8000 },
  ];
  const dtmf = [{ payloadType: 101, clockRateHz: 8000 }];
  const defaults = { mid: null, ptimeMs: 20, ssrc: null, cname: null, crypto: [], rtcp: null, isMuxed: false };
  const media: MediaDescription = {
    ...defaults,
    kind: 'audio',
    port: 0,
    host: '',
    protocol: 'RTP/AVP',
    formats: '0 8 101',
    direction: 'sendrecv',
    codecs,
    dtmf,
  };
  const plan: StreamPlan = { kind: 'audio', formats: formatsOf(codecs[0]!, 0, 101), remote: null, sends: true, receives: true };
  return { plan, media };
}

/** Applies the answer to one line of our offer. Returns null if the line was declined. `previous` is the stream's previous plan. */
export function applyAnswerToLine(offered: MediaDescription, remote: MediaDescription, previous: StreamPlan | null): StreamPlan | null {
  const { kind } = remote;
  if (kind !== offered.kind || !isServed(kind) || remote.port === 0 || isIP(remote.host) === 0) return null;
  const codec = remote.codecs.find((each) => offered.codecs.some((offeredCodec) => keyOf(offeredCodec) === keyOf(each)));
  return codec === undefined ? null : negotiate(kind, remote, codec, previous);
}
