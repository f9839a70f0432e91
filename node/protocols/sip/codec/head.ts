// Parses the head of a SIP message into a start line and header fields (RFC 3261, section 7), and extracts the
// mandatory fields. It continues after the first error, so that an invalid request can still get a response. parse.ts
// and framing.ts handle the field values and the body.

import { extractFieldValue, type HeaderFields, IndexedFields, SPAN_ENTRIES } from './fields.ts';
import type { SipParseFailure } from './message.ts';
import { nameAt } from './names.ts';
import { isSpace, isToken, isUriText, parseSipNumber, readNumber } from './text.ts';

/** Larger heads are rejected, because a head is kept as one string and a stream could send an endless one. */
export const SIP_HEAD_BYTES_MAX = 64 * 1024;
/** More headers are rejected, because lookups are linear. */
export const HEADERS_MAX = 256;
/** Far above any real body, and keeps the number exact. */
const CONTENT_LENGTH_MAX = 2 ** 31 - 1;

export type SipHeadProblem = Pick<SipParseFailure, 'kind' | 'detail' | 'responseStatus'>;

export interface SipHead {
  readonly text: string;
  /** Empty for a response. */
  method: string;
  uri: string;
  /** 0 for a request. */
  status: number;
  reason: string;
  fields: HeaderFields;
  /** The first value of each mandatory field, or null if absent. */
  via: string | null;
  from: string | null;
  to: string | null;
  callId: string | null;
  cseq: string | null;
  /** -1 if absent, and null if it is not a number or appears twice. */
  contentLength: number | null;
  /** The first error. */
  problem: SipHeadProblem | null;
}

/** Records an error with the status that a server should send. A response never gets one. */
export function recordHeadProblem(
  head: SipHead,
  kind: SipHeadProblem['kind'],
  detail: string,
  status: SipHeadProblem['responseStatus'] = 400,
): void {
  head.problem ??= { kind, detail, responseStatus: head.status === 0 ? status : null };
}

/** Truncates untrusted text for error details, which reports retain. */
export const quotedExcerpt = (text: string): string => JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}...` : text);

const noFields = new IndexedFields('', [], false);

/** `text` runs from the start line to just before the empty line. For garbage, only the problem is set. */
export function readSipHead(text: string): SipHead {
  const head: SipHead = {
    text,
    method: '',
    uri: '',
    status: 0,
    reason: '',
    fields: noFields,
    via: null,
    from: null,
    to: null,
    callId: null,
    cseq: null,
    contentLength: -1,
    problem: null,
  };
  const end = text.indexOf('\r\n');
  const line = end < 0 ? text : text.slice(0, end);
  if (line.startsWith('SIP/') || line.slice(0, 4).toUpperCase() === 'SIP/') readStatusLine(head, line);
  else readRequestLine(head, line);
  if (head.problem?.kind !== 'garbage' && end >= 0) readHeaders(head, text, end + 2);
  return head;
}

const isVersion2 = (text: string): boolean => text === 'SIP/2.0' || text.toUpperCase() === 'SIP/2.0';

/** Status-Line = SIP-Version SP Status-Code SP Reason-Phrase. An empty reason may omit the preceding space. */
function readStatusLine(head: SipHead, line: string): void {
  const status = line.charCodeAt(7) === 0x20 ? readNumber(line, 8, 11, 699) : -1;
  // Even an invalid status line marks a response, which never gets a response.
  head.status = status >= 100 ? status : 699;
  head.reason = line.slice(12);
  if (!line.startsWith('SIP/2.0') && !isVersion2(line.slice(0, 7))) {
    const isOtherVersion = /^sip\/\d+\.\d+ /i.test(line);
    recordHeadProblem(head, isOtherVersion ? 'version' : 'garbage', quotedExcerpt(line));
  } else if (status < 100 || (line.length > 11 && line.charCodeAt(11) !== 0x20)) recordHeadProblem(head, 'start-line', quotedExcerpt(line));
  if (hasBareLineEnd(line)) recordHeadProblem(head, 'start-line', quotedExcerpt(line));
}

/** Request-Line = Method SP Request-URI SP SIP-Version, with single spaces. */
function readRequestLine(head: SipHead, line: string): void {
  const uriFrom = line.indexOf(' ') + 1;
  const uriTo = line.lastIndexOf(' ');
  head.method = line.slice(0, Math.max(uriFrom - 1, 0));
  head.uri = line.slice(uriFrom, Math.max(uriTo, uriFrom));
  const version = line.slice(uriTo + 1);
  if (isVersion2(version) && isToken(head.method) && isUriText(head.uri)) return;
  if (!/ sip\/\d+\.\d+[ \t]*$/i.test(line) || !isToken(head.method)) recordHeadProblem(head, 'garbage', quotedExcerpt(line), null);
  else if (/ sip\/2\.0[ \t]*$/i.test(line)) recordHeadProblem(head, isVersion2(version) ? 'uri' : 'start-line', quotedExcerpt(line));
  else recordHeadProblem(head, 'version', quotedExcerpt(version), 505);
}

/** A bare CR or LF neither ends a line (RFC 3261, 7) nor is allowed in a value, where echoing it would inject headers. */
const hasBareLineEnd = (text: string): boolean => text.includes('\n') || text.includes('\r');

/** Scratch list for the head being read. It is copied at the end, so that each message's list takes one allocation. */
const spans: (string | number)[] = [];

function readHeaders(head: SipHead, text: string, from: number): void {
  let spanCount = 0;
  let hasFolds = false;
  let at = from;
  while (at < text.length) {
    const lineFeed = text.indexOf('\n', at);
    let end = text.indexOf('\r', at);
    // After a bare CR or LF, the line continues to the next CRLF, and `hasBareLineEnd` rejects it.
    const isCleanLine = end < 0 ? lineFeed < 0 : lineFeed === end + 1;
    if (!isCleanLine) end = text.indexOf('\r\n', at);
    if (end < 0) end = text.length;
    let next = end + 2;
    let isFolded = false;
    while (next < text.length && isSpace(text.charCodeAt(next))) {
      isFolded = true;
      end = text.indexOf('\r\n', next);
      if (end < 0) end = text.length;
      next = end + 2;
    }
    if (spanCount === HEADERS_MAX * SPAN_ENTRIES) {
      recordHeadProblem(head, 'too-large', `more than ${HEADERS_MAX} headers`, 413);
      break;
    }
    if (readHeader(head, text, at, end, spanCount, isFolded, isCleanLine)) {
      spanCount += SPAN_ENTRIES;
      hasFolds ||= isFolded;
    }
    at = next;
  }
  head.fields = new IndexedFields(text, spans.slice(0, spanCount), hasFolds);
}

/**
 * Records the field `text[from, to)` at `spans[spanCount]`. Returns false if it is invalid. `isCleanLine` means that
 * its first line has no bare CR or LF.
 */
function readHeader(
  head: SipHead,
  text: string,
  from: number,
  to: number,
  spanCount: number,
  isFolded: boolean,
  isCleanLine: boolean,
): boolean {
  const colon = text.indexOf(':', from);
  let nameTo = colon;
  while (nameTo > from && isSpace(text.charCodeAt(nameTo - 1))) nameTo--;
  const name = colon < 0 || colon > to ? null : nameAt(text, from, nameTo);
  if (name === null) {
    recordHeadProblem(head, 'header', quotedExcerpt(text.slice(from, Math.min(to, from + 100))));
    return false;
  }
  let valueFrom = colon + 1;
  let valueTo = to;
  while (valueFrom < valueTo && isSpace(text.charCodeAt(valueFrom))) valueFrom++;
  while (valueTo > valueFrom && isSpace(text.charCodeAt(valueTo - 1))) valueTo--;
  if (isFolded || !isCleanLine) {
    const value = extractFieldValue(text, valueFrom, valueTo, isFolded);
    if (hasBareLineEnd(value)) {
      recordHeadProblem(head, 'header', `line break in ${name}: ${quotedExcerpt(value)}`);
      return false;
    }
  }
  recordField(head, name, text, valueFrom, valueTo, spanCount, isFolded);
  spans[spanCount] = name;
  spans[spanCount + 1] = valueFrom;
  spans[spanCount + 2] = valueTo;
  return true;
}

/** Records mandatory fields and detects duplicates of single-valued ones. The earlier fields are in `spans[0, spanCount)`. */
function recordField(head: SipHead, name: string, text: string, from: number, to: number, spanCount: number, isFolded: boolean): void {
  switch (name) {
    case 'via':
      head.via ??= extractFieldValue(text, from, to, isFolded);
      break;
    case 'from':
      if (head.from !== null) recordDuplicate(head, name);
      else head.from = extractFieldValue(text, from, to, isFolded);
      break;
    case 'to':
      if (head.to !== null) recordDuplicate(head, name);
      else head.to = extractFieldValue(text, from, to, isFolded);
      break;
    case 'call-id':
      if (head.callId !== null) recordDuplicate(head, name);
      else head.callId = extractFieldValue(text, from, to, isFolded);
      break;
    case 'cseq':
      if (head.cseq !== null) recordDuplicate(head, name);
      else head.cseq = extractFieldValue(text, from, to, isFolded);
      break;
    case 'content-length':
      recordContentLength(head, extractFieldValue(text, from, to, isFolded));
      break;
    case 'content-type':
    case 'max-forwards':
      for (let at = 0; at < spanCount; at += SPAN_ENTRIES) if (spans[at] === name) recordDuplicate(head, name);
      break;
  }
}

const recordDuplicate = (head: SipHead, name: string): void => recordHeadProblem(head, 'duplicate-header', name);

function recordContentLength(head: SipHead, value: string): void {
  const isDuplicate = head.contentLength !== -1;
  const length = parseSipNumber(value, CONTENT_LENGTH_MAX);
  head.contentLength = isDuplicate || length < 0 ? null : length;
  if (isDuplicate) recordDuplicate(head, 'content-length');
  else if (length < 0) recordHeadProblem(head, 'content-length', quotedExcerpt(value));
}
