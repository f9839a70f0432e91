// Parses a datagram into a SIP message (RFC 3261, sections 7, 18.3 and 20). It never throws: invalid input yields a
// failure with the status that its sender should get. Only the fields used for matching are checked here; headers.ts
// parses the others on demand, and request-check.ts rejects well-formed but unsupported requests. For streams, see
// framing.ts.

import { Buffer } from 'node:buffer';
import { bufferOf } from '../../../base/byte-source.ts';
import { addressEnd } from './address.ts';
import { parseCommonResponse } from './common-response.ts';
import { quotedExcerpt, readSipHead, recordHeadProblem, SIP_HEAD_BYTES_MAX, type SipHead } from './head.ts';
import type { SipParseResult, Via } from './message.ts';
import { NO_BODY, ParsedRequest, ParsedResponse } from './parsed.ts';
import { isToken, type ParameterSlot, readNumber, readParameter, skipSpace, tokenEnd } from './text.ts';
import { parseSentBy, parseVia } from './via.ts';

const CR = 0x0d;
const LF = 0x0a;
const SEMICOLON = 0x3b;
const CSEQ_MAX = 2 ** 32 - 1;
export const HEAD_END = Buffer.from('\r\n\r\n');

const failure = (kind: 'garbage' | 'too-large', detail: string): SipParseResult => ({
  ok: false,
  failure: { kind, detail, responseStatus: null, partial: null },
});

/**
 * Parses a datagram. The body ends after Content-Length bytes, or else at the end of the datagram,
 * and any remainder is ignored (RFC 3261, 18.3). `body` is a view of `bytes`, so copy it to retain it. Line breaks
 * before the start line are skipped (7.5), and a datagram with nothing else, such as a keep-alive, is 'garbage'.
 */
export function parseSip(bytes: Uint8Array): SipParseResult {
  const buffer = bufferOf(bytes);
  const end = buffer.length;
  let start = 0;
  while (start < end && (buffer[start] === CR || buffer[start] === LF)) start++;
  if (start >= end) return failure('garbage', 'empty');
  const common = parseCommonResponse(buffer, start, end);
  if (common !== null) return { ok: true, message: common };
  const found = buffer.indexOf(HEAD_END, start);
  const hasEnd = found >= 0;
  const headTo = hasEnd ? found : end;
  if (headTo - start > SIP_HEAD_BYTES_MAX) return failure('too-large', `the headers exceed ${SIP_HEAD_BYTES_MAX} bytes`);
  const text = buffer.toString('utf8', start, headTo);
  const bodyFrom = hasEnd ? headTo + HEAD_END.length : end;
  const head = readSipHead(text);
  if (!hasEnd) recordHeadProblem(head, 'header', 'no empty line after the headers');
  let bodyTo = end;
  if (head.contentLength !== null && head.contentLength >= 0) {
    bodyTo = bodyFrom + head.contentLength;
    if (bodyTo > end) recordHeadProblem(head, 'content-length', `${head.contentLength} declared, but only ${end - bodyFrom} bytes present`);
  }
  return finishMessage(head, bodyTo === bodyFrom ? NO_BODY : buffer.subarray(bodyFrom, Math.min(bodyTo, end)));
}

/** Parses the mandatory fields and builds the message or the failure. */
export function finishMessage(head: SipHead, body: Uint8Array): SipParseResult {
  if (head.problem?.kind === 'garbage') return { ok: false, failure: { ...head.problem, text: head.text, partial: null } };
  checkMandatoryFields(head);
  const message = head.status === 0 ? new ParsedRequest(head, body) : new ParsedResponse(head, body);
  const via = head.via === null ? null : readVia(head, head.via);
  if (via !== null) message.via = via;
  if (head.from !== null) message.fromTag = tagOf(head, 'From', head.from);
  if (head.to !== null) message.toTag = tagOf(head, 'To', head.to);
  if (head.cseq !== null) readCSeq(head, head.cseq, message);
  const { problem } = head;
  if (problem === null) return { ok: true, message };
  const partial = message.kind === 'request' && via !== null ? message : null;
  const text = `${head.text}\r\n\r\n${message.bodyText}`;
  return { ok: false, failure: { ...problem, text, responseStatus: partial === null ? null : problem.responseStatus, partial } };
}

function readVia(head: SipHead, value: string): Via | null {
  const via = parseVia(value);
  if (via === null) recordHeadProblem(head, 'via', quotedExcerpt(value));
  return via ?? parseSentBy(value);
}

/**
 * Checks the mandatory fields (RFC 3261, 8.1.1). Max-Forwards is not required, because RFC 2543 did not require it (RFC
 * 4475, 3.4.1). An empty Call-ID counts as missing.
 */
function checkMandatoryFields(head: SipHead): void {
  if (head.via === null) recordHeadProblem(head, 'missing-header', 'via');
  if (head.from === null) recordHeadProblem(head, 'missing-header', 'from');
  if (head.to === null) recordHeadProblem(head, 'missing-header', 'to');
  if (!head.callId) recordHeadProblem(head, 'missing-header', 'call-id');
  if (head.cseq === null) recordHeadProblem(head, 'missing-header', 'cseq');
}

/** CSeq = 1*DIGIT LWS Method. The number must fit in 32 bits (20.16), and the method must match the request's (8.1.1.5). */
function readCSeq(head: SipHead, text: string, message: { cseq: number; cseqMethod: string }): void {
  const numberTo = tokenEnd(text, 0);
  const methodFrom = skipSpace(text, numberTo);
  const cseq = readNumber(text, 0, numberTo, CSEQ_MAX);
  message.cseqMethod = text.slice(methodFrom);
  if (cseq < 0 || methodFrom === numberTo || !isToken(message.cseqMethod)) recordHeadProblem(head, 'cseq', quotedExcerpt(text));
  else message.cseq = cseq;
  if (head.status === 0 && message.cseqMethod !== head.method)
    recordHeadProblem(head, 'cseq', `CSeq ${quotedExcerpt(text)} in ${quotedExcerpt(head.method)}`);
}

/** The usual form of From and To: an address in angle brackets whose only parameter is the tag. */
const COMMON_TAGGED_ADDRESS = /^(?:"[^"\\]*" ?|[^"<]*)<[^>]*>;tag=([\w.-]+)$/;

/** Returns the tag of a From or To. The address is only scanned to find its end. */
function tagOf(head: SipHead, name: string, value: string): string {
  const common = COMMON_TAGGED_ADDRESS.exec(value);
  if (common !== null) return common[1] as string;
  let at = addressEnd(value);
  while (at >= 0 && at < value.length) {
    at = value.charCodeAt(at) === SEMICOLON ? readParameter(value, at, slot) : -1;
    if (at >= 0 && slot.name === 'tag') {
      if (slot.value !== null) return slot.value;
      at = -1;
    }
  }
  if (at < 0) recordHeadProblem(head, 'address', `${name}: ${quotedExcerpt(value)}`);
  return '';
}

const slot: ParameterSlot = { name: '', value: null };
