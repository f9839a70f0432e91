// Types of a SIP message (RFC 3261, section 7): a start line, headers in their original order, and a body. Header names
// are canonical, in lower case and long form ('call-id' for `i:`). The fields used for matching (top Via, tags,
// Call-ID, CSeq) are parsed eagerly, and all others on demand (headers.ts). parse.ts parses messages, and write.ts
// writes them.

import type { HeaderFields, SipHeader } from './fields.ts';

export type { SipHeader } from './fields.ts';

export interface Via {
  /** Upper case: UDP, TCP, TLS, WS ... */
  readonly transport: string;
  /** As sent, without brackets for IPv6. */
  readonly host: string;
  /** Null if omitted, which means the transport's default (5060, or 5061 for TLS). */
  readonly port: number | null;
  /** Empty if there is none (RFC 2543). */
  readonly branch: string;
  /** `rport` (RFC 3581): undefined if absent, and null if present without a value. */
  readonly rport: number | null | undefined;
  readonly received: string | null;
  /** The value as received, for copying into a response. It excludes any other values of the same field. */
  readonly text: string;
}

interface SipMessageBase {
  /** Lazy access to `headers`, for code that needs only a few. */
  readonly fields: HeaderFields;
  readonly headers: readonly SipHeader[];
  readonly body: Uint8Array;
  /** The body, decoded as UTF-8. */
  readonly bodyText: string;
  readonly callId: string;
  readonly cseq: number;
  readonly cseqMethod: string;
  /** Empty if there is no tag. */
  readonly fromTag: string;
  readonly toTag: string;
  readonly via: Via;
  /** The same as `via.branch`, but it may be known without parsing the Via. */
  readonly branch: string;
}

export interface SipRequest extends SipMessageBase {
  readonly kind: 'request';
  /** Case-sensitive (RFC 3261, 7.1). */
  readonly method: string;
  /** The Request-URI as written. */
  readonly uri: string;
}

export interface SipResponse extends SipMessageBase {
  readonly kind: 'response';
  /** 100 to 699. */
  readonly status: number;
  readonly reason: string;
}

export type SipMessage = SipRequest | SipResponse;

/**
 * Why bytes are not a valid message. Failures are counted by kind. `responseStatus` is the status that a server should
 * send, or null if no response is possible.
 */
export interface SipParseFailure {
  readonly kind:
    | 'garbage'
    | 'start-line'
    | 'version'
    | 'header'
    | 'missing-header'
    | 'duplicate-header'
    | 'via'
    | 'cseq'
    | 'address'
    | 'uri'
    | 'content-length'
    | 'too-large';
  readonly detail: string;
  /** The message as it arrived. It is absent if its headers exceed the limit. */
  readonly text?: string;
  readonly responseStatus: 400 | 413 | 416 | 505 | null;
  /** The parts that could be parsed, for addressing the response. Null if they are insufficient. */
  readonly partial: SipRequest | null;
}

export type SipParseResult =
  { readonly ok: true; readonly message: SipMessage } | { readonly ok: false; readonly failure: SipParseFailure };

/** Returns the first value of a header by canonical name, or undefined. */
export function headerOf(message: SipMessage, name: string): string | undefined {
  const { fields } = message;
  const index = fields.indexOf(name);
  return index < 0 ? undefined : fields.valueAt(index);
}
