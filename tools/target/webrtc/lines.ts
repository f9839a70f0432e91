// Builds the server's SDP media sections (m-lines), as pure functions. Each is unidirectional and has one codec, Opus
// or the target's single video codec, so that any published stream can be forwarded to any client. Outgoing streams
// have no header extensions.

import { isMedia, RIDS } from '../../../node/webrtc/negotiation.ts';
import type { MediaKind } from '../../../node/webrtc/types.ts';
import { PICTURE_FORMATS } from '../../../node/wire/pictures/formats.ts';
import type { VideoCodec } from '../../../node/wire/pictures/types.ts';
import { NO_EXTENSIONS } from '../../../node/wire/rtp-extensions.ts';
import type { RtcCodec, RtcSection } from '../../../node/wire/sdp-webrtc.ts';

export interface Line extends RtcSection {
  readonly kind: MediaKind;
  readonly codecs: readonly [RtcCodec];
}

/** From the server's point of view. */
export type Direction = 'in' | 'out';

const EXTENSION_IDS = {
  audio: { ...NO_EXTENSIONS, level: 1, transport: 3, mid: 4 },
  video: { ...NO_EXTENSIONS, transport: 3, mid: 4, rid: 10, repairedRid: 11 },
};

function codecOf(kind: MediaKind, direction: Direction, name: VideoCodec): RtcCodec {
  const feedback = [...(direction === 'in' ? ['transport-cc'] : []), ...(kind === 'video' ? ['nack', 'nack pli', 'ccm fir'] : [])];
  if (kind === 'audio') return { payloadType: 111, name: 'opus', clockRateHz: 48_000, channels: 2, feedback, repairType: null };
  const { fmtp } = PICTURE_FORMATS[name];
  return { payloadType: 96, name, clockRateHz: 90_000, feedback, repairType: 97, ...(fmtp !== undefined && { fmtp }) };
}

export function offerLine(kind: MediaKind, mid: string, direction: Direction, video: VideoCodec): Line {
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
export function agreedLine(theirs: RtcSection, direction: Direction, video: VideoCodec): Line | null {
  if (!isMedia(theirs.kind) || !(direction === 'in' ? theirs.sends : theirs.receives)) return null;
  const line = offerLine(theirs.kind, theirs.mid, direction, video);
  const [own] = line.codecs;
  const codec = theirs.codecs.find(
    ({ name, fmtp }) => name.toLowerCase() === own.name.toLowerCase() && !fmtp?.includes('packetization-mode=0'),
  );
  if (codec === undefined) return null;
  return {
    ...line,
    protocol: theirs.protocol,
    codecs: [{ ...codec, feedback: own.feedback.filter((each) => codec.feedback.includes(each)) }],
    extensions: line.receives ? { ...theirs.extensions, sendTime: 0, dependencies: 0 } : NO_EXTENSIONS,
    simulcast: line.receives && theirs.simulcast !== null ? { direction: 'recv', rids: theirs.simulcast.rids } : null,
  };
}
