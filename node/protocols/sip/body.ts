// Handles session descriptions as SIP message bodies (RFC 3261, 7.4 and 13.2.1): the content type, its header, and
// extraction from a message.

import { headerOf, type SipHeader, type SipRequest, type SipResponse } from './codec/message.ts';

export const SDP_TYPE = 'application/sdp';
/** A multipart body (RFC 5621), in which gateways combine the SDP with ISUP, location or recording metadata. */
export const MULTIPART_TYPE = 'multipart/mixed';
export const sdpHeaders: readonly SipHeader[] = [{ name: 'content-type', value: SDP_TYPE }];

/** Returns the session description of a message, or null. */
export function sdpOf(message: SipRequest | SipResponse): string | null {
  const text = message.bodyText;
  if (text === '') return null;
  const type = headerOf(message, 'content-type') ?? '';
  return type !== SDP_TYPE && /^\s*multipart\//i.test(type) ? sdpPart(text, type) : text;
}

/** An offer in a 2xx needs an answer even if the call is unwanted (RFC 3261, 13.2.2.4). This one declines every stream. */
export function decliningAnswerTo(response: SipResponse): string {
  const lines = sdpOf(response)
    ?.match(/^m=.*/gm)
    ?.map((line) => line.replace(/ \S+/, ' 0'));
  return lines === undefined ? '' : ['v=0', 'o=- 0 0 IN IP4 0.0.0.0', 's=-', 'c=IN IP4 0.0.0.0', 't=0 0', ...lines, ''].join('\r\n');
}

export const contentTypeOf = (sdp: string): string => (sdp === '' ? '' : SDP_TYPE);

function sdpPart(body: string, type: string): string | null {
  const boundary = /;\s*boundary\s*=\s*(?:"([^"]+)"|([^\s;]+))/i.exec(type);
  if (boundary === null) return null;
  for (const part of body.split(`--${boundary[1] ?? boundary[2]}`).slice(1, -1)) {
    const end = /\r?\n\r?\n/.exec(part);
    if (end !== null && /^content-type:\s*application\/sdp\b/im.test(part.slice(0, end.index)))
      return part.slice(end.index + end[0].length);
  }
  return null;
}

/** The body of an INFO that asks for a keyframe (RFC 5168). */
export const FAST_UPDATE = {
  type: 'application/media_control+xml',
  body:
    '<?xml version="1.0" encoding="utf-8"?>\r\n' +
    '<media_control><vc_primitive><to_encoder><picture_fast_update/></to_encoder></vc_primitive></media_control>\r\n',
};

/** The body of an INFO that carries one DTMF digit. */
export const DTMF_RELAY = { type: 'application/dtmf-relay', bodyOf: (digit: string): string => `Signal=${digit}\r\nDuration=160\r\n` };

/** RFC 5168. */
export const isPictureFastUpdate = (contentType: string, body: string): boolean =>
  /^\s*application\/media_control\+xml/i.test(contentType) && body.includes('picture_fast_update');
