// Serializes SIP messages (RFC 3261, 7.3 and 8.2.6) by building one string and encoding it once. A response
// automatically copies Via (with the RFC 3581 additions), From, To, Call-ID, CSeq and Record-Route from its request.
// Line breaks in values are rejected, which prevents header injection.

import { assert } from '../../../base/assert.ts';
import type { SipHeader, SipRequest, Via } from './message.ts';
import { wirePrefix } from './names.ts';
import { reasonPhrase } from './reasons.ts';
import { bracketed, isToken, isUriText, type ParameterSlot, readParameter } from './text.ts';

export interface RequestParts {
  readonly method: string;
  readonly uri: string;
  /** `viaText` builds it. */
  readonly via: string;
  readonly from: string;
  readonly to: string;
  readonly callId: string;
  /** The CSeq method is the request's method. */
  readonly cseq: number;
  /** Additional headers in order, under any form of their name. Must not include Content-Length. */
  readonly headers?: readonly SipHeader[];
  /** Its Content-Type must be in `headers`. */
  readonly body?: Uint8Array | string;
}

export interface ResponseParts {
  readonly status: number;
  /** Defaults to the standard phrase. */
  readonly reason?: string;
  /** Added to the To header if the request has no tag there. */
  readonly toTag?: string;
  readonly headers?: readonly SipHeader[];
  readonly body?: Uint8Array | string;
  /**
   * The request's source host. It is added to the top Via as `received` if the Via has another host or requests `rport`
   * (RFC 3261, 18.2.1; RFC 3581, 4).
   */
  readonly receivedHost?: string;
  /** The request's source port, added to the top Via if that requests `rport`. */
  readonly rport?: number;
}

/**
 * Methods whose provisional and success responses can create a dialog, and therefore copy Record-Route (RFC 3261,
 * 12.1.1; RFC 6665; RFC 3515).
 */
const dialogMethods: ReadonlySet<string> = new Set(['INVITE', 'SUBSCRIBE', 'REFER', 'NOTIFY']);

function formatHeader(name: string, value: string): string {
  assert(!value.includes('\n') && !value.includes('\r'), `line break in the value of ${name}`);
  return `${wirePrefix(name)}${value}\r\n`;
}

function formatExtraHeaders(headers: readonly SipHeader[] = []): string {
  let text = '';
  for (const { name, value } of headers) {
    assert(isToken(name) && name.toLowerCase() !== 'content-length', `invalid additional header: ${JSON.stringify(name)}`);
    text += formatHeader(name, value);
  }
  return text;
}

function withBody(head: string, body: Uint8Array | string | undefined): Buffer {
  if (body === undefined || body.length === 0) return Buffer.from(`${head}Content-Length: 0\r\n\r\n`);
  if (typeof body === 'string') return Buffer.from(`${head}Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`);
  return Buffer.concat([Buffer.from(`${head}Content-Length: ${body.length}\r\n\r\n`), body]);
}

/** Serializes a request, and asserts that no part can inject other content. The result may be a view of a larger buffer. */
export function writeRequest(parts: RequestParts): Buffer {
  const { method, uri } = parts;
  assert(isToken(method) && isUriText(uri), `invalid request line: ${JSON.stringify([method, uri])}`);
  let head = `${method} ${uri} SIP/2.0\r\n`;
  head += `${formatHeader('via', parts.via)}Max-Forwards: 70\r\n`;
  head += formatHeader('from', parts.from) + formatHeader('to', parts.to) + formatHeader('call-id', parts.callId);
  head += `CSeq: ${parts.cseq} ${method}\r\n`;
  return withBody(head + formatExtraHeaders(parts.headers), parts.body);
}

/** Serializes a response. `request` may be the `partial` of a failed parse, whose missing headers are omitted. */
export function writeResponse(request: SipRequest, parts: ResponseParts): Buffer {
  const { status, reason = reasonPhrase(status), toTag } = parts;
  assert(status >= 100 && status <= 699 && !/[\r\n]/.test(reason), `invalid status line: ${status} ${JSON.stringify(reason)}`);
  const isDialogForming = status > 100 && status < 300 && dialogMethods.has(request.method);
  let head = `SIP/2.0 ${status} ${reason}\r\n`;
  let isTopVia = true;
  const seen = { from: false, to: false, 'call-id': false, cseq: false };
  for (const { name, value } of request.headers) {
    switch (name) {
      case 'via':
        head += formatHeader(name, isTopVia ? responseVia(request.via, value, parts) : value);
        isTopVia = false;
        break;
      case 'to':
        if (!seen.to) head += formatHeader(name, toTag === undefined || request.toTag !== '' ? value : `${value};tag=${toTag}`);
        seen.to = true;
        break;
      case 'from':
      case 'call-id':
      case 'cseq':
        if (!seen[name]) head += formatHeader(name, value);
        seen[name] = true;
        break;
      case 'record-route':
        if (isDialogForming) head += formatHeader(name, value);
        break;
      case 'timestamp':
        // A 100 echoes the Timestamp, so that the client can measure the round-trip time (RFC 3261, 8.2.6.1).
        if (status === 100) head += formatHeader(name, value);
        break;
    }
  }
  return withBody(head + formatExtraHeaders(parts.headers), parts.body);
}

/** Returns the top Via for the response. `value` is the whole field, which may have further values. */
function responseVia(via: Via, value: string, { receivedHost, rport }: ResponseParts): string {
  if (receivedHost === undefined || (via.rport === undefined && via.received === null && via.host === receivedHost)) return value;
  const rportParameter = via.rport !== undefined && rport !== undefined ? `;rport=${rport}` : '';
  return `${stripSourceParameters(via.text)}${rportParameter};received=${receivedHost}${value.slice(via.text.length)}`;
}

/** Removes any existing `rport` and `received` parameters. */
function stripSourceParameters(text: string): string {
  const slot: ParameterSlot = { name: '', value: null };
  let at = text.indexOf(';');
  if (at < 0) return text;
  let kept = text.slice(0, at);
  while (at < text.length) {
    const next = readParameter(text, at, slot);
    if (slot.name !== 'rport' && slot.name !== 'received') kept += text.slice(at, next);
    at = next;
  }
  return kept;
}

/** Builds a local Via that requests `rport` (RFC 3581). `branch` must start with BRANCH_COOKIE and be unique per transaction. */
export function viaText(transport: string, host: string, port: number, branch: string): string {
  return `SIP/2.0/${transport} ${bracketed(host)}:${port};branch=${branch};rport`;
}
