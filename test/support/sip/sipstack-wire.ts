// Builds and reads SIP messages as plain text for test peers, independently of our serializer. Where a test needs
// parsed messages it uses the stack's parser, which is tested separately.

import type { SipMessage, SipRequest, SipResponse } from '../../../node/protocols/sip/codec/message.ts';
import { parseSip } from '../../../node/protocols/sip/codec/parse.ts';

export const SDP = 'v=0\r\no=- 1 1 IN IP4 10.0.0.1\r\ns=-\r\nc=IN IP4 10.0.0.1\r\nt=0 0\r\nm=audio 4000 RTP/AVP 0\r\n';

/** Returns the value of the first header with this name, or an empty string. */
export const readHeader = (text: string, name: string): string => new RegExp(`^${name}: (.*)\r$`, 'm').exec(text)?.[1] ?? '';

export const readTag = (text: string, name: 'From' | 'To'): string => /;tag=([^;]+)/.exec(readHeader(text, name))?.[1] ?? '';

/** Summarizes a message as 'INVITE 1' or '180 INVITE 1'. */
export function summarize(text: string): string {
  const [number, method] = readHeader(text, 'CSeq').split(' ');
  const status = /^SIP\/2\.0 (\d+)/.exec(text)?.[1];
  return status === undefined ? `${text.slice(0, text.indexOf(' '))} ${number}` : `${status} ${method} ${number}`;
}

export interface ReplyParts {
  /** The To tag to add if the request has none. An empty string adds no tag. */
  readonly tag?: string;
  /** Complete header lines. */
  readonly headers?: readonly string[];
  readonly body?: string;
}

const sdpLines = (body: string): string[] => (body === '' ? [] : ['Content-Type: application/sdp']);

export function replyText(request: string, status: number, { tag = 'peer', headers = [], body = '' }: ReplyParts = {}): string {
  const to = readHeader(request, 'To');
  const lines = [
    `SIP/2.0 ${status} Because`,
    ...[...request.matchAll(/^(?:Via|Record-Route): .*(?=\r$)/gm)].map(([line]) => line),
    `From: ${readHeader(request, 'From')}`,
    `To: ${to.includes(';tag=') || tag === '' ? to : `${to};tag=${tag}`}`,
    `Call-ID: ${readHeader(request, 'Call-ID')}`,
    `CSeq: ${readHeader(request, 'CSeq')}`,
    ...headers,
    ...sdpLines(body),
    `Content-Length: ${body.length}`,
  ];
  return `${lines.join('\r\n')}\r\n\r\n${body}`;
}

export interface RequestParts {
  readonly uri?: string;
  /** Host and port for the Via and Contact headers. */
  readonly at?: string;
  readonly transport?: 'UDP' | 'TCP' | 'TLS';
  readonly callId?: string;
  readonly cseq?: number;
  readonly branch?: string;
  readonly fromTag?: string;
  readonly toTag?: string;
  readonly headers?: readonly string[];
  readonly body?: string;
}

export function peerRequest(method: string, parts: RequestParts = {}): string {
  const {
    uri = 'sip:a@10.0.0.1:5060',
    at = '10.0.0.2:5060',
    transport = 'UDP',
    callId = 'call',
    cseq = 1,
    headers = [],
    body = '',
  } = parts;
  const { branch = `z9hG4bK-${callId}-${cseq}-${method}`, fromTag = 'peer', toTag = '' } = parts;
  const lines = [
    `${method} ${uri} SIP/2.0`,
    `Via: SIP/2.0/${transport} ${at};branch=${branch}`,
    'Max-Forwards: 70',
    `From: <sip:peer@${at}>;tag=${fromTag}`,
    `To: <${uri}>${toTag === '' ? '' : `;tag=${toTag}`}`,
    `Call-ID: ${callId}`,
    `CSeq: ${cseq} ${method}`,
    `Contact: <sip:peer@${at}${transport === 'UDP' ? '' : `;transport=${transport.toLowerCase()}`}>`,
    ...headers,
    ...sdpLines(body),
    `Content-Length: ${body.length}`,
  ];
  return `${lines.join('\r\n')}\r\n\r\n${body}`;
}

export function parsed(text: string): SipMessage {
  const result = parseSip(Buffer.from(text));
  if (!result.ok) throw new Error(`${result.failure.kind}: ${text}`);
  return result.message;
}

export function parsedRequest(text: string): SipRequest {
  const message = parsed(text);
  if (message.kind !== 'request') throw new Error(`not a request: ${text}`);
  return message;
}

export function parsedResponse(text: string): SipResponse {
  const message = parsed(text);
  if (message.kind !== 'response') throw new Error(`not a response: ${text}`);
  return message;
}
