// Adapts the m-lines of a peer connection to a telephone call, which has DTMF (RFC 4733) and which either side can put
// on hold (RFC 3264, 8.4).

import type { DtmfFormat, RtcSection } from '../media/sdp/sdp-webrtc.ts';
import { isRtcMediaKind, type NegotiatedMedia, sourceOf } from './negotiation.ts';
import type { LocalParty, PeerInit } from './types.ts';

/** The payload types are Chromium's. */
const DTMF_FORMATS: readonly DtmfFormat[] = [
  { payloadType: 110, clockRateHz: 48_000 },
  { payloadType: 126, clockRateHz: 8_000 },
];

type Wanted = PeerInit['receives'];

export const withDtmf = (sections: readonly RtcSection[]): RtcSection[] =>
  sections.map((section) => (section.kind === 'audio' ? { ...section, dtmf: DTMF_FORMATS } : section));

/** A later offer states what the caller wants, whatever it has answered to a hold in the meantime (RFC 6337, 5.3). */
export function callOffer(party: LocalParty, current: readonly RtcSection[], wanted: Wanted): RtcSection[] {
  return current.map((section) => {
    const { kind, codecs } = section;
    if (!isRtcMediaKind(kind) || codecs.length === 0) return section;
    const receiving = { ...section, receives: wanted[kind] > 0 };
    const ofKind = current.filter((each) => each.kind === kind);
    const resumesSending = party.sends[kind] !== null && section === ofKind[0] && !ofKind.some(({ sends }) => sends);
    return resumesSending ? { ...receiving, sends: true, stream: party.name, source: sourceOf(party, kind, codecs) } : receiving;
  });
}

export function callAnswer(answer: readonly RtcSection[], offer: readonly RtcSection[], wanted: Wanted): RtcSection[] {
  return answer.map((section, index) => {
    const { kind, codecs, receives } = section;
    if (!isRtcMediaKind(kind) || codecs.length === 0) return section;
    return { ...section, receives: receives && wanted[kind] > 0, dtmf: offer[index]?.dtmf };
  });
}

/** A bridge that adds an m-line for each forwarded video leaves the caller's own one `sendrecv`, but sends nothing on it. */
export function withSpareVideo(negotiated: NegotiatedMedia, sections: readonly RtcSection[]): NegotiatedMedia {
  const [own, added] = sections.filter(({ kind }) => kind === 'video');
  if (added === undefined) return negotiated;
  return { ...negotiated, receiving: negotiated.receiving.map((line) => (line.mid === own?.mid ? { ...line, isSpare: true } : line)) };
}
