// A mock SIP server on one WebSocket, with real WebRTC media. It accepts every request unless a test intercepts it, and
// can send requests in the dialog. It uses neither the product's SIP parser nor its transactions.

import type { WebSocket } from 'ws';
import type { Peer } from '../../../node/protocols/webrtc/types.ts';
import { until } from '../until.ts';
import type { ServerPeers } from '../webrtc/webrtc-server.ts';

export const headerIn = (message: string, name: string): string => new RegExp(`^${name}: *(.*)$`, 'mi').exec(message)?.[1] ?? '';
export const bodyIn = (message: string): string => message.slice(message.indexOf('\r\n\r\n') + 4);

/** Handlers that replace the 200 response, by method. `re-INVITE` stands for an INVITE in the dialog. */
export type Interceptors = Readonly<Record<string, (request: string, callee: WebSocketCallee) => unknown>>;

export class WebSocketCallee {
  readonly received: string[] = [];
  readonly socket: WebSocket;
  readonly peer: Peer;
  #cseq = 0;

  constructor(socket: WebSocket, peers: ServerPeers, interceptors: Interceptors = {}) {
    this.socket = socket;
    this.peer = peers.open({ isCall: true, receives: { audio: 1, video: 0 } });
    socket.on('error', () => {}).on('close', () => this.peer.close());
    socket.on('message', (data) => {
      const message = String(data);
      this.received.push(message);
      const method = /^[A-Z]+(?= )/.exec(message)?.[0];
      if (method === undefined || method === 'ACK') return;
      const intercept = interceptors[method === 'INVITE' && headerIn(message, 'To').includes(';tag=') ? 're-INVITE' : method];
      void (intercept === undefined ? this.accept(message) : intercept(message, this));
    });
  }

  requests(method: string): string[] {
    return this.received.filter((message) => message.startsWith(`${method} `));
  }

  async accept(request: string, headers: readonly string[] = []): Promise<void> {
    const sdp = request.startsWith('INVITE') ? await this.peer.answer(bodyIn(request)) : '';
    this.respond(request, 200, sdp ?? '', headers);
  }

  respond(request: string, status: number, sdp = '', headers: readonly string[] = []): void {
    const copied = ['Via', 'From', 'Call-ID', 'CSeq'].map((name) => `${name}: ${headerIn(request, name)}`);
    const to = `To: ${headerIn(request, 'To').replace(/;tag=.*/, '')};tag=callee`;
    this.#send([`SIP/2.0 ${status} Mock`, ...copied, to, ...headers], sdp);
  }

  /** Resolves to the final response. */
  async request(method: string, sdp = ''): Promise<string> {
    const cseq = `${++this.#cseq} ${method}`;
    this.#sendInDialog(method, sdp);
    const response = () => this.received.find((message) => /^SIP\/2.0 [2-6]/.test(message) && headerIn(message, 'CSeq') === cseq);
    await until(`the response to ${cseq} arrives`, () => response() !== undefined);
    return response() as string;
  }

  /** Acknowledges the 200 response to the last request. */
  acknowledge(sdp = ''): void {
    this.#sendInDialog('ACK', sdp);
  }

  #sendInDialog(method: string, sdp: string): void {
    const [invite = ''] = this.requests('INVITE');
    const head = [
      `${method} ${headerIn(invite, 'Contact').slice(1, -1)} SIP/2.0`,
      `Via: SIP/2.0/WS callee.invalid;branch=z9hG4bK${headerIn(invite, 'Call-ID')}${method}${this.#cseq}`,
      `From: ${headerIn(invite, 'To')};tag=callee`,
      `To: ${headerIn(invite, 'From')}`,
      `Call-ID: ${headerIn(invite, 'Call-ID')}`,
      `CSeq: ${this.#cseq} ${method}`,
    ];
    this.#send(head, sdp);
  }

  /** Content-Length is optional over WebSocket, and the Contact cannot be resolved. */
  #send(head: readonly string[], sdp: string): void {
    const type = sdp === '' ? [] : ['Content-Type: application/sdp'];
    this.socket.send([...head, 'Contact: <sip:callee.invalid;transport=ws>', ...type, '', sdp].join('\r\n'));
  }
}
