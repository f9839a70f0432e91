// Builds the server's SDP media sections (m-lines), as pure functions. Each is unidirectional and has one codec, Opus
// or the target's single video codec, so that any published stream can be forwarded to any client. Outgoing streams
// have no header extensions.

import { NO_EXTENSIONS } from '../../protocols/media/codec/rtp-extensions.ts';
import { VIDEO_PAYLOAD_FORMATS } from '../../protocols/media/codec/video/formats.ts';
import type { RtcVideoCodec } from '../../protocols/media/codec/video/types.ts';
import type { RtcCodec, RtcSection } from '../../protocols/media/sdp/sdp-webrtc.ts';
import { isRtcMediaKind, RIDS } from '../../protocols/webrtc/negotiation.ts';
import type { RtcMediaKind } from '../../protocols/webrtc/types.ts';

export interface MediaLine extends RtcSection {
  readonly kind: RtcMediaKind;
  readonly codecs: readonly [RtcCodec];
}

/** From the server's point of view. */
export type MediaLineDirection = 'in' | 'out';

const EXTENSION_IDS = {
  audio: { ...NO_EXTENSIONS, level: 1, transport: 3, mid: 4 },
  video: { ...NO_EXTENSIONS, transport: 3, mid: 4, rid: 10, repairedRid: 11 },
};

function codecOf(kind: RtcMediaKind, direction: MediaLineDirection, name: RtcVideoCodec): RtcCodec {
  const feedback = [...(direction === 'in' ? ['transport-cc'] : []), ...(kind === 'video' ? ['nack', 'nack pli', 'ccm fir'] : [])];
  if (kind === 'audio') return { payloadType: 111, name: 'opus', clockRateHz: 48_000, channels: 2, feedback, repairType: null };
  const { fmtp } = VIDEO_PAYLOAD_FORMATS[name];
  return { payloadType: 96, name, clockRateHz: 90_000, feedback, repairType: 97, ...(fmtp !== undefined && { fmtp }) };
}

export function offerSection(kind: RtcMediaKind, mid: string, direction: MediaLineDirection, video: RtcVideoCodec): MediaLine {
  const receives = direction === 'in';
  return {
    kind,
    mid,
    protocol: 'UDP/TLS/RTP/SAVPF',
    formats: '',
    isRejected: false,
    sends: !receives,
    receives,
    codecs: [codecOf(kind, direction, video)],
    extensions: receives ? EXTENSION_IDS[kind] : NO_EXTENSIONS,
    source: null,
    stream: receives ? null : 'target',
    simulcast: receives && kind === 'video' ? { direction: 'recv', rids: RIDS } : null,
    rateBpsMax: null,
  };
}

/** Negotiates a client's m-line. Returns null if there is no common codec or direction. */
export function negotiateLine(remote: RtcSection, direction: MediaLineDirection, video: RtcVideoCodec): MediaLine | null {
  if (!isRtcMediaKind(remote.kind) || !(direction === 'in' ? remote.sends : remote.receives)) return null;
  const line = offerSection(remote.kind, remote.mid, direction, video);
  const [localCodec] = line.codecs;
  const codec = remote.codecs.find(
    ({ name, fmtp }) => name.toLowerCase() === localCodec.name.toLowerCase() && !fmtp?.includes('packetization-mode=0'),
  );
  if (codec === undefined) return null;
  return {
    ...line,
    protocol: remote.protocol,
    codecs: [{ ...codec, feedback: localCodec.feedback.filter((each) => codec.feedback.includes(each)) }],
    extensions: line.receives ? { ...remote.extensions, sendTime: 0, dependencies: 0 } : NO_EXTENSIONS,
    simulcast: line.receives && remote.simulcast !== null ? { direction: 'recv', rids: remote.simulcast.rids } : null,
  };
}
