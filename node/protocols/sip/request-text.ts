// Builds the text of a request (RFC 3261, 8.1.1 and 12.2.1.1) from parts that agents and dialogs have prepared. This
// and the parser account for most of the signaling CPU time. Header names are spelled out, one header per line, which
// derived-request.ts relies on.

import { Buffer } from 'node:buffer';
import { assert } from '../../base/assert.ts';
import { isToken } from './codec/text.ts';
import type { SipPath } from './path.ts';
import type { HeaderPair } from './types.ts';

/** The fields that tie a request to its dialog or agent. */
export interface RequestAddressing {
  readonly requestUri: string;
  /** 'Route: <...>\r\n' lines, or empty. */
  readonly routeLines: string;
  /** Values of From and To, with tags. */
  readonly from: string;
  readonly to: string;
  readonly callId: string;
}

/** `lines` has all other headers, each with its CRLF. Content-Length counts UTF-8 bytes. */
export function requestText(
  method: string,
  addressing: RequestAddressing,
  cseq: number,
  path: SipPath,
  branch: string,
  lines: string,
  contentType: string,
  body: string,
): string {
  const tail =
    body === '' ? 'Content-Length: 0\r\n\r\n' : `Content-Type: ${contentType}\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
  return `${method} ${addressing.requestUri} SIP/2.0\r\nVia: ${path.via};branch=${branch};rport\r\nMax-Forwards: 70\r\n${addressing.routeLines}From: ${addressing.from}\r\nTo: ${addressing.to}\r\nCall-ID: ${addressing.callId}\r\nCSeq: ${cseq} ${method}\r\n${lines}${tail}`;
}

/** Formats one header line. A line break in the value is rejected, because it would inject another header. */
export function headerLine(name: string, value: string): string {
  assert(isToken(name) && !/[\r\n]/.test(value), `invalid header: ${JSON.stringify([name, value])}`);
  return `${name}: ${value}\r\n`;
}

export const headerLines = (pairs: readonly HeaderPair[] | undefined): string =>
  pairs === undefined ? '' : pairs.map(([name, value]) => headerLine(name, value)).join('');
