// A shortcut for the responses that most servers send: standard header names, no folded lines, and the mandatory fields
// in the order of this stack's requests. One regular expression validates such a head and extracts those fields, several
// times faster than head.ts. Any other head, valid or not, is left to the general parser.

import type { HeaderFields, SipHeader } from './fields.ts';
import { HEADERS_MAX, readSipHead } from './head.ts';
import type { SipResponse } from './message.ts';
import { WIRE_NAMES } from './names.ts';
import { NO_BODY, ParsedResponse } from './parsed.ts';
import { sliceTrimmed } from './text.ts';
import { COMMON_VIA_GROUPS, COMMON_VIA_PATTERN, commonViaOf } from './via.ts';

/** The fields whose value or repetition the general parser checks. */
const CHECKED_NAMES = ['Via', 'From', 'To', 'Call-ID', 'CSeq', 'Content-Type', 'Content-Length', 'Max-Forwards'];
const OTHER_FIELDS = String.raw`(?:\r\n(?:${[...WIRE_NAMES.values()].filter((name) => !CHECKED_NAMES.includes(name)).join('|')}):.*)*`;
const ADDRESS = String.raw`(?:"[^"\\\r\n]*" ?|[^"<\r\n]*)<[^>\r\n]*>`;

const COMMON_HEAD = new RegExp(
  [
    String.raw`^SIP/2\.0 ([1-6]\d\d) (.*)`,
    String.raw`\r\nVia: (${COMMON_VIA_PATTERN})${OTHER_FIELDS}`,
    String.raw`\r\nFrom: ${ADDRESS};tag=([\w.-]+)`,
    String.raw`\r\nTo: ${ADDRESS}(?:;tag=([\w.-]+))?`,
    String.raw`\r\nCall-ID: ([!-~]+)`,
    String.raw`\r\nCSeq: (\d{1,9}) ([A-Z]+)${OTHER_FIELDS}`,
    String.raw`(?:\r\nContent-Type:.*${OTHER_FIELDS})?`,
    String.raw`\r\nContent-Length: +(\d{1,9})$`,
  ].join(''),
);

// The groups of `COMMON_HEAD`.
const STATUS = 1;
const REASON = 2;
const VIA = 3;
const FROM_TAG = VIA + COMMON_VIA_GROUPS + 1;
const TO_TAG = FROM_TAG + 1;
const CALL_ID = FROM_TAG + 2;
const CSEQ = FROM_TAG + 3;
const CSEQ_METHOD = FROM_TAG + 4;
const CONTENT_LENGTH = FROM_TAG + 5;

/** A head of this length cannot have too many fields, because no standard name is shorter than this one. */
const HEAD_LENGTH_MAX = HEADERS_MAX * '\r\nDate:'.length;

/** `text` is the head without the empty line, and the body starts at `bytes[bodyFrom]`. Returns null for any other form. */
export function parseCommonResponse(text: string, bytes: Uint8Array, bodyFrom: number, end: number): SipResponse | null {
  const match = text.length <= HEAD_LENGTH_MAX ? COMMON_HEAD.exec(text) : null;
  if (match === null) return null;
  const via = commonViaOf(match, VIA);
  const bodyTo = bodyFrom + Number(match[CONTENT_LENGTH]);
  if (via === null || bodyTo > end) return null;
  const head = {
    status: Number(match[STATUS]),
    reason: match[REASON] as string,
    callId: match[CALL_ID] as string,
    fields: new CommonFields(text),
  };
  const response = new ParsedResponse(head, bodyTo === bodyFrom ? NO_BODY : bytes.subarray(bodyFrom, bodyTo));
  response.via = via;
  response.fromTag = match[FROM_TAG] as string;
  response.toTag = match[TO_TAG] ?? '';
  response.cseq = Number(match[CSEQ]);
  response.cseqMethod = match[CSEQ_METHOD] as string;
  return response;
}

const LINE_STARTS = new Map(Array.from(WIRE_NAMES, ([canonical, written]) => [canonical, `\n${written}:`]));

/** Finds a field by searching the head for its name. Its index is the offset of the preceding line feed. */
class CommonFields implements HeaderFields {
  readonly isSingleViaKnown = true;
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  indexOf(name: string, from = 0): number {
    const lineStart = LINE_STARTS.get(name);
    return lineStart === undefined ? -1 : this.#text.indexOf(lineStart, from);
  }

  valueAt(index: number): string {
    const text = this.#text;
    const end = text.indexOf('\r', index);
    return sliceTrimmed(text, text.indexOf(':', index) + 1, end < 0 ? text.length : end);
  }

  list(): readonly SipHeader[] {
    return readSipHead(this.#text).fields.list();
  }
}
