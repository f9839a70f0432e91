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
