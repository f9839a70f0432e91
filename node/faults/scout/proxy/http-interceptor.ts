// Answers chosen HTTP/1 requests in place of the upstream. It follows every connection from its first byte, so that a
// fault also reaches connections that are already open. A chosen request is never forwarded, and its response takes
// its turn among those of the upstream (RFC 9112, section 9.3.2). Other protocols pass unchanged.

import { STATUS_CODES } from 'node:http';
import { type BodyLength, declaredLength, HttpFramer, type MessageHead } from './http-framer.ts';

export interface InterceptorInit {
  /** Returns the status for the request that is beginning, or null to forward it. */
  readonly pickStatus: () => number | null;
  readonly toUpstream: (bytes: Buffer) => void;
  readonly toClient: (bytes: Buffer) => void;
  /** Ends the connection after the data that has been passed on. */
  readonly close: () => void;
}

interface Reply {
  readonly bytes: Buffer;
  readonly isLast: boolean;
}

const REQUEST_LINE = /^([A-Z-]+) \S+ HTTP\/1\.([01])(?:\r?\n|$)/;
const STATUS_LINE = /^HTTP\/1\.[01] (\d{3})/;
const TLS_HANDSHAKE = 0x16;
/** With this many requests unanswered, the client is not read. */
const PIPELINED_MAX = 1024;

function replyTo({ start: [, method, minorVersion], fields }: MessageHead, status: number): Reply {
  const connection = fields.get('connection') ?? '';
  // After a final status, a client that waits for 100 Continue may or may not send its body.
  const isLast = fields.has('expect') || (minorVersion === '0' ? !connection.includes('keep-alive') : connection.includes('close'));
  const body = `${status} injected by quilt-swarm\n`;
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? 'Error'}`,
    'Content-Type: text/plain',
    `Content-Length: ${body.length}`,
    `Connection: ${isLast ? 'close' : 'keep-alive'}`,
  ];
  return { bytes: Buffer.from(`${head.join('\r\n')}\r\n\r\n${method === 'HEAD' ? '' : body}`), isLast };
}

export class HttpInterceptor {
  /** What the connection carries instead of HTTP/1 requests, once that is known. */
  otherProtocol: string | null = null;
  readonly #init: InterceptorInit;
  readonly #requests = new HttpFramer(REQUEST_LINE, (head) => this.#onRequest(head));
  readonly #responses = new HttpFramer(STATUS_LINE, (head) => this.#onResponse(head));
  /** For each unanswered request, its method if it was forwarded, or else its reply. */
  readonly #unanswered: (string | Reply)[] = [];
  #isHttp = false;
  #isClosed = false;
  /** Set while a chosen request is being read. */
  #status: number | null = null;
  #reply: Reply | null = null;

  constructor(init: InterceptorInit) {
    this.#init = init;
  }

  get hasRoom(): boolean {
    return this.otherProtocol !== null || this.#unanswered.length < PIPELINED_MAX;
  }

  fromClient(bytes: Buffer): void {
    let rest = bytes;
    while (rest.length > 0 && this.otherProtocol === null && !this.#isClosed) {
      if (this.#requests.isBetweenMessages && this.#beginsRequest(rest)) this.#status = this.#init.pickStatus();
      const length = this.#requests.read(rest);
      if (this.#status === null) this.#init.toUpstream(rest.subarray(0, length));
      if (this.#requests.isOpaque) this.#giveUp(rest);
      else if (this.#requests.isBetweenMessages || this.#reply?.isLast) this.#endRequest();
      rest = rest.subarray(length);
    }
    if (rest.length > 0 && !this.#isClosed) this.#init.toUpstream(rest);
  }

  fromUpstream(bytes: Buffer): void {
    let rest = bytes;
    while (rest.length > 0 && this.otherProtocol === null) {
      const length = this.#responses.read(rest);
      this.#init.toClient(rest.subarray(0, length));
      if (this.#responses.isOpaque) this.#giveUp(rest);
      else this.#sendReplies();
      rest = rest.subarray(length);
    }
    if (rest.length > 0) this.#init.toClient(rest);
  }

  /** The first request must show its whole request line, because a Redis command, for example, can also begin with GET. */
  #beginsRequest(bytes: Buffer): boolean {
    return this.#isHttp ? /[A-Z]/.test(bytes.toString('latin1', 0, 1)) : REQUEST_LINE.test(bytes.toString('latin1'));
  }

  #onRequest(head: MessageHead): BodyLength {
    this.#isHttp = true;
    if (this.#status === null) this.#unanswered.push(head.start[1] ?? '');
    else this.#reply = replyTo(head, this.#status);
    return declaredLength(head, 0);
  }

  #endRequest(): void {
    if (this.#reply !== null) this.#unanswered.push(this.#reply);
    this.#isClosed = this.#reply?.isLast === true;
    this.#status = this.#reply = null;
    this.#sendReplies();
  }

  #onResponse(head: MessageHead): BodyLength {
    const status = Number(head.start[1]);
    const [method] = this.#unanswered;
    if (typeof method !== 'string' || status === 101 || (method === 'CONNECT' && status >= 200 && status < 300)) return 'opaque';
    if (status < 200) return 0;
    this.#unanswered.shift();
    return method === 'HEAD' || status === 204 || status === 304 ? 0 : declaredLength(head, 'opaque');
  }

  #sendReplies(): void {
    for (let [next] = this.#unanswered; typeof next === 'object' && this.#responses.isBetweenMessages; [next] = this.#unanswered) {
      this.#unanswered.shift();
      this.#init.toClient(next.bytes);
      if (next.isLast) this.#init.close();
    }
  }

  #giveUp(bytes: Buffer): void {
    if (this.#isHttp) this.otherProtocol = 'an upgraded protocol or a message of unknown length';
    else if (bytes[0] === TLS_HANDSHAKE) this.otherProtocol = 'TLS';
    else this.otherProtocol = bytes.toString('latin1', 0, 12) === 'PRI * HTTP/2' ? 'HTTP/2' : 'a protocol other than HTTP';
    // The rest of a chosen request must not reach the upstream.
    if (this.#status === null) return;
    this.#isClosed = true;
    this.#init.close();
  }
}
