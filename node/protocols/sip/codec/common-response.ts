// A shortcut for the responses that most servers send: standard header names, no folded lines, and the mandatory fields
// in the order of this stack's requests. One regular expression validates such a head and extracts the fields that find
// its transaction and dialog, and the rest is parsed on demand. Any other head, valid or not, is left to the general parser.

import type { HeaderFields, SipHeader } from './fields.ts';
import { HEADERS_MAX, readSipHead } from './head.ts';
import type { SipResponse, Via } from './message.ts';
import { WIRE_NAMES } from './names.ts';
import { readNumber, sliceTrimmed } from './text.ts';
import { parseVia } from './via.ts';

/** The fields whose value or repetition the general parser checks. */
const CHECKED_NAMES = ['Via', 'From', 'To', 'Call-ID', 'CSeq', 'Content-Type', 'Content-Length', 'Max-Forwards'];
/** The repetition is lazy, so that the long list of names is not tried for the mandatory field that follows. */
const OTHER_FIELDS = String.raw`(?:\r\n(?:${[...WIRE_NAMES.values()].filter((name) => !CHECKED_NAMES.includes(name)).join('|')}):.*)*?`;
const ADDRESS = String.raw`(?:"[^"\\\r\n]*" ?|[^"<\r\n]*)<[^>\r\n]*>`;
/** 1 to 65535. */
const PORT = String.raw`(?:[1-5]\d{0,4}|[6-9]\d{0,3}|6[0-4]\d{3}|65[0-4]\d\d|655[0-2]\d|6553[0-5])`;
const RECEIVED = String.raw`(?:;received=[\d.]+)?`;

const COMMON_HEAD = new RegExp(
  [
    String.raw`^SIP/2\.0 [1-6]\d\d .*`,
    String.raw`\r\nVia: SIP/2\.0/[A-Z]+ [\w.-]+:${PORT}${RECEIVED};branch=([\w.-]+)(?:;rport(?:=${PORT})?)?${RECEIVED}${OTHER_FIELDS}`,
    String.raw`\r\nFrom: ${ADDRESS};tag=[\w.-]+`,
    String.raw`\r\nTo: ${ADDRESS}(?:;tag=([\w.-]+))?`,
    String.raw`\r\nCall-ID: [!-~]+`,
    String.raw`\r\nCSeq: (\d{1,9}) ([A-Z]+)${OTHER_FIELDS}`,
    String.raw`(?:\r\nContent-Type:.*${OTHER_FIELDS})?`,
    String.raw`\r\nContent-Length: +(\d{1,9})\r\n\r\n`,
  ].join(''),
);

// The groups of `COMMON_HEAD`.
const BRANCH = 1;
const TO_TAG = 2;
const CSEQ = 3;
const CSEQ_METHOD = 4;
const CONTENT_LENGTH = 5;

const STATUS_AT = 'SIP/2.0 '.length;
const REASON_AT = 'SIP/2.0 200 '.length;
const HEAD_END = '\r\n\r\n';
const LF = 0x0a;
const FIRST_BYTE = 'S'.charCodeAt(0);
/** The whole message is decoded and kept as one string, which would be wasteful for a larger one. */
const MESSAGE_BYTES_MAX = 4_096;
/** A head of this length cannot have too many fields, because no standard name is shorter than this one. */
const HEAD_LENGTH_MAX = HEADERS_MAX * '\r\nDate:'.length;

const numberOf = (digits: string): number => readNumber(digits, 0, digits.length, 999_999_999);

/** Parses the message `bytes[from, to)`. Returns null for any other form. */
export function parseCommonResponse(bytes: Buffer, from: number, to: number): SipResponse | null {
  if (bytes[from] !== FIRST_BYTE || to - from > MESSAGE_BYTES_MAX) return null;
  const text = bytes.toString('utf8', from, to);
  const match = COMMON_HEAD.exec(text);
  if (match === null || match[0].length > HEAD_LENGTH_MAX) return null;
  const hasSingleBytes = text.length === to - from;
  const bodyFrom = hasSingleBytes ? from + match[0].length : bytes.indexOf(HEAD_END, from) + HEAD_END.length;
  const bodyTo = bodyFrom + numberOf(match[CONTENT_LENGTH] as string);
  return bodyTo > to ? null : new CommonResponse(match, bytes, bodyFrom, bodyTo, hasSingleBytes);
}

const LABELS = new Map(Array.from(WIRE_NAMES, ([canonical, written]) => [canonical, `${written}:`]));

/** Finds a field by searching the head for its name. Its index is the offset of its line. */
class CommonResponse implements SipResponse, HeaderFields {
  readonly kind = 'response';
  readonly isSingleViaKnown = true;
  readonly status: number;
  readonly branch: string;
  readonly toTag: string;
  readonly cseq: number;
  readonly cseqMethod: string;
  /** Includes the empty line. */
  readonly #head: string;
  /** The whole message, if each of its characters is one byte. */
  readonly #text: string | null;
  readonly #bytes: Buffer;
  readonly #bodyFrom: number;
  readonly #bodyTo: number;

  constructor(match: RegExpExecArray, bytes: Buffer, bodyFrom: number, bodyTo: number, hasSingleBytes: boolean) {
    this.status = readNumber(match.input, STATUS_AT, STATUS_AT + 3, 699);
    this.branch = match[BRANCH] as string;
    this.toTag = match[TO_TAG] ?? '';
    this.cseq = numberOf(match[CSEQ] as string);
    this.cseqMethod = match[CSEQ_METHOD] as string;
    this.#head = match[0];
    this.#text = hasSingleBytes ? match.input : null;
    this.#bytes = bytes;
    this.#bodyFrom = bodyFrom;
    this.#bodyTo = bodyTo;
  }

  get fields(): HeaderFields {
    return this;
  }

  get headText(): string {
    return this.#head;
  }

  get headers(): readonly SipHeader[] {
    return this.list();
  }

  get reason(): string {
    return this.#head.slice(REASON_AT, this.#head.indexOf('\r'));
  }

  get via(): Via {
    return parseVia(this.valueAt(this.indexOf('via'))) as Via;
  }

  get callId(): string {
    return this.valueAt(this.indexOf('call-id'));
  }

  get fromTag(): string {
    const from = this.valueAt(this.indexOf('from'));
    return from.slice(from.lastIndexOf('=') + 1);
  }

  get body(): Uint8Array {
    return this.#bytes.subarray(this.#bodyFrom, this.#bodyTo);
  }

  get bodyText(): string {
    const at = this.#head.length;
    return this.#text?.slice(at, at + this.#bodyTo - this.#bodyFrom) ?? this.#bytes.toString('utf8', this.#bodyFrom, this.#bodyTo);
  }

  indexOf(name: string, from = 0): number {
    const label = LABELS.get(name);
    if (label === undefined) return -1;
    // A search that includes the preceding line feed is slower, because it stops at every line.
    let at = this.#head.indexOf(label, from);
    while (at >= 0 && this.#head.charCodeAt(at - 1) !== LF) at = this.#head.indexOf(label, at + 1);
    return at;
  }

  valueAt(index: number): string {
    const head = this.#head;
    return sliceTrimmed(head, head.indexOf(':', index) + 1, head.indexOf('\r', index));
  }

  list(): readonly SipHeader[] {
    return readSipHead(this.#head.slice(0, -HEAD_END.length)).fields.list();
  }
}
