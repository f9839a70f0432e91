// Defines a torture test case: its RFC 4475 section and label, a message of our own that exercises the same feature,
// and the expected treatment. The three sibling files contain the 49 cases, which test/unit/protocols/sip/codec/torture.test.ts runs.

import type { SipParseFailure } from '../../../../node/protocols/sip/codec/message.ts';

export type ExpectedOutcome =
  /** The message parses, and an endpoint accepts it. */
  | { readonly kind: 'accepted' }
  /** Parsing fails. The message gets this response status, or is dropped if it is null. */
  | { readonly kind: 'failed'; readonly as: SipParseFailure['kind']; readonly answer: number | null }
  /** The message parses, but a server in this role rejects it. */
  | { readonly kind: 'refused'; readonly by: 'endpoint' | 'registrar'; readonly status: number };

export interface TortureCase {
  readonly section: string;
  readonly label: string;
  readonly exercises: string;
  readonly bytes: Buffer;
  readonly treatment: ExpectedOutcome;
}

export const accepted: ExpectedOutcome = { kind: 'accepted' };
export const failed = (as: SipParseFailure['kind'], status: number | null): ExpectedOutcome => ({ kind: 'failed', as, answer: status });
export const refused = (status: number, by: 'endpoint' | 'registrar' = 'endpoint'): ExpectedOutcome => ({ kind: 'refused', by, status });

/** Joins the lines with CRLF, then appends an empty line and the unmodified body. */
export const wire = (lines: readonly string[], body = ''): Buffer => Buffer.from(`${lines.join('\r\n')}\r\n\r\n${body}`, 'utf8');

export const offer = [
  'v=0',
  'o=tapestry 8841 6602 IN IP4 203.0.113.77',
  's=-',
  'c=IN IP4 203.0.113.77',
  't=0 0',
  'm=audio 31400 RTP/AVP 0 8',
  'm=video 31402 RTP/AVP 99',
  'a=rtpmap:99 H264/90000',
  '',
].join('\r\n');

export const offerLength = Buffer.byteLength(offer);
