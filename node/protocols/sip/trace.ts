// Converts SIP messages into trace events.

import { addressText } from '../../base/host-port.ts';
import type { Trace, TraceDirection, TraceHeader } from '../../base/trace/trace.ts';
import type { SipMessage } from './codec/message.ts';
import type { SipPath } from './path.ts';

type Peer = Pick<SipPath, 'transport' | 'remote'>;

const peerText = ({ transport, remote }: Peer): string => `${transport}://${addressText(remote)}`;

/** Reports a message as it is on the wire, even if it is malformed. Keep-alives are skipped. */
export function traceSipText(trace: Trace, direction: TraceDirection, message: string | Uint8Array, peer?: Peer): void {
  const text = typeof message === 'string' ? message : new TextDecoder().decode(message);
  if (text.trim() === '' || (direction === 'sent' && text.startsWith('\0'))) return;
  const [head = '', ...body] = text.split(/\r?\n\r?\n/);
  const [summary = '', ...lines] = head.split(/\r?\n(?![ \t])/);
  const headers = lines.map((line): TraceHeader => {
    const [name = '', ...value] = line.split(':');
    return [name.trim(), value.join(':').trim()];
  });
  trace({ kind: 'message', protocol: 'sip', direction, summary, peer: peer && peerText(peer), headers, body: body.join('\r\n\r\n') });
}

/** Reports a message from a TCP or TLS stream, where only its parsed form is available. */
export function traceSipMessage(trace: Trace, message: SipMessage, peer: Peer): void {
  trace({
    kind: 'message',
    protocol: 'sip',
    direction: 'received',
    summary: message.kind === 'request' ? `${message.method} ${message.uri} SIP/2.0` : `SIP/2.0 ${message.status} ${message.reason}`,
    peer: peerText(peer),
    headers: message.headers.map(({ name, value }) => [name, value]),
    body: message.body,
  });
}
