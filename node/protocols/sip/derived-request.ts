// Builds the requests derived from a sent INVITE: the ACK for a failure response (RFC 3261, 17.1.1.3) and the CANCEL
// (9.1). Both copy the Request-URI, top Via, Route, From, Call-ID and CSeq number. The ACK takes its To from the
// response.

import { headerOf, type SipResponse } from './codec/message.ts';

const COPIED_HEADERS = /^(?:Via|Max-Forwards|Route|From|Call-ID|To): /;

/**
 * `invite` must come from request-text.ts (canonical names, one header per line). `response` is the one to acknowledge,
 * or null for a CANCEL.
 */
export function derivedRequest(invite: string, method: 'ACK' | 'CANCEL', response: SipResponse | null): string {
  const [startLine = '', ...lines] = invite.slice(0, invite.indexOf('\r\n\r\n')).split('\r\n');
  const to = response === null ? undefined : headerOf(response, 'to');
  let text = `${method}${startLine.slice(startLine.indexOf(' '))}\r\n`;
  for (const line of lines) {
    if (line.startsWith('CSeq: ')) text += `${line.slice(0, line.lastIndexOf(' '))} ${method}\r\n`;
    else if (to !== undefined && line.startsWith('To: ')) text += `To: ${to}\r\n`;
    else if (COPIED_HEADERS.test(line)) text += `${line}\r\n`;
  }
  return `${text}Content-Length: 0\r\n\r\n`;
}
