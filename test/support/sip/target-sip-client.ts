// A SIP client on real sockets for tests of the embedded target. It sends raw text, records the messages it receives,
// and waits for expected ones.

import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect } from 'node:net';
import { until } from '../until.ts';
import { type ReceivedSipMessage, readMessage, requestText, type SipRequestParts, sdpText, tagOf, withSdp } from './target-sip-messages.ts';

export interface SipClient {
  readonly transport: 'UDP' | 'TCP';
  /** The local address, as used in Via and Contact. */
  readonly local: string;
  readonly received: ReceivedSipMessage[];
  send(bytes: string | Uint8Array): void;
  request(method: string, parts: SipRequestParts): void;
  /** Waits for the first matching message. */
  next(description: string, matches: (message: ReceivedSipMessage) => boolean): Promise<ReceivedSipMessage>;
  status(status: number, method: string, callId: string): Promise<ReceivedSipMessage>;
  isClosed(): boolean;
  close(): void;
}

const createClientState = (transport: 'UDP' | 'TCP', local: string, send: SipClient['send']) => {
  const received: ReceivedSipMessage[] = [];
  async function next(description: string, matches: (message: ReceivedSipMessage) => boolean): Promise<ReceivedSipMessage> {
    await until(`${description} arrives`, () => received.some(matches));
    return received.find(matches)!;
  }
  return {
    transport,
    local,
    received,
    send,
    request: (method: string, parts: SipRequestParts) => send(requestText(method, { via: local, transport, ...parts })),
    next,
    status: (status: number, method: string, callId: string) =>
      next(
        `${status} for ${method}`,
        (message) => message.status === status && message.method === method && message.headers.get('call-id')?.[0] === callId,
      ),
  };
};

export async function udpClient(sipPort: number): Promise<SipClient> {
  const socket = createSocket('udp4');
  socket.bind(0, '127.0.0.1');
  await once(socket, 'listening');
  let isClosed = false;
  socket.on('close', () => {
    isClosed = true;
  });
  const state = createClientState('UDP', `127.0.0.1:${socket.address().port}`, (bytes) => socket.send(bytes, sipPort, '127.0.0.1'));
  socket.on('message', (bytes) => state.received.push(readMessage(bytes.toString('utf8'))));
  return { ...state, isClosed: () => isClosed, close: () => socket.close() };
}

export async function tcpClient(sipPort: number): Promise<SipClient> {
  const socket = connect(sipPort, '127.0.0.1');
  await once(socket, 'connect');
  let isClosed = false;
  socket.on('close', () => {
    isClosed = true;
  });
  socket.on('error', () => {});
  const state = createClientState('TCP', `127.0.0.1:${socket.localPort}`, (bytes) => void socket.write(bytes));
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk.toString('latin1');
    for (;;) {
      text = text.replace(/^(\r\n)+/, '');
      const end = text.indexOf('\r\n\r\n');
      const length = Number(/^content-length: *(\d+)/im.exec(text.slice(0, Math.max(end, 0)))?.[1] ?? Number.NaN);
      if (end < 0 || text.length < end + 4 + length) return;
      state.received.push(readMessage(text.slice(0, end + 4 + length)));
      text = text.slice(end + 4 + length);
    }
  });
  return { ...state, isClosed: () => isClosed, close: () => socket.destroy() };
}

export interface MediaSocket {
  readonly port: number;
  readonly socket: UdpSocket;
  readonly received: Buffer[];
}

export async function mediaSocket(): Promise<MediaSocket> {
  const socket = createSocket('udp4');
  socket.bind(0, '127.0.0.1');
  await once(socket, 'listening');
  const received: Buffer[] = [];
  socket.on('message', (bytes) => received.push(bytes));
  return { port: socket.address().port, socket, received };
}

/** Establishes a call. `mediaPort` is the bridge's RTP port. */
export async function establishSipCall(
  client: SipClient,
  uri: string,
  callId: string,
  rtpPort: number,
): Promise<{ toTag: string; mediaPort: number }> {
  const { headers = [], body } = withSdp(sdpText({ port: rtpPort }));
  const contact = `Contact: <sip:caller@${client.local}${client.transport === 'TCP' ? ';transport=tcp' : ''}>`;
  client.request('INVITE', { uri, callId, headers: [contact, ...headers.slice(1)], body: body! });
  const ok = await client.status(200, 'INVITE', callId);
  const toTag = tagOf(ok, 'to');
  client.request('ACK', { uri, callId, toTag });
  return { toTag, mediaPort: Number(/m=audio (\d+)/.exec(ok.body)?.[1]) };
}
